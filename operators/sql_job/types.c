/* SPDX-License-Identifier: Apache-2.0 */
#include "types.h"

static const struct type plain_types[] = {
    {TYPE_UNKNOWN, "a value of an unknown type", ""},
    {TYPE_NULL, "NULL", ""},
    {TYPE_INTEGER, "BIGINT", "::bigint"},
    {TYPE_DECIMAL, "DECIMAL", "::decimal", .places = TYPE_ANY_PLACES},
    {TYPE_DOUBLE, "DOUBLE", "::double"},
    {TYPE_TEXT, "TEXT", "::text"},
    {TYPE_BOOLEAN, "BOOLEAN", "::boolean"},
    {TYPE_DATE, "DATE", "::date"},
    {TYPE_TIMESTAMP, "TIMESTAMP", "::timestamp"},
    {TYPE_INSTANT, "TIMESTAMPTZ", "::timestamptz"},
    {TYPE_CLOCK, "TIME", "::time"},
    {TYPE_INTERVAL, "INTERVAL", "::interval"},
    {TYPE_JSON, "JSON", ""},
    {TYPE_BLOB, "BLOB", "::blob"},
};

const struct type *type_of_kind(enum type_kind kind)
{
    return &plain_types[kind];
}

const struct type *type_of_local_time(void)
{
    static const struct type local = {TYPE_TIMESTAMP, "TIMESTAMP", "::timestamp", .is_local = true};
    return &local;
}

bool type_has_time(const struct type *type)
{
    bool found = type_is_time(type) || type->kind == TYPE_CLOCK ||
                 (type->element != NULL && type_has_time(type->element));
    for (int i = 0; i < type->fields.count; i++) {
        found |= type_has_time(type->fields.items[i].type);
    }
    return found;
}

const struct type *type_of_decimal(struct tree *tree, int places)
{
    struct type *type = tree_allocate(tree, sizeof *type);
    *type = plain_types[TYPE_DECIMAL];
    type->places = places;
    return type;
}

const struct type *type_of_cast(const struct sql_cast *cast)
{
    static const enum type_kind kinds[] = {
        [CAST_INTEGER] = TYPE_INTEGER,   [CAST_REAL] = TYPE_DOUBLE,
        [CAST_DECIMAL] = TYPE_DECIMAL,   [CAST_TEXT] = TYPE_TEXT,
        [CAST_STRING] = TYPE_TEXT,       [CAST_BLOB] = TYPE_BLOB,
        [CAST_UUID] = TYPE_TEXT,         [CAST_BOOLEAN] = TYPE_BOOLEAN,
        [CAST_DATE] = TYPE_DATE,         [CAST_TIMESTAMP] = TYPE_TIMESTAMP,
        [CAST_INSTANT] = TYPE_INSTANT,   [CAST_CLOCK] = TYPE_CLOCK,
        [CAST_INTERVAL] = TYPE_INTERVAL, [CAST_JSON] = TYPE_JSON};
    return type_of_kind(kinds[cast->target]);
}

const struct type *type_of_kinds(unsigned kinds)
{
    static const unsigned sets[][2] = {
        {KINDS_INTEGER, TYPE_INTEGER},     {KINDS_REAL, TYPE_DOUBLE},
        {KINDS_NUMBER, TYPE_DECIMAL},      {KINDS_TEXT, TYPE_TEXT},
        {KINDS_BOOLEAN, TYPE_BOOLEAN},     {KINDS_DATE, TYPE_DATE},
        {KINDS_TIMESTAMP, TYPE_TIMESTAMP}, {KINDS_INSTANT, TYPE_INSTANT},
        {KINDS_INTERVAL, TYPE_INTERVAL},   {KINDS_JSON, TYPE_JSON},
        {KINDS_BYTES, TYPE_BLOB}};
    for (size_t i = 0; i < sizeof sets / sizeof *sets; i++) {
        if (sets[i][0] == kinds) {
            return type_of_kind((enum type_kind)sets[i][1]);
        }
    }
    return type_of_kind(TYPE_UNKNOWN);
}

const struct type *type_from_one(enum type_kind kind)
{
    static const struct type types[] = {
        {TYPE_UNKNOWN, "a value of an unknown type", "", .counts_from_one = true},
        {TYPE_JSON, "JSON", "", .counts_from_one = true}};
    return &types[kind == TYPE_JSON];
}

const struct type *type_of_item(const struct type *outer)
{
    return outer->element != NULL   ? outer->element
           : outer->counts_from_one ? type_from_one(TYPE_UNKNOWN)
                                    : type_of_kind(TYPE_UNKNOWN);
}

const struct type *type_common(const struct type *one, const struct type *other)
{
    if (one == other || other->kind == TYPE_NULL) {
        return one;
    }
    if (one->kind == TYPE_NULL) {
        return other;
    }
    bool from_one = one->counts_from_one || other->counts_from_one;
    if (one->kind == TYPE_UNKNOWN || other->kind == TYPE_UNKNOWN) {
        return (from_one ? type_from_one : type_of_kind)(TYPE_UNKNOWN);
    }
    if (from_one && one->kind == other->kind) {
        return type_from_one(TYPE_JSON);
    }
    if ((one->is_local && other->kind == TYPE_DATE) ||
        (other->is_local && one->kind == TYPE_DATE)) {
        return type_of_local_time();
    }
    bool related = one->kind == other->kind || (type_is_number(one) && type_is_number(other)) ||
                   (type_is_time(one) && type_is_time(other));
    return related ? type_of_kind(one->kind > other->kind ? one->kind : other->kind) : NULL;
}

/* ---- Declarations ---- */

/* The lexer reads the end of ARRAY<ARRAY<INT>> as one operator. */
static void expect_closing(struct parser *parser, const char *bracket)
{
    if (*parser->token.at == '>') {
        parser->token.size = 1;
    }
    parser_expect(parser, bracket);
}

/* Reads the type of a field or an item. Flink lets a description follow it. */
static const struct type *parse_inner(struct parser *parser, struct type_remarks *remarks)
{
    const struct type *type = type_parse(parser, remarks);
    if (token_is(parser_peek(parser, 1), "null") && parser_take(parser, "not")) {
        refuse(parser->tree, parser->previous.at,
               "NOT NULL cannot be checked within a ROW, an ARRAY or a MAP; remove it, and drop "
               "such rows with WHERE");
    }
    (void)parser_take(parser, "null");
    if (parser->token.kind == TOKEN_STRING) {
        (void)parser_advance(parser);
    }
    return type;
}

static void parse_fields(struct parser *parser, struct type_remarks *remarks, struct type *row)
{
    do {
        const char *name = tree_name(parser->tree, token_first_step(parser_name(parser)));
        const struct type *type = parse_inner(parser, remarks);
        *list_add(parser->tree, row->fields) = (struct row_field){name, type};
    } while (parser_take(parser, ","));
}

static const struct type *parse_container(struct parser *parser, struct type_remarks *remarks)
{
    struct type *type = tree_allocate(parser->tree, sizeof *type);
    *type = (struct type){TYPE_JSON, "JSON", "::json", .counts_from_one = true};
    struct token word = parser_advance(parser);
    const char *closing = token_is(parser_advance(parser), "<") ? ">" : ")";
    if (token_is(word, "row struct")) {
        parse_fields(parser, remarks, type);
    } else {
        type->element = parse_inner(parser, remarks);
    }
    if (token_is(word, "map")) {
        type->is_map = true;
        parser_expect(parser, ",");
        type->element = parse_inner(parser, remarks);
    }
    expect_closing(parser, closing);
    return type;
}

static const struct type *parse_scalar(struct parser *parser, struct type_remarks *remarks)
{
    struct node *node = parser_begin(parser, NODE_CAST);
    parse_type(parser, node, false);
    const struct sql_cast *cast = node->cast;
    if (cast->target == CAST_BLOB) {
        remarks->bytes_at = node->token.at;
        return type_of_kind(TYPE_TEXT);
    }
    if (cast->target != CAST_UUID && cast->precision < 0) {
        return type_of_cast(cast);
    }
    struct type *type = tree_allocate(parser->tree, sizeof *type);
    *type = *type_of_cast(cast);
    if (cast->target == CAST_UUID) {
        type->cast = "::uuid";
    } else if (cast->target == CAST_DECIMAL) {
        type->cast = tree_format(parser->tree, "::decimal(%d,%d)", cast->precision, cast->scale);
        type->places = cast->scale;
    } else if (type_has_time(type)) {
        type->places = cast->precision;
    }
    return type;
}

const struct type *type_parse(struct parser *parser, struct type_remarks *remarks)
{
    parser_descend(parser);
    bool is_container =
        token_is(parser->token, "array map row struct") && token_is(parser_peek(parser, 1), "< (");
    const struct type *type =
        is_container ? parse_container(parser, remarks) : parse_scalar(parser, remarks);
    if (parser_take(parser, "array")) {
        struct type *array = tree_allocate(parser->tree, sizeof *array);
        *array = (struct type){TYPE_JSON, "JSON", "::json", type, .counts_from_one = true};
        type = array;
    }
    parser->depth--;
    return type;
}
