/* SPDX-License-Identifier: Apache-2.0 */
#include "shortcut.h"

#include "base/decimal.h"
#include "record/time_calendar.h"
#include "record/utf8.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { INSTRUCTION_LIMIT = 64 };

/* Of TYPE_OTHER only this is known: it is not NULL. So it is with TYPE_STATE, which is the column
 * `state` if that is no integer. TYPE_DIGITS is a REAL that is still the text of its field, since
 * reading it is a step of SQLite. */
enum type { TYPE_NULL, TYPE_INTEGER, TYPE_TEXT, TYPE_OTHER, TYPE_STATE, TYPE_REAL, TYPE_DIGITS };

struct operand {
    enum type type;
    union {
        int64_t integer; /* or the size of the text */
        double real;
    };
    const char *text;
};

enum operation {
    OP_FIELD,
    OP_KEY,
    OP_STATE,
    OP_CONSTANT,
    OP_CAST,
    OP_DATE,
    OP_UNLESS, /* Takes a condition, and jumps if it is not true. */
    OP_JUMP,
    OP_GIVE_UP, /* It stands for a result of CASE that is not plain. */
    OP_NOT,
    OP_IN,
    OP_OR,
    OP_AND,
    OP_IS,
    OP_EQUAL,
    OP_UNEQUAL,
    OP_LESS,
    OP_AT_MOST,
    OP_GREATER,
    OP_AT_LEAST,
    OP_ADD,
    OP_SUBTRACT,
    OP_MULTIPLY,
    OP_DIVIDE,
    OP_REMAINDER
};

struct instruction {
    enum operation operation;
    int number; /* the field, the length of the list of IN, or the instruction to jump to */
    struct operand constant;
};

/* A program for a stack of operands. */
struct shortcut {
    int count;
    /* It reads fields that SQLite would pass over, as after a false operand of AND. With this it
       warns of no type, and has no answer for a value that a type watch wants to see. */
    bool leaves_warnings;
    struct instruction program[INSTRUCTION_LIMIT];
    char text[]; /* A copy of the draft's text, which holds the strings. */
};

static struct operand integer_of(int64_t integer)
{
    return (struct operand){TYPE_INTEGER, {integer}, ""};
}

static struct operand text_of(const char *text, size_t size)
{
    return (struct operand){TYPE_TEXT, {(int64_t)size}, text};
}

/* ---- Compiling. SQLite has accepted the text, so false only means that it is not plain. ---- */

/* SQLite's order of precedence. */
enum level { LEVEL_OR, LEVEL_AND, LEVEL_EQUAL, LEVEL_ORDER, LEVEL_SUM, LEVEL_PRODUCT, LEVELS };

static const struct infix {
    const char *text;
    enum level level;
    enum operation operation;
} infixes[] = {
    {"or", LEVEL_OR, OP_OR},
    {"and", LEVEL_AND, OP_AND},
    {"is", LEVEL_EQUAL, OP_IS},
    {"in", LEVEL_EQUAL, OP_IN},
    {"==", LEVEL_EQUAL, OP_EQUAL},
    {"=", LEVEL_EQUAL, OP_EQUAL},
    {"!=", LEVEL_EQUAL, OP_UNEQUAL},
    {"<>", LEVEL_EQUAL, OP_UNEQUAL},
    {"<=", LEVEL_ORDER, OP_AT_MOST},
    {"<", LEVEL_ORDER, OP_LESS},
    {">=", LEVEL_ORDER, OP_AT_LEAST},
    {">", LEVEL_ORDER, OP_GREATER},
    {"+", LEVEL_SUM, OP_ADD},
    {"-", LEVEL_SUM, OP_SUBTRACT},
    {"*", LEVEL_PRODUCT, OP_MULTIPLY},
    {"/", LEVEL_PRODUCT, OP_DIVIDE},
    {"%", LEVEL_PRODUCT, OP_REMAINDER},
};

struct parser {
    const struct draft *draft;
    const struct token *token;
    struct shortcut *shortcut;
};

static bool parse(struct parser *parser, enum level level);

static bool emit(struct parser *parser, struct instruction instruction)
{
    struct shortcut *shortcut = parser->shortcut;
    if (shortcut->count == INSTRUCTION_LIMIT) {
        return false;
    }
    shortcut->program[shortcut->count++] = instruction;
    return true;
}

static bool take(struct parser *parser, const char *text)
{
    bool found = token_is(parser->token, text);
    parser->token += found;
    return found;
}

static const struct infix *infix_at(const struct token *token)
{
    for (size_t i = 0; i < sizeof infixes / sizeof *infixes; i++) {
        if (token_is(token, infixes[i].text)) {
            return &infixes[i];
        }
    }
    return NULL;
}

/* A result of CASE. It need not be plain, since most records may take another one. */
static bool parse_result(struct parser *parser)
{
    const struct token *start = parser->token;
    int count = parser->shortcut->count;
    if (parse(parser, LEVEL_OR) && token_is_one_of(parser->token, "when else end")) {
        return true;
    }
    parser->shortcut->count = count;
    int depth = 0;
    for (parser->token = start; parser->token->kind != TOKEN_END; parser->token++) {
        const struct token *token = parser->token;
        if (token->bracket != start->bracket) {
            continue;
        }
        if (token_is(token, "end") && draft_mark(parser->draft, token)->field >= 0) {
            return false; /* END is no reserved word. */
        }
        if (depth == 0 && token_is_one_of(token, "when else end")) {
            return token > start && emit(parser, (struct instruction){OP_GIVE_UP});
        }
        depth += token_is(token, "case") - token_is(token, "end");
    }
    return false;
}

/* From behind CASE, or behind a result of it, to behind its END. */
static bool parse_case(struct parser *parser)
{
    struct shortcut *shortcut = parser->shortcut;
    if (!take(parser, "when")) {
        return (take(parser, "else") ? parse_result(parser)
                                     : emit(parser, (struct instruction){OP_CONSTANT})) &&
               take(parser, "end");
    }
    if (!parse(parser, LEVEL_OR) || !take(parser, "then") ||
        !emit(parser, (struct instruction){OP_UNLESS})) {
        return false;
    }
    struct instruction *unless = &shortcut->program[shortcut->count - 1];
    if (!parse_result(parser) || !emit(parser, (struct instruction){OP_JUMP})) {
        return false;
    }
    struct instruction *jump = &shortcut->program[shortcut->count - 1];
    unless->number = shortcut->count;
    bool plain = parse_case(parser);
    jump->number = shortcut->count;
    return plain;
}

/* A number with a fraction or an exponent. */
static bool parse_real(struct parser *parser, leat_bytes text, bool negative)
{
    struct operand constant = {TYPE_REAL};
    const char *at = text.data;
    if (strspn(at, "0123456789.eE+-") < text.size || strcspn(at, ".eE") >= text.size ||
        !record_table_real(parser->draft->database, text, &constant.real)) {
        return false;
    }
    constant.real = negative ? -constant.real : constant.real;
    parser->shortcut->leaves_warnings = true;
    return emit(parser, (struct instruction){OP_CONSTANT, .constant = constant});
}

static bool parse_constant(struct parser *parser, const struct token *token, bool negative)
{
    struct operand constant = {TYPE_NULL};
    const leat_bytes text = {token->at, (size_t)token->size};
    if (token->kind == TOKEN_NUMBER) {
        if (!record_table_integer(text, &constant.integer)) {
            return parse_real(parser, text, negative);
        }
        constant.type = TYPE_INTEGER;
        constant.integer *= negative ? -1 : 1;
    } else if (token->kind == TOKEN_STRING && *token->at == '\'' &&
               memchr(token->at + 1, '\'', text.size - 2) == NULL) {
        constant =
            text_of(parser->shortcut->text + (token->at + 1 - parser->draft->text), text.size - 2);
    } else if (!token_is(token, "null")) {
        return false;
    }
    return emit(parser, (struct instruction){OP_CONSTANT, .constant = constant});
}

static bool parse_operand(struct parser *parser)
{
    if (take(parser, "case")) {
        return token_is(parser->token, "when") && parse_case(parser);
    }
    if (token_is(parser->token, "cast") && token_is(parser->token + 1, "(")) {
        parser->token += 2;
        return parse(parser, LEVEL_OR) && take(parser, "as") && take(parser, "integer") &&
               take(parser, ")") && emit(parser, (struct instruction){OP_CAST});
    }
    if (token_is(parser->token, "date") && token_is(parser->token + 1, "(")) {
        parser->token += 2;
        parser->shortcut->leaves_warnings = true;
        return parse(parser, LEVEL_OR) && take(parser, ",") && take(parser, "'unixepoch'") &&
               take(parser, ")") && emit(parser, (struct instruction){OP_DATE});
    }
    if (take(parser, "(")) {
        return parse(parser, LEVEL_OR) && take(parser, ")");
    }
    bool negative = take(parser, "-");
    const struct token *token = parser->token;
    int field = draft_mark(parser->draft, token)->field;
    if (token->kind == TOKEN_END || (negative && token->kind != TOKEN_NUMBER)) {
        return false;
    }
    parser->token++;
    if (field >= 0) {
        return emit(parser, (struct instruction){OP_FIELD, field});
    }
    if (token_is(token, "key") || (token_is(token, "state") && parser->draft->database->keyed)) {
        return emit(parser, (struct instruction){token_is(token, "key") ? OP_KEY : OP_STATE});
    }
    return parse_constant(parser, token, negative);
}

static bool parse_list(struct parser *parser, int *length)
{
    for (bool more = take(parser, "("); more; more = take(parser, ",")) {
        if (!parse(parser, LEVEL_OR)) {
            return false;
        }
        ++*length;
    }
    return *length > 0 && take(parser, ")");
}

static bool parse(struct parser *parser, enum level level)
{
    if (level == LEVELS) {
        return parse_operand(parser);
    }
    if (level == LEVEL_EQUAL && take(parser, "not")) {
        return parse(parser, level) && emit(parser, (struct instruction){OP_NOT});
    }
    for (bool plain = parse(parser, level + 1); plain;) {
        bool negated = token_is(parser->token, "not") && token_is(parser->token + 1, "in");
        const struct infix *infix = infix_at(parser->token + negated);
        if (infix == NULL || infix->level != level) {
            return true;
        }
        parser->token += negated + 1;
        negated = negated || (infix->operation == OP_IS && take(parser, "not"));
        struct instruction instruction = {infix->operation};
        plain = (infix->operation == OP_IN ? parse_list(parser, &instruction.number)
                                           : parse(parser, level + 1)) &&
                emit(parser, instruction) &&
                (!negated || emit(parser, (struct instruction){OP_NOT}));
    }
    return false;
}

/* `end` is the place in the draft's text before which the expression ends. */
static struct shortcut *compile(const struct draft *draft, const struct token *start,
                                const char *end, bool leaves_warnings)
{
    size_t size = strlen(draft->text) + 1;
    struct parser parser = {draft, start, calloc(1, sizeof *parser.shortcut + size)};
    if (parser.shortcut == NULL) {
        return NULL;
    }
    memcpy(parser.shortcut->text, draft->text, size);
    parser.shortcut->leaves_warnings = leaves_warnings;
    if (parse(&parser, LEVEL_OR) && parser.token->at >= end) {
        return parser.shortcut;
    }
    free(parser.shortcut);
    return NULL;
}

struct shortcut *shortcut_compile(const struct draft *draft, const struct token *start)
{
    return compile(draft, start, draft->end, false);
}

struct shortcut *shortcut_compile_column(const struct draft *draft, const struct token *start)
{
    const struct token *behind = token_column_end(start);
    return compile(draft, start, behind[token_is(behind - 2, "as") ? -2 : 0].at, true);
}

/* ---- Computing. False means that there is no answer. ---- */

static inline bool report(const struct shortcut *shortcut, struct database *database, int field,
                          enum holds holds, leat_bytes text)
{
    struct type_watch *watch = database->type_watches[field];
    if (!type_watch_wants(watch, holds, text)) {
        return true;
    }
    if (!shortcut->leaves_warnings) {
        type_watch_examine(watch, database->row.ctx, holds, text);
    }
    return !shortcut->leaves_warnings;
}

static bool read_field(const struct shortcut *shortcut, struct database *database, int field,
                       struct operand *operand)
{
    const struct leat_json_pick *pick = NULL;
    if (record_table_field(database, field, &pick) != NULL) {
        return false;
    }
    *operand = (struct operand){pick == NULL ? TYPE_NULL : TYPE_OTHER};
    if (pick == NULL) {
        return true;
    }
    const leat_json_field *value = &pick->value;
    bool known = true;
    if (value->kind == LEAT_JSON_NUMBER && record_table_integer(value->text, &operand->integer)) {
        operand->type = TYPE_INTEGER;
        known = report(shortcut, database, field, HOLDS_INTEGER, value->text);
    } else if (value->kind == LEAT_JSON_NUMBER) {
        *operand = (struct operand){TYPE_DIGITS, {(int64_t)value->text.size}, value->text.data};
        known = report(shortcut, database, field, HOLDS_REAL, value->text);
    } else if (value->kind == LEAT_JSON_STRING && !value->escaped) {
        *operand = text_of(value->text.data, value->text.size);
        known = report(shortcut, database, field, HOLDS_STRING, value->text);
    } else if (value->kind == LEAT_JSON_TRUE || value->kind == LEAT_JSON_FALSE) {
        *operand = integer_of(value->kind == LEAT_JSON_TRUE);
    }
    return known && value->text.size < SHORTCUT_TEXT_LIMIT;
}

static bool read_key(leat_bytes key, struct operand *operand)
{
    *operand = key.data == NULL ? (struct operand){TYPE_NULL} : text_of(key.data, key.size);
    return key.data == NULL ||
           (key.size < SHORTCUT_TEXT_LIMIT && leat_utf8_is_text(key.data, key.size));
}

static bool read_state(leat_bytes state, struct operand *operand)
{
    *operand = (struct operand){state.data == NULL ? TYPE_NULL : TYPE_STATE};
    if (state.data != NULL && leat_json_is_number(state)) {
        operand->type = record_table_integer(state, &operand->integer) ? TYPE_INTEGER : TYPE_OTHER;
    }
    return state.size < SHORTCUT_TEXT_LIMIT;
}

static bool apply_cast(struct operand *a)
{
    if (a->type != TYPE_TEXT) {
        return a->type <= TYPE_INTEGER;
    }
    const leat_bytes text = {a->text, (size_t)a->integer};
    a->type = TYPE_INTEGER;
    return text.size > 0 && record_table_integer(text, &a->integer);
}

/* date(a, 'unixepoch'), from 1970 to the year 9999, where the dates of SQLite end. */
static bool apply_date(struct operand *a, leat_context *ctx)
{
    if (a->type != TYPE_INTEGER || a->integer < 0 ||
        a->integer >= calendar_day(10000, 1, 1) * CALENDAR_DAY_S) {
        return a->type == TYPE_NULL;
    }
    int64_t day = a->integer / CALENDAR_DAY_S, year = calendar_year(day);
    int month = calendar_month(day, year);
    int64_t digits = (year * 100 + month) * 100 + day - calendar_day(year, month, 1) + 1;
    const size_t size = strlen("YYYY-MM-DD");
    char *text = leat_scratch(ctx, size);
    for (size_t i = size; i-- > 0;) {
        bool dash = i == 4 || i == 7;
        text[i] = (char)(dash ? '-' : '0' + digits % 10);
        digits /= dash ? 1 : 10;
    }
    *a = text_of(text, size);
    return true;
}

/* Neither is NULL. */
static bool compare(const struct operand *a, const struct operand *b, int *order)
{
    if (a->type != b->type || a->type >= TYPE_OTHER) {
        return false;
    }
    size_t shared = (size_t)(a->integer < b->integer ? a->integer : b->integer);
    *order = a->type == TYPE_TEXT ? memcmp(a->text, b->text, shared) : 0;
    if (*order == 0) {
        *order = (a->integer > b->integer) - (a->integer < b->integer);
    }
    return true;
}

/* The list lies behind `a`. Here and below the result replaces `a`. */
static bool apply_in(struct operand *a, int length)
{
    struct operand result = integer_of(0);
    if (a->type == TYPE_NULL) {
        return true;
    }
    for (int i = 1; i <= length; i++) {
        int order = 1;
        if (a[i].type == TYPE_NULL) {
            result.type = TYPE_NULL;
        } else if (!compare(a, &a[i], &order)) {
            return false;
        } else if (order == 0) {
            result = integer_of(1);
            break;
        }
    }
    *a = result;
    return true;
}

static bool apply_logic(struct operand *a, const struct operand *b, bool decisive)
{
    if (a->type > TYPE_INTEGER || b->type > TYPE_INTEGER) {
        return false;
    }
    if ((a->type == TYPE_INTEGER && (a->integer != 0) == decisive) ||
        (b->type == TYPE_INTEGER && (b->integer != 0) == decisive)) {
        *a = integer_of(decisive);
    } else if (a->type == TYPE_NULL || b->type == TYPE_NULL) {
        *a = (struct operand){TYPE_NULL};
    } else {
        *a = integer_of(!decisive);
    }
    return true;
}

static bool apply_arithmetic(enum operation operation, int64_t *a, int64_t b)
{
    switch (operation) {
    case OP_ADD:
        return !__builtin_add_overflow(*a, b, a);
    case OP_SUBTRACT:
        return !__builtin_sub_overflow(*a, b, a);
    case OP_MULTIPLY:
        return !__builtin_mul_overflow(*a, b, a);
    default:
        if (b <= 0) {
            return false;
        }
        *a = operation == OP_DIVIDE ? *a / b : *a % b;
        return true;
    }
}

/* SQLite compares an INTEGER with a REAL exactly, so one that a double rounds is left to it. */
static bool read_real(struct database *database, const struct operand *a, double *real)
{
    if (a->type == TYPE_DIGITS) {
        return record_table_real(database, (leat_bytes){a->text, (size_t)a->integer}, real);
    }
    *real = a->type == TYPE_REAL ? a->real : (double)a->integer;
    return a->type == TYPE_REAL || (a->type == TYPE_INTEGER && fabs(*real) < 0x1p53);
}

/* What the comparison gives for operands of that order. */
static struct operand truth_of(enum operation operation, int order)
{
    static const bool truths[][3] = {
        [OP_IS] = {0, 1, 0},      [OP_EQUAL] = {0, 1, 0},   [OP_UNEQUAL] = {1, 0, 1},
        [OP_LESS] = {1, 0, 0},    [OP_AT_MOST] = {1, 1, 0}, [OP_GREATER] = {0, 0, 1},
        [OP_AT_LEAST] = {0, 1, 1}};
    return integer_of(truths[operation][(order >= 0) + (order > 0)]);
}

/* One of the two is a REAL, and neither is NULL. */
__attribute__((noinline)) static bool apply_to_reals(struct database *database,
                                                     enum operation operation, struct operand *a,
                                                     const struct operand *b)
{
    double x = 0, y = 0;
    if (operation == OP_REMAINDER || !read_real(database, a, &x) || !read_real(database, b, &y) ||
        (operation == OP_DIVIDE && y == 0)) {
        return false;
    }
    if (operation < OP_ADD) {
        *a = truth_of(operation, (x > y) - (x < y));
        return true;
    }
    a->type = TYPE_REAL;
    a->real = operation == OP_ADD        ? x + y
              : operation == OP_SUBTRACT ? x - y
              : operation == OP_MULTIPLY ? x * y
                                         : x / y;
    return isfinite(a->real);
}

static bool apply(struct database *database, enum operation operation, struct operand *a,
                  const struct operand *b)
{
    if (operation == OP_OR || operation == OP_AND) {
        return apply_logic(a, b, operation == OP_OR);
    }
    if (a->type == TYPE_NULL || b->type == TYPE_NULL) {
        *a = operation == OP_IS ? integer_of(a->type == b->type) : (struct operand){TYPE_NULL};
        return true;
    }
    if (a->type >= TYPE_REAL || b->type >= TYPE_REAL) {
        return apply_to_reals(database, operation, a, b);
    }
    if (operation >= OP_ADD) {
        return a->type == TYPE_INTEGER && b->type == TYPE_INTEGER &&
               apply_arithmetic(operation, &a->integer, b->integer);
    }
    int order = 0;
    if (!compare(a, b, &order)) {
        return false;
    }
    *a = truth_of(operation, order);
    return true;
}

/* All operands are computed, but for those that CASE passes over as it does in SQLite. So whatever
 * SQLite would fail on, in any order, gives no answer. */
static bool run(const struct shortcut *shortcut, struct database *database, struct operand *result)
{
    struct operand stack[1 + INSTRUCTION_LIMIT], *top = stack;
    bool known = shortcut != NULL;
    *top = (struct operand){TYPE_OTHER};
    for (int i = 0; known && i < shortcut->count;) {
        const struct instruction *instruction = &shortcut->program[i++];
        switch (instruction->operation) {
        case OP_FIELD:
            known = read_field(shortcut, database, instruction->number, ++top);
            break;
        case OP_KEY:
            known = read_key(database->row.record->key, ++top);
            break;
        case OP_STATE:
            known = read_state(database->row.state, ++top);
            break;
        case OP_CONSTANT:
            *++top = instruction->constant;
            break;
        case OP_CAST:
            known = apply_cast(top);
            break;
        case OP_DATE:
            known = apply_date(top, database->row.ctx);
            break;
        case OP_UNLESS:
            known = top->type <= TYPE_INTEGER;
            i = top->type == TYPE_INTEGER && top->integer != 0 ? i : instruction->number;
            top--;
            break;
        case OP_JUMP:
            i = instruction->number;
            break;
        case OP_GIVE_UP:
            known = false;
            break;
        case OP_NOT:
            known = top->type <= TYPE_INTEGER;
            top->integer = top->type == TYPE_INTEGER && top->integer == 0;
            break;
        case OP_IN:
            top -= instruction->number;
            known = apply_in(top, instruction->number);
            break;
        default:
            top--;
            known = apply(database, instruction->operation, top, top + 1);
        }
    }
    *result = *top;
    return known;
}

enum shortcut_answer shortcut_compute(const struct shortcut *shortcut, struct database *database,
                                      int64_t *integer)
{
    struct operand result;
    bool known = run(shortcut, database, &result);
    *integer = result.type == TYPE_INTEGER ? result.integer : 0;
    if (known && result.type <= TYPE_INTEGER) {
        return result.type == TYPE_NULL ? SHORTCUT_NULL : SHORTCUT_INTEGER;
    }
    leat_bytes state = database->row.state;
    return known && result.type == TYPE_STATE && leat_utf8_is_text(state.data, state.size)
               ? SHORTCUT_STATE
               : SHORTCUT_NONE;
}

bool shortcut_compute_bytes(const struct shortcut *shortcut, struct database *database,
                            leat_bytes *bytes)
{
    struct operand result;
    if (!run(shortcut, database, &result) || result.type > TYPE_TEXT) {
        return false;
    }
    *bytes = (leat_bytes){0};
    if (result.type == TYPE_INTEGER) {
        char *text = leat_scratch(database->row.ctx, DECIMAL_SIZE);
        *bytes = (leat_bytes){text, decimal_write(result.integer, 0, text)};
    } else if (result.type == TYPE_TEXT) {
        *bytes = scratch_copy(database->row.ctx, result.text, (size_t)result.integer);
    }
    return true;
}

bool shortcut_compute_json(const struct shortcut *shortcut, struct database *database,
                           struct json_text *json)
{
    struct operand result;
    if (!run(shortcut, database, &result)) {
        return false;
    }
    switch (result.type) {
    case TYPE_NULL:
        return true;
    case TYPE_INTEGER:
        json_text_add_integer(json, result.integer);
        return true;
    case TYPE_REAL:
        return json_text_add_short_real(json, result.real);
    case TYPE_TEXT:
        if (!leat_utf8_is_text(result.text, (size_t)result.integer)) {
            return false;
        }
        json_text_add_string(json, (leat_bytes){result.text, (size_t)result.integer});
        return true;
    default:
        return false;
    }
}
