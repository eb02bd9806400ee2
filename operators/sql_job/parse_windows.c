/* SPDX-License-Identifier: Apache-2.0 */
#include "parse_windows.h"

#include "record/time/periods.h"
#include "windows.h"

#include <string.h>
#include <strings.h>

enum { HOP_LIMIT = 1000, CUMULATE_LIMIT = 10080, MONTH_LIMIT = 120000 };
enum argument { TIME, STEP, SIZE, OFFSET, ZONE, ARGUMENT_COUNT };

/* The names of the arguments are those of Flink. */
static const struct form {
    const char *name, *usage;
    const char *arguments[ARGUMENT_COUNT]; /* An argument that it lacks is NULL. */
} forms[] = {
    [WINDOW_TUMBLE] = {"TUMBLE",
                       "the size and an optional offset",
                       {"timecol", NULL, "size", "offset", "time_zone"}},
    [WINDOW_HOP] = {"HOP",
                    "the step, the size and an optional offset",
                    {"timecol", "slide", "size", "offset", "time_zone"}},
    [WINDOW_SESSION] = {"SESSION", "and then the gap", {"timecol", NULL, "gap"}},
    [WINDOW_CUMULATE] = {"CUMULATE",
                         "the step, the size and an optional offset",
                         {"timecol", "step", "size", "offset", "time_zone"}},
};

/* ---- Arguments ---- */

static bool is_at_named_argument(const struct parser *parser)
{
    return parser->token.kind == TOKEN_NAME && token_is(parser_peek(parser, 1), "=>");
}

static void skip_argument_name(struct parser *parser)
{
    (void)parser_advance(parser);
    parser_expect(parser, "=>");
}

_Noreturn static void refuse_arguments(struct parser *parser, const struct form *form,
                                       const char *what)
{
    refuse(parser->tree, parser->token.at, "%s %s; write the time column, %s%s", form->name, what,
           form->usage,
           form->arguments[ZONE] == NULL ? ""
                                         : ", and for local days time_zone => 'Europe/Berlin'");
}

static void parse_argument(struct parser *parser, const struct form *form, struct node **arguments)
{
    bool is_named = is_at_named_argument(parser);
    for (int i = 0; i < ARGUMENT_COUNT; i++) {
        if (form->arguments[i] != NULL && arguments[i] == NULL &&
            (is_named ? step_is(token_first_step(parser->token), form->arguments[i]) : i != ZONE)) {
            if (is_named) {
                skip_argument_name(parser);
            }
            arguments[i] = parse_expression(parser, LEVEL_OR);
            return;
        }
    }
    refuse_arguments(parser, form, "does not take this argument");
}

/* Only a caller that takes months passes `months`. */
static int64_t read_length(struct tree *tree, const struct node *node, int *months)
{
    int64_t ms = 0;
    bool is_interval = months == NULL ? job_read_interval(tree, node, &ms)
                                      : job_read_period(tree, node, months, &ms);
    if (months != NULL && *months != 0) {
        if (ms != 0 || *months < 0 || *months > MONTH_LIMIT) {
            refuse(tree, node->text.data,
                   "a window takes 1 to %d whole months, or a fixed length; write one as INTERVAL "
                   "'1' MONTH",
                   MONTH_LIMIT);
        }
    } else if (!is_interval || ms <= 0) {
        refuse(tree, node->text.data,
               "a window needs a constant length above 0; write one as INTERVAL '5' MINUTE");
    }
    return ms;
}

static void read_offset(struct tree *tree, const struct node *node, struct window_call *window)
{
    bool is_negated = node_calls(node, "-") && node->count == 1;
    int64_t ms = 0, period_ms = windows_period_ms(window);
    if (!job_read_interval(tree, is_negated ? node->children[0] : node, &ms)) {
        refuse(tree, node->text.data,
               "the offset of a window must be a constant interval; write one as INTERVAL '15' "
               "MINUTE, and a zone as time_zone => 'Europe/Berlin'");
    }
    ms = is_negated ? -ms : ms;
    if (window->months > 0 && ms < 0) {
        refuse(tree, node->text.data,
               "the offset of months cannot be negative; for local months write SET time_zone = "
               "'Europe/Berlin' or SET time_zone = '+01:00'");
    }
    window->offset_ms = period_ms == 0 ? ms : (ms % period_ms + period_ms) % period_ms;
}

static void read_zone(struct tree *tree, const struct node *node, struct window_call *window)
{
    if (node->type != NODE_LITERAL || node->token.kind != TOKEN_STRING) {
        refuse(tree, node->text.data,
               "time_zone must be a constant text; write one as 'Europe/Berlin'");
    }
    window->zone = tree_name(tree, token_first_step(node->token));
    leat_zone *zone = NULL;
    const char *error = leat_zone_open(window->zone, &zone);
    leat_zone_close(zone);
    if (error != NULL) {
        refuse(tree, node->text.data, "time_zone is '%.100s': %s", window->zone, error);
    }
}

static bool counts_weeks(const struct node *interval)
{
    const char *text = interval->text.data;
    for (size_t i = 0; i + strlen("week") <= interval->text.size; i++) {
        if (strncasecmp(text + i, "week", strlen("week")) == 0) {
            return true;
        }
    }
    return false;
}

/* Weeks count from Monday, 3 January 2000, as in time_bucket. 1970 began on a Thursday. */
static void begin_on_monday(const struct node *period, struct window_call *window)
{
    int64_t period_ms = windows_period_ms(window);
    window->counts_weeks = window->kind != WINDOW_SESSION && period_ms > 0 && counts_weeks(period);
    if (window->counts_weeks) {
        window->offset_ms =
            (window->offset_ms + calendar_day(2000, 1, 3) * PERIODS_DAY_MS) % period_ms;
    }
}

/* Reads the closing bracket, and makes the window of the arguments before it. */
static void finish_call(struct parser *parser, struct node **arguments, struct window_call *window)
{
    struct tree *tree = parser->tree;
    const struct form *form = &forms[window->kind];
    struct node *time = arguments[TIME];
    if (time == NULL || arguments[SIZE] == NULL ||
        (form->arguments[STEP] != NULL && arguments[STEP] == NULL)) {
        refuse_arguments(parser, form, "lacks an argument");
    }
    parser_expect(parser, ")");
    window->time = node_calls(time, "descriptor") && time->count == 1 ? time->children[0] : time;
    window->size_ms =
        read_length(tree, arguments[SIZE], window->kind == WINDOW_TUMBLE ? &window->months : NULL);
    window->step_ms =
        arguments[STEP] == NULL ? window->size_ms : read_length(tree, arguments[STEP], NULL);
    int limit = window->kind == WINDOW_CUMULATE ? CUMULATE_LIMIT : HOP_LIMIT;
    if (window->step_ms > 0 &&
        (window->size_ms % window->step_ms != 0 || window->size_ms / window->step_ms > limit)) {
        refuse(tree, window->at,
               "the size of a window must be a multiple of its step, and at most %d steps; %s "
               "takes the step first",
               limit, form->name);
    }
    if (arguments[OFFSET] != NULL) {
        read_offset(tree, arguments[OFFSET], window);
    }
    begin_on_monday(window->kind == WINDOW_HOP && arguments[STEP] != NULL ? arguments[STEP]
                                                                          : arguments[SIZE],
                    window);
    if (arguments[ZONE] != NULL) {
        read_zone(tree, arguments[ZONE], window);
    }
}

static void parse_arguments(struct parser *parser, struct window_call *window)
{
    struct node *arguments[ARGUMENT_COUNT] = {0};
    do {
        parse_argument(parser, &forms[window->kind], arguments);
    } while (parser_take(parser, ","));
    finish_call(parser, arguments, window);
}

/* The name may go on, as TUMBLE_START does. */
static void parse_name(struct parser *parser, struct window_call *window)
{
    const char *name = token_first_step(parser->token).at;
    window->at = parser_advance(parser).at;
    for (enum window_kind kind = WINDOW_TUMBLE; kind <= WINDOW_CUMULATE; kind++) {
        if (strncasecmp(name, forms[kind].name, strlen(forms[kind].name)) == 0) {
            window->kind = kind;
        }
    }
    parser_expect(parser, "(");
}

bool parse_windows_is_at_call(const struct parser *parser)
{
    return token_is(parser->token, "tumble hop session cumulate") &&
           token_is(parser_peek(parser, 1), "(");
}

/* ---- In FROM ---- */

void parse_windows_begin(struct parser *parser, struct window_call *window)
{
    parse_name(parser, window);
    if (is_at_named_argument(parser) && step_is(token_first_step(parser->token), "data")) {
        skip_argument_name(parser);
    }
    (void)parser_take(parser, "table");
}

/* Unless they have names, the last two items of the list are the time column and the gap. */
static void parse_session_partition(struct parser *parser, struct window_call *window)
{
    struct nodes *list = &window->partition;
    parser_expect(parser, "BY");
    do {
        struct node *item = parse_expression(parser, LEVEL_OR);
        *list_add(parser->tree, *list) = item;
    } while (parser_take(parser, ",") && !is_at_named_argument(parser));
    if (is_at_named_argument(parser)) {
        parse_arguments(parser, window);
    } else if (list->count < 3) {
        parser_refuse(parser, "expected the time column and the gap");
    } else {
        list->count -= 2;
        struct node *arguments[ARGUMENT_COUNT] = {
            [TIME] = list->items[list->count], [SIZE] = list->items[list->count + 1]};
        finish_call(parser, arguments, window);
    }
    const struct node *first = list->items[0];
    if (list->count == 1 && first->type == NODE_ROW) {
        *list = (struct nodes){first->children, first->count};
    }
}

void parse_windows_end(struct parser *parser, struct window_call *window)
{
    if (window->kind == WINDOW_SESSION && parser_take(parser, "partition")) {
        parse_session_partition(parser, window);
    } else {
        parser_expect(parser, ",");
        parse_arguments(parser, window);
    }
}

/* ---- In GROUP BY ---- */

struct node *parse_windows_group(struct parser *parser, struct select *select)
{
    if (token_is(parser->token, "cumulate")) {
        refuse(parser->tree, parser->token.at,
               "CUMULATE is not supported in GROUP BY; write FROM CUMULATE(t, c, step, size) GROUP "
               "BY window_start, window_end");
    }
    if (select->group_window.kind != WINDOW_NONE) {
        refuse(parser->tree, parser->token.at, "GROUP BY takes one window; write a view for each");
    }
    struct node *group = parser_begin(parser, NODE_NAME);
    group->token = parser->token;
    group->operation = BOUND_END;
    parse_name(parser, &select->group_window);
    parse_arguments(parser, &select->group_window);
    return parser_end(parser, group);
}

/* The present time of a result is its timestamp, so PROCTIME is the same as ROWTIME. */
static enum bound bound_of_call(const struct node *node)
{
    return node_calls(node, "tumble_start hop_start session_start") ? BOUND_START
           : node_calls(node, "tumble_end hop_end session_end")     ? BOUND_END
           : node_calls(node, "tumble_rowtime hop_rowtime session_rowtime tumble_proctime "
                              "hop_proctime session_proctime")
               ? BOUND_TIME
               : BOUND_NONE;
}

bool parse_windows_is_bound(const struct node *node)
{
    return bound_of_call(node) != BOUND_NONE;
}

/* One of the two may have its table before it. */
static bool is_same_name(struct tree *tree, const struct node *one, const struct node *other)
{
    return tokens_are_equal(one->text, other->text) ||
           (one->type == NODE_NAME && other->type == NODE_NAME &&
            strcasecmp(tree_name(tree, token_last_step(one->token)),
                       tree_name(tree, token_last_step(other->token))) == 0);
}

static void name_bounds(struct tree *tree, const struct window_call *window, struct node *node)
{
    if (node == NULL || node->type == NODE_QUERY) {
        return;
    }
    if (!parse_windows_is_bound(node) || node->is_window) {
        for (int i = 0; i < node->count; i++) {
            name_bounds(tree, window, node->children[i]);
        }
        return;
    }
    struct parser parser = {tree, node->token, .subscripts = true};
    struct window_call own = {.zone = window->zone};
    parse_name(&parser, &own);
    parse_arguments(&parser, &own);
    if (own.kind != window->kind || !windows_are_equal(&own, window) ||
        !is_same_name(tree, own.time, window->time)) {
        refuse(tree, own.at,
               "%.*s does not match the window in GROUP BY; write the same kind of window with the "
               "same arguments in both",
               node->token.size, own.at);
    }
    node->operation = (int)bound_of_call(node);
    node->type = NODE_NAME;
    node->count = 0;
}

void parse_windows_name_bounds(struct tree *tree, const struct select *select)
{
    if (select->group_window.kind == WINDOW_NONE) {
        return;
    }
    for (int i = 0; i < select->items.count; i++) {
        name_bounds(tree, &select->group_window, select->items.items[i].expression);
    }
    name_bounds(tree, &select->group_window, select->having);
}
