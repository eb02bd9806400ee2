/* SPDX-License-Identifier: Apache-2.0 */
/* The guessing of a parameter's type grows no further. A new doubt gets a message that names the
 * cast. */
#include "outlets/sql/usage.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define ARITHMETIC "+ - * / % DIV MOD"
#define EQUALITY "= == <> != <=> IS IN"
#define ORDER "< > <= >= BETWEEN"
#define ORDERING ORDER " GREATEST LEAST MAX MIN"
#define TEXT_FUNCTIONS                                                                             \
    "SUBSTR SUBSTRING SUBSTRING_INDEX MID LEFT RIGHT CONCAT CONCAT_WS REPLACE LTRIM RTRIM LPAD "   \
    "RPAD LCASE UCASE"
/* A bracket behind one of these words groups an expression; behind another it holds arguments. */
#define KEYWORDS "AND OR NOT WHERE ON HAVING CASE WHEN THEN ELSE SELECT BETWEEN IS SET"

/* A token that is no space. Nodes are numbered from 1; all other numbers name the end. */
struct node {
    struct sql_token token;
    size_t parent;  /* the bracket or CASE that it stands in, or 0 */
    size_t partner; /* the other bracket, or CASE and END; 0: none */
    /* If a stored expression begins here: the node behind it, and its column or position. */
    size_t item_end, column;
    int position;
};

struct syntax {
    struct node *nodes;
    size_t count;
    enum sql_dialect dialect;
};

/* The nodes from `first` to `last`, both included. */
struct span {
    size_t first, last;
};

/* ---- Nodes ---- */

static const struct node *at(const struct syntax *s, size_t i)
{
    static const struct node end = {.token = {SQL_END, "", 0}, .parent = SIZE_MAX};
    return i >= 1 && i <= s->count ? &s->nodes[i] : &end;
}

/* Whether the node is one of the words or symbols, which have spaces between them. */
static bool is(const struct syntax *s, size_t i, const char *words)
{
    struct sql_token token = at(s, i)->token;
    return (token.kind == SQL_WORD || token.kind == SQL_SYMBOL) &&
           leat_sql_is_one_of(token.text, token.size, words);
}

static bool is_name(const struct syntax *s, size_t i)
{
    struct sql_token token = at(s, i)->token;
    return token.kind == SQL_NAME ||
           (token.kind == SQL_WORD && (*token.text < '0' || *token.text > '9'));
}

/* The next node of the same level, and the one before. */
static size_t next(const struct syntax *s, size_t i)
{
    return (at(s, i)->partner > i ? at(s, i)->partner : i) + 1;
}

static size_t previous(const struct syntax *s, size_t i)
{
    size_t partner = at(s, i - 1)->partner;
    return partner != 0 && partner < i - 1 ? partner : i - 1;
}

/* The last part of a name such as schema.table. */
static size_t last_part(const struct syntax *s, size_t i)
{
    while (is(s, i + 1, ".") && is_name(s, i + 2)) {
        i += 2;
    }
    return i;
}

/* The first node from `i` on that is one of the words or lies outside the level. */
static size_t find(const struct syntax *s, size_t i, size_t level, const char *words)
{
    while (at(s, i)->parent == level && !is(s, i, words)) {
        i = next(s, i);
    }
    return i;
}

/* The first node of an item of the list in the bracket, or 0. */
static size_t nth_item(const struct syntax *s, size_t bracket, int number)
{
    size_t i = bracket + 1;
    for (; number > 0 && at(s, i)->parent == bracket; number--) {
        i = find(s, i, bracket, ",") + 1;
    }
    return at(s, i)->parent == bracket ? i : 0;
}

static char *unquote(struct sql_token token)
{
    return token.kind == SQL_NAME && !token.unclosed
               ? leat_sql_unquote(token.text + 1, token.size - 2, token.text[token.size - 1])
               : strndup(token.text, token.size);
}

static bool read_nodes(struct syntax *s, const char *text)
{
    s->nodes = calloc(strlen(text) + 1, sizeof *s->nodes);
    size_t level = 0;
    for (struct sql_token token;
         s->nodes != NULL && (token = leat_sql_next(text, s->dialect)).size > 0;) {
        if (*token.text == '$' && token.kind == SQL_SYMBOL) { /* $1 is one node. */
            token.size += strspn(token.text + 1, "0123456789");
        }
        text = token.text + token.size;
        size_t i = ++s->count;
        s->nodes[i] = (struct node){.token = token, .parent = level};
        if (is(s, i, "( [ CASE")) {
            level = i;
        } else if (level != 0 && is(s, i, is(s, level, "CASE") ? "END" : ") ]")) {
            s->nodes[i].partner = level;
            s->nodes[level].partner = i;
            level = s->nodes[i].parent = s->nodes[level].parent;
        }
    }
    return s->nodes != NULL;
}

/* ---- Stored expressions ---- */

static void mark_item(const struct syntax *s, size_t first, size_t end, size_t column, int position)
{
    if (first < end) {
        s->nodes[first].item_end = end;
        s->nodes[first].column = column;
        s->nodes[first].position = position;
    }
}

/* Marks a row of VALUES or the list of a SELECT. `columns` is the bracket of their names, or 0. */
static void mark_row(const struct syntax *s, size_t i, size_t columns)
{
    size_t level = at(s, i)->parent;
    for (int n = 0; level != SIZE_MAX; n++) {
        size_t end = find(s, i, level, ", AS FROM WHERE ON UNION RETURNING LIMIT");
        if (is(s, end - 1, "*")) {
            return;
        }
        mark_item(s, i, end, columns == 0 ? 0 : nth_item(s, columns, n), columns == 0 ? n : -1);
        end += is(s, end, "AS") ? 2 : 0;
        if (!is(s, end, ",")) {
            return;
        }
        i = end + 1;
    }
}

/* `i` is behind the table's name. */
static void mark_insert(const struct syntax *s, size_t i)
{
    size_t level = at(s, i)->parent;
    i += is(s, i, "AS") ? 2 : 0;
    size_t columns = is(s, i, "(") && !is(s, i + 1, "SELECT WITH") ? i : 0;
    i = level == SIZE_MAX ? 0 : find(s, i, level, "VALUES VALUE SELECT SET ON");
    i += is(s, i - 2, "OVERRIDING"); /* OVERRIDING SYSTEM VALUE */
    if (is(s, i, "SELECT")) {
        mark_row(s, i + 1 + is(s, i + 1, "DISTINCT ALL"), columns);
        return;
    }
    for (bool more = is(s, i, "VALUES VALUE"); more && is(s, i + 1, "("); more = is(s, i, ",")) {
        mark_row(s, i + 2, columns);
        i = next(s, i + 1);
    }
}

/* `i` is SET, or the UPDATE of ON DUPLICATE KEY. */
static void mark_assignments(const struct syntax *s, size_t i)
{
    size_t level = at(s, i)->parent;
    do {
        size_t column = last_part(s, i + 1);
        size_t end = find(s, i + 1, level, ", WHERE FROM ON RETURNING ORDER LIMIT WHEN");
        if (is_name(s, column) && is(s, column + 1, "= :=")) {
            mark_item(s, column + 2, end, column, -1);
        }
        i = end;
    } while (is(s, i, ","));
}

/* The name of the table, if a statement that changes one begins at the node; else 0. */
static size_t table_of(const struct syntax *s, size_t i)
{
    if (!is(s, i, "INSERT REPLACE UPDATE DELETE") || is(s, i - 1, "OR KEY DO FOR .")) {
        return 0;
    }
    do {
        i += is(s, i + 1, "OR") ? 3 : 1;
    } while (is(s, i, "INTO FROM ONLY IGNORE LOW_PRIORITY HIGH_PRIORITY DELAYED QUICK"));
    return is_name(s, i) ? i : 0;
}

/* Whether no other table is joined to the one whose name ends at the node. */
static bool is_alone(const struct syntax *s, size_t i)
{
    return !is(s, find(s, i, at(s, i)->parent, "SET WHERE VALUES SELECT , JOIN USING FROM"),
               ", JOIN USING FROM");
}

static void mark_statements(struct usage *usage, const struct syntax *s)
{
    size_t tables = 0;
    for (size_t i = 1; i <= s->count; i++) {
        if ((is(s, i, "SET") && !is(s, i - 1, "CHARACTER")) ||
            (is(s, i, "UPDATE") && is(s, i - 1, "KEY"))) {
            mark_assignments(s, i);
        }
        size_t first = table_of(s, i);
        size_t last = last_part(s, first);
        if (first != 0 && is(s, i, "INSERT REPLACE")) {
            mark_insert(s, last + 1);
        }
        if (first != 0 && tables++ == 0 && is_alone(s, last)) {
            const char *begin = at(s, first)->token.text;
            struct sql_token name = at(s, last)->token;
            usage->table = strndup(begin, (size_t)(name.text + name.size - begin));
            usage->table_name = unquote(name);
            usage->schema_name = last == first ? NULL : unquote(at(s, first)->token);
        }
    }
}

/* ---- The role of a parameter ---- */

/* Whether the bracket holds the arguments of a function, or the list of IN or VALUES. */
static bool is_call(const struct syntax *s, size_t bracket)
{
    return is_name(s, bracket - 1) && !is(s, bracket - 1, KEYWORDS);
}

/* The bracket of which the span is a whole item, or 0. */
static size_t list_of(const struct syntax *s, struct span span)
{
    size_t bracket = at(s, span.first)->parent;
    bool item = is(s, span.first - 1, "( ,") && is(s, span.last + 1, ") ,");
    return item && is(s, bracket, "(") && at(s, bracket)->partner != 0 ? bracket : 0;
}

/* Extends the span to the expression that passes its value on unchanged, if there is one. */
static bool widen(const struct syntax *s, struct span *span)
{
    size_t parent = at(s, span->first)->parent;
    size_t end = at(s, parent)->partner;
    if (end != 0 && is(s, span->first - 1, "THEN ELSE") && is(s, span->last + 1, "WHEN ELSE END")) {
        *span = (struct span){parent, end};
        return true;
    }
    if (end != 0 && span->first == parent + 2 && is(s, parent + 1, "SELECT") &&
        is(s, span->last + 1, ") FROM")) {
        *span = (struct span){parent + 1, end - 1};
        return true;
    }
    if (list_of(s, *span) == 0) {
        return false;
    }
    bool first = span->first == parent + 1;
    bool group = first && span->last + 1 == end && !is_call(s, parent);
    if (!group && !is(s, parent - 1, first ? "COALESCE IFNULL NULLIF" : "COALESCE IFNULL IF IIF")) {
        return false;
    }
    *span = (struct span){parent - !group, end};
    return true;
}

/* Whether the call of the function at the node gives a text. */
static bool returns_text(const struct syntax *s, size_t i)
{
    size_t sign = find(s, i + 2, i + 1, "AS USING ,");
    bool to_text = is(s, sign, "USING") || is(s, sign + 1, "TEXT CHAR VARCHAR");
    return is(s, i, TEXT_FUNCTIONS) || (is(s, i, "CAST CONVERT") && to_text);
}

/* The column that the operand from this node on is, or 0. It may be wrapped in what keeps a text a
   text, or be the result of a subquery. A function that returns text counts as a column. */
static size_t column_at(const struct syntax *s, size_t i)
{
    while (is(s, i, "( SELECT DISTINCT BINARY") ||
           (is(s, i, "VALUES LOWER UPPER TRIM COALESCE IFNULL NULLIF ANY") && is(s, i + 1, "("))) {
        i++;
    }
    if (!is_name(s, i) || is(s, i, "NULL TRUE FALSE CASE INTERVAL NOT CURRENT_TIMESTAMP")) {
        return 0;
    }
    if (is(s, i + 1, "(") && returns_text(s, i)) {
        return is(s, next(s, i + 1), ":: " ARITHMETIC) ? 0 : i;
    }
    i = last_part(s, i);
    bool literal = at(s, i + 1)->token.kind == SQL_STRING; /* DATE '2024-05-01' */
    return literal || is(s, i + 1, "( -> ->> " ARITHMETIC) ? 0 : i;
}

/* The same for the operand that ends before this node. */
static size_t column_before(const struct syntax *s, size_t i)
{
    i -= is(s, i - 1, "NOT");
    i -= is(s, i - 2, "COLLATE") ? 2 : 0;
    i = previous(s, i);
    i -= is(s, i, "(") && is_call(s, i);
    while (is(s, i - 1, ".")) {
        i -= 2;
    }
    return is(s, i - 1, "@ " ARITHMETIC) ? 0 : column_at(s, i);
}

/* The operator of the comparison whose right side begins at the node, or 0. */
static size_t operator_before(const struct syntax *s, size_t i)
{
    if (is(s, i - 1, "AND")) {
        size_t level = at(s, i)->parent;
        for (i = previous(s, i - 1); at(s, i)->parent == level && !is(s, i, KEYWORDS);) {
            i = previous(s, i);
        }
        return is(s, i, "BETWEEN") ? i : 0;
    }
    i -= is(s, i - 1, "FROM") && is(s, i - 2, "DISTINCT") ? 2 : 0;
    i -= is(s, i - 1, "NOT") && is(s, i - 2, "IS");
    return is(s, i - 1, EQUALITY " " ORDER) ? i - 1 : 0;
}

struct comparison {
    size_t sign;   /* its operator or function; 0: there is no comparison */
    size_t column; /* on the other side, or 0 */
    int item;      /* in a comparison of rows */
};

/* The span is an item in the bracket: of IN, of GREATEST, or of a row as in (a, b) = (?, ?). */
static struct comparison compare_item(const struct syntax *s, struct span span, size_t bracket)
{
    if (is(s, bracket - 1, "GREATEST LEAST MAX MIN")) {
        return (struct comparison){bracket - 1, 0};
    }
    if (is(s, bracket - 1, "IN")) {
        return (struct comparison){bracket - 1, column_before(s, bracket - 1)};
    }
    size_t outer = at(s, bracket)->parent;
    size_t sign = is(s, outer - 1, "IN") ? outer - 1 : operator_before(s, bracket);
    size_t behind = next(s, bracket);
    bool left = is(s, behind, EQUALITY " " ORDER) && is(s, behind + 1, "(");
    if (is_call(s, bracket) || (!left && !is(s, sign - 1, ")"))) {
        return (struct comparison){0};
    }
    int number = 0;
    for (size_t i = bracket + 1; i < span.first; i = next(s, i)) {
        number += is(s, i, ",");
    }
    size_t other = left ? behind + 1 : previous(s, sign);
    return (struct comparison){left ? behind : sign, column_at(s, nth_item(s, other, number)),
                               number};
}

static struct comparison compare(const struct syntax *s, struct span span)
{
    size_t bracket = list_of(s, span);
    size_t parent = at(s, span.first)->parent;
    if (bracket != 0) {
        return compare_item(s, span, bracket);
    }
    if (is(s, span.first - 1, "WHEN") && is(s, span.last + 1, "THEN")) {
        return (struct comparison){parent,
                                   is(s, parent + 1, "WHEN") ? 0 : column_at(s, parent + 1)};
    }
    if (is(s, span.first - 1, "CASE") && is(s, span.last + 1, "WHEN")) {
        return (struct comparison){parent, column_at(s, span.last + 2)};
    }
    size_t sign = span.last + 1 + is(s, span.last + 1, "NOT");
    if (is(s, sign, EQUALITY " " ORDER)) {
        size_t other = sign + 1 + is(s, sign + 1, "NOT");
        other += is(s, other, "DISTINCT") ? 2 : 0;
        return (struct comparison){sign, column_at(s, other)};
    }
    sign = operator_before(s, span.first);
    return (struct comparison){sign, sign == 0 ? 0 : column_before(s, sign)};
}

/* The role that the neighbours of the span give it, unless that is a comparison. */
static enum usage_role role_of(const struct syntax *s, struct span span)
{
    size_t before = span.first - 1;
    size_t after = span.last + 1;
    bool joined = s->dialect != SQL_MYSQL && (is(s, before, "||") || is(s, after, "||"));
    if (is(s, after, "::") || (is(s, after, "AS") && is(s, before - 1, "CAST"))) {
        return is(s, after + 1, "TEXT CHAR VARCHAR") ? USAGE_TEXT : USAGE_CAST;
    }
    if (joined || is(s, before, "LIKE") || is(s, after, "LIKE") ||
        is(s, list_of(s, span) - 1, "CONCAT CONCAT_WS")) {
        return USAGE_TEXT;
    }
    return is(s, before, ARITHMETIC) || is(s, after, ARITHMETIC) ? USAGE_COMPUTED : USAGE_OTHER;
}

static bool is_in_condition(const struct syntax *s, size_t i)
{
    while (i != 0) {
        size_t level = at(s, i)->parent;
        while (at(s, i)->parent == level &&
               !is(s, i, "WHERE HAVING WHEN ON SELECT SET UPDATE THEN ELSE VALUES RETURNING")) {
            i = previous(s, i);
        }
        if (is(s, i, "WHERE HAVING WHEN ON") && !is(s, i - 1, "DISTINCT")) {
            return true;
        }
        i = level;
    }
    return false;
}

static bool is_outer(const struct syntax *s, size_t i)
{
    while (i != 0 && !is(s, at(s, i)->parent + 1, "SELECT WITH")) {
        i = at(s, i)->parent;
    }
    return i == 0 && is(s, 1, "UPDATE DELETE");
}

static bool is_same_name(const struct syntax *s, size_t i, size_t j)
{
    struct sql_token a = at(s, i)->token;
    struct sql_token b = at(s, j)->token;
    return is_name(s, i) && a.size == b.size && strncasecmp(a.text, b.text, a.size) == 0;
}

/* Whether AS gives the name at the node to anything but `own`. */
static bool is_other_alias(const struct syntax *s, size_t name, size_t own)
{
    for (size_t i = 1; i <= s->count; i++) {
        if (i != own && is(s, i - 1, "AS") && is_same_name(s, i, name)) {
            return true;
        }
    }
    return false;
}

/* The column that an alias is tested for equality with, as in (SELECT ? AS id) r ON r.id = t.id.
   There is none if the alias is also used as a number. */
static struct comparison compare_alias(const struct syntax *s, size_t alias)
{
    struct comparison result = {0};
    for (size_t i = 1; i <= s->count; i++) {
        if (i == alias || !is_same_name(s, i, alias) || is(s, i + 1, ". (")) {
            continue;
        }
        struct span span = {is(s, i - 1, ".") ? i - 2 : i, i};
        struct comparison found = compare(s, span);
        if (role_of(s, span) == USAGE_COMPUTED || is(s, found.sign, ORDERING)) {
            return (struct comparison){0};
        }
        if (is(s, list_of(s, span) - 1, "USING")) {
            result = (struct comparison){list_of(s, span) - 1, i};
        } else if (found.column != 0 && is_in_condition(s, i) &&
                   !is_other_alias(s, found.column, alias)) {
            result = found;
        }
    }
    return result;
}

/* Notes the comparison of the span, if other parameters may be its only partners. */
static void note_comparison(const struct syntax *s, struct span span, struct usage_parameter *use)
{
    struct comparison found = compare(s, span);
    bool by_order = is(s, found.sign, ORDERING);
    bool whole = (at(s, span.first - 1)->token.kind != SQL_SYMBOL ||
                  is(s, span.first - 1, "( , " EQUALITY " " ORDER)) &&
                 (at(s, span.last + 1)->token.kind != SQL_SYMBOL ||
                  is(s, span.last + 1, ") , ; " EQUALITY " " ORDER));
    bool equated = use->bare && is(s, found.sign, EQUALITY) && !is(s, found.sign, "IN");
    if (found.column == 0 && whole && (by_order || equated)) {
        use->comparison = found.sign + (size_t)found.item * s->count;
        use->subject = span.first < found.sign || !is(s, found.sign, EQUALITY " " ORDER);
        use->by_order = by_order;
    }
}

/* The same for an alias. Its partner is a name, which looks like a column. */
static void note_alias_comparison(const struct syntax *s, size_t alias, struct usage_parameter *use)
{
    for (size_t i = 1; i <= s->count; i++) {
        struct span span = {is(s, i - 1, ".") ? i - 2 : i, i};
        bool used = i != alias && is_same_name(s, i, alias) && !is(s, i + 1, ". (");
        size_t sign = used && role_of(s, span) == USAGE_OTHER ? compare(s, span).sign : 0;
        if (is(s, sign, ORDERING) && use->comparison == 0) {
            use->comparison = sign;
            use->subject = i < sign || !is(s, sign, ORDER);
            use->by_order = true;
        }
        bool all_columns = is(s, i, "*") && is(s, i + 1, "FROM ,");
        use->reused = use->reused || all_columns || (used && !is(s, sign, ORDERING));
    }
}

/* Extends the span to all operands and operators around it. False: they are not all arithmetic. */
static bool widen_to_term(const struct syntax *s, struct span *span, size_t item)
{
    static const char ends[] = ", WHEN THEN ELSE SELECT FROM";
    size_t level = at(s, span->first)->parent;
    while (span->first > item && at(s, span->first - 1)->parent == level &&
           !is(s, span->first - 1, ends)) {
        span->first = previous(s, span->first);
    }
    while (span->last + 1 < at(s, item)->item_end && at(s, span->last + 1)->parent == level &&
           !is(s, span->last + 1, ends)) {
        span->last = next(s, span->last + 1) - 1;
    }
    return find(s, span->first, level,
                EQUALITY " " ORDER
                         " AND OR NOT XOR LIKE REGEXP DIV INTERVAL & | ^ << >> || &&") > span->last;
}

static enum usage_flow flow_of(const struct syntax *s, size_t node, size_t item)
{
    enum usage_flow flow = USAGE_ADDED;
    for (struct span span = {node, node}; span.first >= item;) {
        size_t before = span.first - 1;
        while (is(s, before, "+ -")) { /* A factor may have a sign. */
            before--;
        }
        bool scaled = is(s, before, "* / % MOD") || is(s, span.last + 1, "* / % MOD");
        flow = scaled ? USAGE_SCALED : flow;
        if (!widen_to_term(s, &span, item)) {
            break;
        }
        if (span.first == item && span.last + 1 == at(s, item)->item_end) {
            return flow;
        }
        size_t bracket = list_of(s, span);
        if (is(s, bracket - 1, "GREATEST LEAST ABS")) {
            span = (struct span){bracket - 1, at(s, bracket)->partner};
        } else if (!widen(s, &span)) {
            break;
        }
    }
    return USAGE_HIDDEN;
}

static struct usage_parameter classify(const struct syntax *s, const char *text, size_t node)
{
    struct usage_parameter use = {
        .position = -1, .condition = is_in_condition(s, node), .outer = is_outer(s, node)};
    size_t item = node;
    while (item != 0 && at(s, item)->item_end <= node) {
        item--;
    }
    if (item != 0) {
        struct sql_token last = at(s, at(s, item)->item_end - 1)->token;
        use.item_begin = (size_t)(at(s, item)->token.text - text);
        use.item_end = (size_t)(last.text + last.size - text);
        use.flow = flow_of(s, node, item);
        use.item_position = at(s, item)->position;
        size_t name = at(s, item)->column;
        use.item_column = name == 0 ? NULL : unquote(at(s, name)->token);
    }
    struct span span = {node, node};
    while (at(s, span.first)->item_end != span.last + 1 && widen(s, &span)) {
    }
    use.bare = span.first == node;
    size_t column = 0;
    if (at(s, span.first)->item_end == span.last + 1) {
        use.role = USAGE_STORED;
        use.position = at(s, span.first)->position;
        column = at(s, span.first)->column;
    } else if ((use.role = role_of(s, span)) == USAGE_OTHER) {
        bool named = is(s, span.last + 1, "AS") && is(s, span.first - 1, "SELECT DISTINCT ,");
        struct comparison found = named ? compare_alias(s, span.last + 2) : compare(s, span);
        use.derived = named || (is(s, node - 1, "SELECT") && !use.bare);
        use.role = found.sign != 0 ? USAGE_COMPARED : USAGE_OTHER;
        use.ordered = is(s, found.sign, ORDERING);
        use.condition = use.condition || is(s, found.sign, EQUALITY " " ORDER);
        bool function = found.column != 0 && is(s, found.column + 1, "(");
        use.role = function && !use.ordered ? USAGE_TEXT : use.role;
        column = function ? 0 : found.column;
        if (named) {
            note_alias_comparison(s, span.last + 2, &use);
        } else {
            note_comparison(s, span, &use);
        }
    }
    use.column = column == 0 ? NULL : unquote(at(s, column)->token);
    return use;
}

/* MariaDB runs UPDATE and DELETE again for each record of an array, but INSERT only once. */
static bool is_plain(const struct syntax *s, const struct usage_parameter *use, size_t node)
{
    bool repeated = is(s, 1, "UPDATE DELETE") && at(s, node)->parent == 0;
    return use->bare && (use->role == USAGE_STORED || (repeated && (use->role == USAGE_COMPARED ||
                                                                    use->role == USAGE_COMPUTED)));
}

bool usage_read(struct usage *usage, const struct query *query, enum sql_dialect dialect)
{
    struct syntax s = {.dialect = dialect};
    *usage = (struct usage){.parameters = calloc(query->count + 1, sizeof *usage->parameters)};
    if (usage->parameters == NULL || !read_nodes(&s, query->text)) {
        return false;
    }
    mark_statements(usage, &s);
    usage->plain = true;
    for (size_t i = 1; i <= s.count; i++) {
        size_t end = (size_t)(s.nodes[i].token.text - query->text) + s.nodes[i].token.size;
        while (usage->count < query->count && query->parameters[usage->count].offset < end) {
            struct usage_parameter *use = &usage->parameters[usage->count++];
            *use = classify(&s, query->text, i);
            usage->plain = usage->plain && is_plain(&s, use, i);
        }
        usage->nested = usage->nested || is(&s, i, "SELECT");
        usage->plain = usage->plain && !is(&s, i, "SELECT @ LAST_INSERT_ID ROW_COUNT");
    }
    free(s.nodes);
    return true;
}

void usage_finish(struct usage *usage)
{
    for (size_t i = 0; i < usage->count; i++) {
        free(usage->parameters[i].column);
        free(usage->parameters[i].item_column);
    }
    free(usage->parameters);
    free(usage->table);
    free(usage->table_name);
    free(usage->schema_name);
    *usage = (struct usage){0};
}
