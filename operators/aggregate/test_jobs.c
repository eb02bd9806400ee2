/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Expressions, the functions beyond list, `having`, `window_key` and tables, as a topology file has
 * them. Every case ends with leat_driver_prove. In the texts here ' stands for " and ` for '.
 */
#include "record/extensions/partials.h"
#include "test_expect.h"

#include <stdlib.h>
#include <unistd.h>

enum { TEXT_SIZE = 2048 };

struct text {
    char is[TEXT_SIZE];
};

static struct text quoted(const char *from)
{
    struct text text = {""};
    cr_assert_lt(strlen(from), TEXT_SIZE);
    for (size_t i = 0; from[i] != 0; i++) {
        text.is[i] = from[i];
        if (from[i] == '\'' || from[i] == '`') {
            text.is[i] = from[i] == '`' ? '\'' : '"';
        }
    }
    return text;
}

/* Operators between the topics `in` and `out`. The last one is called `test`. */
static leat_driver *load_operators(const char *operators)
{
    const char *directory = getenv("TMPDIR");
    char path[TEXT_SIZE], topology[TEXT_SIZE];
    (void)snprintf(path, sizeof path, "%s/leat-jobs.XXXXXX", directory ? directory : "/tmp");
    (void)snprintf(topology, sizeof topology,
                   "{'application':'jobs','sources':{'in':{'topic':'in'}},"
                   "'operators':{%s},'sinks':{'out':{'topic':'out','from':'test'}}}",
                   operators);
    struct text text = quoted(topology);
    int file = mkstemp(path);
    cr_assert_geq(file, 0);
    cr_assert_eq(write(file, text.is, strlen(text.is)), (ssize_t)strlen(text.is));
    cr_assert_eq(close(file), 0);
    leat_driver *driver = leat_driver_load(path);
    cr_assert_eq(unlink(path), 0);
    return driver;
}

/* The node `test` alone. `keys` go beside `use`, with a comma. */
static leat_driver *load(const char *keys, const char *params)
{
    char node[TEXT_SIZE / 2];
    (void)snprintf(node, sizeof node, "'test':{'use':'aggregate','from':'in',%s'params':{%s}}",
                   keys, params);
    return load_operators(node);
}

static leat_driver *open_node(const char *keys, const char *params)
{
    leat_driver *driver = load(keys, params);
    cr_assert_str_empty(leat_driver_error(driver));
    return driver;
}

static void finish(leat_driver *driver)
{
    expect_proved(driver, 1);
    leat_driver_destroy(driver);
}

static leat_status send_at(leat_driver *driver, const char *key, const char *value, int64_t time)
{
    struct text text = quoted(value == NULL ? "" : value);
    return leat_driver_send_text(driver, "in", quoted(key).is, value == NULL ? NULL : text.is,
                                 time);
}

/* `results` has all that comes out, each as "KEY VALUE;" or, for a tombstone, "KEY;". */
static void step(leat_driver *driver, const char *key, const char *value, int64_t time,
                 const char *results)
{
    cr_assert_eq(send_at(driver, key, value, time), LEAT_OK, "%s", leat_driver_error(driver));
    char found[TEXT_SIZE] = "";
    for (leat_record record; leat_driver_read(driver, "out", &record);) {
        size_t size = strlen(found);
        bool null = record.value.data == NULL;
        (void)snprintf(found + size, sizeof found - size, "%.*s%s%.*s;", (int)record.key.size,
                       (const char *)record.key.data, null ? "" : " ", (int)record.value.size,
                       null ? "" : (const char *)record.value.data);
    }
    struct text wanted = quoted(results);
    cr_assert(strcmp(found, wanted.is) == 0, "%s gave %s, not %s", value, found, wanted.is);
}

static void expect_error(const leat_driver *driver, const char *part)
{
    cr_assert_not_null(strstr(leat_driver_error(driver), quoted(part).is), "\"%s\" lacks \"%s\"",
                       leat_driver_error(driver), part);
}

static void bad(leat_driver *driver, const char *key, const char *value, const char *part)
{
    cr_assert_eq(send_at(driver, key, value, 1), LEAT_ERR_RECORD, "%s", value);
    expect_error(driver, part);
}

/* ---- Arguments ---- */

Test(arguments, are_expressions_unless_they_are_one_name_or_no_sql)
{
    static const char *const cases[][2] = {
        {"sum(price * qty)", "{'price':2.5,'qty':2}"},
        {"sum(a - b)", "{'a':7,'b':2}"},
        {"sum(a-b)", "{'a':9,'b':2,'a-b':5}"},
        {"sum(km/h)", "{'km':10,'h':2}"},
        {"sum(km/h)", "{'km':8,'h':2,'km/h':5}"},
        {"sum(it`s (a)", "{'it`s (a':5}"},
        {"sum(value)", "{'value':5}"},
        {"sum(timestamp)", "{'timestamp':5}"},
        {"sum(record.timestamp)", "{'timestamp':1,'record':{'timestamp':1}}"},
        {"sum(key.id)", "{'key':{'id':1}}"},
        {"sum(key.id + 1)", "{'key.id + 1':5}"},
        {"sum(value->>`a`)", "{'a':5}"},
        {"sum(length(value))", "plain"},
        {"sum(CAST(round(a) AS INTEGER))", "{'a':4.6}"},
        {"sum(length(`) AS `))", "{}"},
        {"first(coalesce(a, b))", "{'b':5}"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char params[128];
        (void)snprintf(params, sizeof params, "'columns':['%s AS x']", cases[i][0]);
        leat_driver *driver = open_node("", params);
        step(driver, "{'id':5}", cases[i][1], 5, "{'id':5} {'x':5};");
        leat_driver_destroy(driver);
    }
}

/* In a release each of these texts named a member, and a record without it did not count. */
Test(arguments, that_cannot_be_computed_fail_their_record)
{
    static const char *const cases[][3] = {
        {"key.id", "plain", "the key is not JSON"},     {"key[0]", "plain", "the key is not JSON"},
        {"key.id", "{'id':'x'}", "sum needs a number"}, {"record.topic", "a", "sum needs a number"},
        {"src::double * 2", "a", "is not a number"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[128], result[128];
        (void)snprintf(text, sizeof text, "'columns':['sum(%s) AS x','count() AS n']", cases[i][0]);
        leat_driver *driver = open_node("", text);
        (void)snprintf(text, sizeof text, "{'%s':5}", cases[i][0]);
        (void)snprintf(result, sizeof result, "%s {'x':5,'n':1};", cases[i][1]);
        step(driver, cases[i][1], text, 1, result);
        leat_driver_destroy(driver);
        (void)snprintf(text, sizeof text, "'columns':['sum(%s) AS x']", cases[i][0]);
        driver = open_node("", text);
        bad(driver, cases[i][1], "{'src':'A'}", cases[i][2]);
        leat_driver_destroy(driver);
    }
}

Test(arguments, fail_when_they_are_a_member_of_one_record_and_computed_for_another)
{
    leat_driver *driver = open_node("", "'columns':['sum(18 - 24) AS x']");
    step(driver, "a", "{'18 - 24':7}", 1, "a {'x':7};");
    bad(driver, "a", "{}", "double quotes");
    leat_driver_destroy(driver);
}

Test(arguments, warn_only_of_the_fields_that_they_read)
{
    leat_driver *driver =
        open_node("", "'columns':['sum(km/h) AS a','sum(pric * 2) AS b','sum(qyt) AS c']");
    step(driver, "a", "{'km/h':5,'price':1,'qty':1}", 1, "a {'a':5,'b':null,'c':null};");
    leat_driver_end(driver);
    expect_warning(driver, "field:km", NULL);
    expect_warning(driver, "field:km/h", NULL);
    expect_warning(driver, "field:pric", "the most similar name is price");
    expect_warning(driver, "field:qyt", "qyt");
    leat_driver_destroy(driver);
}

Test(arguments, count_only_where_the_filter_holds)
{
    leat_driver *driver = open_node(
        "",
        "'columns':['zone','shop.name','shop.id AS shop','count(*) FILTER (WHERE s = `)`) AS n',"
        "'sum(v)filter(where(s IS NULL))AS t','list(json_array(v, s)) AS l']");
#define SHOP "a {'zone':'n','name':'x','shop':1.0,"
    step(driver, "a", "{'zone':'n','shop':{'name':'x','id':1.0},'s':')','v':'n/a'}", 1,
         SHOP "'n':1,'t':null,'l':[['n/a',')']]};");
    bad(driver, "a", "{'zone':'s','v':2}", "differs within a group");
    step(driver, "a", "{'v':2}", 2, SHOP "'n':1,'t':2,'l':[['n/a',')'],[2,null]]};");
    bad(driver, "a", "{'v':'n/a'}", "sum needs a number");
    bad(driver, "a", "[1]", "not a JSON object");
    bad(driver, "a", "{'v':", "JSON");
    finish(driver);
}

Test(groups, of_a_list_do_not_merge_ids_that_have_lost_digits)
{
    leat_driver *driver = open_node("'by':['value->>`a`','b'],", "");
    step(driver, "", "{'a':1.5,'b':12345678901234567890123}", 1,
         "[1.5,12345678901234567890123] 1;");
    bad(driver, "", "{'a':12345678901234567890123}", "would keep only 15 digits");
    finish(driver);
}

Test(columns, with_a_mistake_are_refused)
{
#define HOPPING ",'window':'hopping','size':'2s','advance':'1s'"
#define SESSION ",'window':'session','gap':'1s'"
#define SLIDING ",'window':'sliding','size':'10ms'"
    static const char *const cases[][3] = {
        {"", "'columns':['sum((a *)) AS x']", "columns: 'sum((a *)) AS x': "},
        {"", "'columns':['stddev(*) AS x']", "syntax error"},
        {"", "'columns':['sum(rond(a)) AS x']", "the most similar name is round"},
        {"", "'columns':['sum(a * count(b)) AS x']", "aggregate"},
        {"", "'columns':['sum(a) FILTER (WHERE b =) AS x']", "in its FILTER"},
        {"", "'columns':['sum(a) FILTER (b) AS x']", "is not a column"},
        {"", "'columns':['a * b AS x']", "is not a column"},
        {"", "'columns':['max(a) - min(a)']", "has no name"},
        {"", "'columns':['max(a) - b AS x']", "write first(b)"},
        {"", "'columns':['rond(max(a)) AS x']", "the most similar name is round"},
        {"", "'columns':['max(a) - 1 AS x','count(*) AS x']", "two are called 'x'"},
        {"", "'columns':['1 + row_number(a, 2) AS x']", "computes with ranks"},
        {"", "'columns':['2 * median(a) AS x']", "would read all its values"},
        {"", "'columns':['sum(a ORDER BY b) AS x']", "only list, set"},
        {"", "'columns':['list(DISTINCT a ORDER BY b) AS x']", "these values themselves"},
        {"", "'columns':['list(a ORDER BY a, b, c, d, e) AS x']", "more than 4 terms"},
        {"", "'columns':['string_agg(a, b) AS x']", "in single quotes"},
        {"", "'columns':['max_by(a) AS x']", "(y, x)"},
        {"", "'columns':['HISTOGRAM(a) AS x']", "write count(*)"},
        {"", "'columns':['sum(a) AS x, count(*) AS n']", "is not a column"},
        {"", "'columns':['sum((a = \\'paid\\')) AS x']", "a text is written"},
        {"'by':'a, b',", "", "are a list"},
        {"", "'columns':['items[0]']", "add AS"},
        {"", "'columns':['count(*)']", "as in \"count(*) AS n\""},
        {"", "'columns':['sum(a) total']", "as in \"sum(a) AS total\""},
        {"", "'columns':['a.id','b.id']", "two are called 'id'"},
        {"", "'columns':['stddev(DISTINCT(a)) AS x']", "has DISTINCT"},
        {"", "'columns':['count(DISTINCT a, b) AS x']", "more than one argument"},
        {"", "'columns':['top(a) AS x']", "top(x, n)"},
        {"", "'columns':['top(a, 0) AS x']", "top(x, n)"},
        {"", "'columns':['top(a, 1.5) AS x']", "top(x, n)"},
        {"", "'columns':['top(a, 1, b, c) AS x']", "top(x, n)"},
        {"", "'columns':['top(a, 1001) AS x']", "list_limit"},
        {"", "'columns':['earliest(a) AS x']" HOPPING, "use first or last"},
        {"", "'columns':['latest(a) AS x']" SESSION, "use first or last"},
        {"", "'columns':['count(DISTINCT a) AS x'],'emit':'update'" HOPPING, "use emit 'close'"},
        {"", "'window_key':true", "without a window"},
        {"'having':'count >',", "", "having"},
        {"'having':'count > 1',", "'emit':'update','window_key':false" SESSION,
         "needs 'window_key'"},
        {"'table':true,", "'emit':'close'" SESSION, "a window does not work"},
        {"'table':true,", "'columns':['first(a) AS x']", "cannot be taken out"},
        {"'table':true,", "'columns':['top(a, 2) AS x']", "cannot be taken out"},
        {"'table':true,'by':'a',", "'columns':['b']", "a field of"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        leat_driver *driver = load(cases[i][0], cases[i][1]);
        expect_error(driver, cases[i][2]);
        leat_driver_destroy(driver);
    }
}

Test(parameters, of_percentiles_ranks_fill_months_and_sliding_windows_have_their_mistakes)
{
    static const char *const cases[][3] = {
        {"'table':true,", "'columns':['median(a) AS x']", "cannot be taken out"},
        {"'table':true,", "'columns':['row_number(a, 1, b) AS x']", "cannot be taken out"},
        {"", "'columns':['median(a) AS x']", "needs a"},
        {"", "'columns':['median(a) AS x'],'emit':'update','window_key':false" SESSION,
         "emit 'close'"},
        {"", "'columns':['median(a) AS x']" SLIDING, "window 'sliding'"},
        {"", "'columns':['median(a, 0.5) AS x']" SESSION, "more than one argument"},
        {"", "'columns':['percentile(a) AS x']" SESSION, "from 0 to 1"},
        {"", "'columns':['percentile(a, 95) AS x']" SESSION, "from 0 to 1"},
        {"", "'columns':['percentile(a, 1.01) AS x']" SESSION, "from 0 to 1"},
        {"", "'columns':['percentile(a, -0.1) AS x']" SESSION, "from 0 to 1"},
        {"", "'columns':['rank(a, 0, b) AS x']" SESSION, "(x, n, y)"},
        {"", "'columns':['rank(a, 1001, b) AS x']" SESSION, "list_limit"},
        {"", "'columns':['rank(a, 1, b) AS rank']" SESSION, "choose another name"},
        {"", "'columns':['rank(a, 1, b) AS x','row_number(a, 1, b) AS y']" SESSION, "second"},
        {"", "'columns':['rank(a, 1, b) AS x'],'emit':'update'" SESSION, "emit 'update'"},
        {"", "'columns':['rank(a, 1, b) AS x'],'window_key':true" SESSION, "window_key"},
        {"", "'columns':['rank(a, 1, b) AS x']" SLIDING, "window 'sliding'"},
        {"", "'columns':['rank(a, 1, b) AS x']", "use row_number"},
        {"", "'columns':['row_number(a, 1, b) AS x','c']", "no other columns"},
        {"'having':'x > 1',", "'columns':['row_number(a, 1, b) AS x']", "does not work with row_"},
        {"", "'fill':'1h'", "needs window 'tumbling' or 'hopping'"},
        {"", "'fill':'1h'" SESSION, "needs window 'tumbling' or 'hopping'"},
        {"", "'fill':'1h'" SLIDING, "needs window 'tumbling' or 'hopping'"},
        {"", "'fill':'1s','emit':'update'" HOPPING, "emit 'close'"},
        {"", "'window':'tumbling','size':'2s','fill':'3s'", "multiple of"},
        {"", "'window':'hopping','size':'1m','advance':'1s','fill':'10001s'", "at most 10000"},
        {"", "'window':'tumbling','size':'1mo','fill':'31d'", "months or years"},
        {"", "'window':'hopping','size':'1y','advance':'1d'", "needs window 'tumbling'"},
        {"", "'window':'hopping','size':'3mo','advance':'1mo'", "needs window 'tumbling'"},
        {"", "'window':'tumbling','size':'1d','fill':true", "a duration like '10s', found"},
        {"", "'window':'sliding','size':'1mo'", "needs window 'tumbling'"},
        {"", "'window':'tumbling','size':'999999999mo'", "size"},
        {"", "'window':'sliding'", "needs"},
        {"", "'emit':'close'" SLIDING, "one result for each record"},
        {"", "'window_key':true" SLIDING, "window_key"},
        {"", "'window':'sliding','size':'1d','time_zone':'Asia/Tokyo'", "time_zone"},
        {"'table':true,", "'places':2" SLIDING, "a window does not work"},
        {"", "'columns':['last(a) AS x']" SLIDING, "window 'sliding'"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        leat_driver *driver = load(cases[i][0], cases[i][1]);
        expect_error(driver, cases[i][2]);
        leat_driver_destroy(driver);
    }
}

/* ---- Functions ---- */

Test(functions, take_numbers_by_value_and_strings_unescaped_as_distinct)
{
    /* The values of a row are equal, and differ from those of all other rows. */
    static const char *const rows[][3] = {
        {"7", "7.0", "0.70E+1"},
        {"'7'", "'\\u0037'", "'7'"},
        {"-7", "-700e-2", "-0.007e3"},
        {"70", "7e1", "7e00000000000000000000001"},
        {"0.07", "7e-2", "70e-3"},
        {"0", "-0.0", "0e99"},
        {"9007199254740993", "9007199254740993.0", "90071992547409930e-1"},
        {"9007199254740992", "9.007199254740992e15", "9007199254740992"},
        {"1e1000000000000000000", "10e999999999999999999", "0.1e1000000000000000001"},
        {"1e-999999999999999999", "10e-1000000000000000000", "0.1e-999999999999999998"},
        {"'a,\\'b'", "'a,\\u0022b'", "'\\u0061,\\'b'"},
        {"[1,2]", "[1,2]", "[1,2]"},
        {"[1, 2]", "[1, 2]", "[1, 2]"},
        {"true", "true", "true"},
    };
    leat_driver *driver = open_node("", "'columns':['count(DISTINCT v) AS n','set(v) AS s']");
    step(driver, "a", "{'v':null}", 1, "a {'n':0,'s':null};");
    char set[TEXT_SIZE / 2] = "", value[64], result[TEXT_SIZE];
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        size_t size = strlen(set);
        (void)snprintf(set + size, sizeof set - size, "%s%s", i == 0 ? "" : ",", rows[i][0]);
        (void)snprintf(result, sizeof result, "a {'n':%zu,'s':[%s]};", i + 1, set);
        for (size_t j = 0; j < 3; j++) {
            (void)snprintf(value, sizeof value, "{'v':%s}", rows[i][j]);
            step(driver, "a", value, 1, result);
        }
    }
    step(driver, "b", "{'v':7}", 1, "b {'n':1,'s':[7]};");
    finish(driver);
}

Test(functions, cut_a_set_at_the_limit_and_refuse_a_distinct_value_that_is_too_long)
{
    leat_driver *driver =
        open_node("", "'columns':['set(v) AS s','count(DISTINCT printf(`%.*c`, w, `x`)) AS n'],"
                      "'list_limit':1");
    step(driver, "a", "{'v':1,'w':60000}", 1, "a {'s':[1],'n':1};");
    step(driver, "a", "{'v':1,'w':60001}", 1, "a {'s':[1],'n':2};");
    expect_warning(driver, "list_limit", NULL);
    step(driver, "a", "{'v':2,'w':60000}", 1, "a {'s':[1],'n':2};");
    cr_assert_eq(leat_driver_counted(driver, "test", "truncated"), 1);
    bad(driver, "a", "{'w':70000}", "Count a shorter field");
    finish(driver);
}

Test(functions, compare_texts_by_their_bytes)
{
    leat_driver *driver = open_node("", "'columns':['min_text(v) AS a','max_text(v) AS z']");
    step(driver, "a", "{'v':'a b'}", 1, "a {'a':'a b','z':'a b'};");
    step(driver, "a", "{'v':'a'}", 1, "a {'a':'a','z':'a b'};");
    step(driver, "a", "{'v':'\\u00e4'}", 1, "a {'a':'a','z':'\\u00e4'};");
    step(driver, "a", "{'v':''}", 1, "a {'a':'','z':'\\u00e4'};");
    bad(driver, "a", "{'v':7}", "min_text needs a string");
    finish(driver);
}

Test(functions, rank_equal_numbers_as_first_does_and_know_the_order_of_arrival)
{
    leat_driver *driver = open_node("", "'columns':['top(v, 3) AS t','top(v, 3, w) AS w',"
                                        "'earliest(w) AS e','latest(w) AS l']");
    step(driver, "a", "{}", 5, "a {'t':null,'w':null,'e':null,'l':null};");
    step(driver, "a", "{'v':-1,'w':'p'}", 5, "a {'t':[-1],'w':['p'],'e':'p','l':'p'};");
    step(driver, "a", "{'v':'2.50'}", 5, "a {'t':[2.5,-1],'w':[null,'p'],'e':'p','l':'p'};");
    step(driver, "a", "{'v':-1,'w':'q'}", 5,
         "a {'t':[2.5,-1,-1],'w':[null,'p','q'],'e':'p','l':'q'};");
    step(driver, "a", "{'v':-1,'w':'r'}", 4,
         "a {'t':[2.5,-1,-1],'w':[null,'r','p'],'e':'p','l':'r'};");
    bad(driver, "a", "{'v':'n/a'}", "top needs a number");
    finish(driver);
}

/* The expected digits are those of Python's decimal module. */
Test(functions, give_the_exact_deviation_rounded_half_to_even)
{
    leat_driver *driver = open_node("", "'columns':['stddev(v) AS s']");
    step(driver, "a", "{'v':1e27}", 1, "a {'s':null};");
    step(driver, "a", "{'v':1000000000000000000000000001}", 1, "a {'s':0.707106781};");
    step(driver, "a", "{'v':1000000000000000000000000002}", 1, "a {'s':1};");
    step(driver, "b", "{'v':9e28}", 1, "b {'s':null};");
    step(driver, "b", "{'v':-9e28}", 1, "b {'s':127279220613578554392151985178.872827071};");
    finish(driver);
    driver = open_node("", "'columns':['stddev(v) AS s'],'places':0");
    static const char *const steps[][3] = {
        {"a", "{'v':0}", "a {'s':null};"}, {"a", "{'v':0}", "a {'s':0};"},
        {"a", "{'v':0}", "a {'s':0};"},    {"a", "{'v':5}", "a {'s':2};"}, /* 2.5 */
        {"b", "{'v':0}", "b {'s':null};"}, {"b", "{'v':0}", "b {'s':0};"},
        {"b", "{'v':0}", "b {'s':0};"},    {"b", "{'v':-7}", "b {'s':4};"}, /* 3.5 */
    };
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        step(driver, steps[i][0], steps[i][1], 1, steps[i][2]);
    }
    finish(driver);
}

/* ---- Windows ---- */

#define MERGED                                                                                     \
    "'columns':['count(DISTINCT v) AS n','set(v) AS s','top(v, 2) AS t','stddev(v) AS d'],"

Test(distinct, values_of_hopping_windows_are_merged_and_removed)
{
    leat_driver *driver = open_node(
        "", MERGED "'window':'hopping','size':'20ms','advance':'10ms','offset':'5ms','grace':'1s'");
    static const int64_t times[] = {1, 2, 6, 7, 26};
    static const char *const values[] = {"{'v':1}", "{'v':2}", "{'v':2}", "{'v':3}", "{}"};
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        step(driver, "a", values[i], times[i], "");
    }
    step(driver, "end", "{}", 5000,
         "a {'window_start':-15,'window_end':5,'n':2,'s':[1,2],'t':[2,1],'d':0.707106781};"
         "a {'window_start':-5,'window_end':15,'n':3,'s':[1,2,3],'t':[3,2],'d':0.816496581};"
         "a {'window_start':5,'window_end':25,'n':2,'s':[2,3],'t':[3,2],'d':0.707106781};"
         "a {'window_start':15,'window_end':35,'n':0,'s':null,'t':null,'d':null};"
         "a {'window_start':25,'window_end':45,'n':0,'s':null,'t':null,'d':null};");
    cr_assert_eq(leat_driver_count(driver, "test/entries"), 0);
    finish(driver);
}

Test(distinct, values_of_sessions_follow_a_start_that_moves_and_are_merged)
{
    leat_driver *driver = open_node("", MERGED "'window':'session','gap':'10ms','grace':'1s'");
    static const int64_t times[] = {40, 35, 36, 15, 14, 25};
    static const char *const values[] = {"{'v':1}", "{'v':2}", "{'v':3}",
                                         "{'v':3}", "{'v':4}", "{'v':1}"};
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        step(driver, "a", values[i], times[i], "");
    }
    cr_assert_eq(leat_driver_count(driver, "test/entries"), 4);
    step(driver, "end", "{}", 5000,
         "a {'window_start':14,'window_end':41,'n':4,'s':[3,4,1,2],'t':[4,3],'d':1.211060142};");
    cr_assert_eq(leat_driver_count(driver, "test/entries"), 0);
    finish(driver);
}

Test(updates, of_hopping_windows_go_to_each_open_window_earliest_first)
{
    leat_driver *driver =
        open_node("", "'columns':['list(v) AS l'],'window':'hopping','size':'30ms',"
                      "'advance':'10ms','grace':'0ms','emit':'update','window_key':true");
    step(driver, "a", "{'v':1}", 5,
         "a@-20 {'window_start':-20,'window_end':10,'l':[1]};"
         "a@-10 {'window_start':-10,'window_end':20,'l':[1]};"
         "a@0 {'window_start':0,'window_end':30,'l':[1]};");
    step(driver, "a", "{'v':2}", 25,
         "a@0 {'window_start':0,'window_end':30,'l':[1,2]};"
         "a@10 {'window_start':10,'window_end':40,'l':[2]};"
         "a@20 {'window_start':20,'window_end':50,'l':[2]};");
    step(driver, "a", "{'v':3}", 15,
         "a@0 {'window_start':0,'window_end':30,'l':[1,3,2]};"
         "a@10 {'window_start':10,'window_end':40,'l':[3,2]};");
    step(driver, "b", "{}", 100,
         "b@80 {'window_start':80,'window_end':110,'l':null};"
         "b@90 {'window_start':90,'window_end':120,'l':null};"
         "b@100 {'window_start':100,'window_end':130,'l':null};");
    cr_assert_eq(leat_driver_count(driver, "test/windows"), 1);
    finish(driver);
}

Test(updates, of_sessions_withdraw_the_starts_that_end)
{
#define CLICKS "'window':'session','gap':'10ms','grace':'1s','emit':'update'"
    leat_driver *driver = open_node("", CLICKS ",'window_key':true");
    step(driver, "a", "{}", 10, "a@10 {'window_start':10,'window_end':11,'count':1};");
    step(driver, "a", "{}", 25, "a@25 {'window_start':25,'window_end':26,'count':1};");
    step(driver, "a", "{}", 17, "a@25;a@10 {'window_start':10,'window_end':26,'count':3};");
    step(driver, "a", "{}", 5, "a@10;a@5 {'window_start':5,'window_end':26,'count':4};");
    finish(driver);
    driver = open_node("", CLICKS ",'window_key':false");
    expect_warning(driver, "window_key", NULL); /* Only `topology check` gives it. */
    leat_driver_destroy(driver);
}

/* tests/crash/jobs.py checks the results themselves. */
Test(windows, of_each_kind_survive_failures_with_every_column_and_leave_nothing_behind)
{
#define BY_ARRIVAL ",'earliest(w) AS e','latest(w) AS l'"
#define DISTINCT ",'count(DISTINCT v) AS n'"
#define AT_CLOSE ",'median(v) AS m','rank(v, 2, w) AS r'"
#define UPDATES ",'emit':'update','window_key':true"
    static const char *const cases[][2] = {
        {BY_ARRIVAL DISTINCT, "'tumbling','size':'40ms'"},
        {BY_ARRIVAL DISTINCT, "'tumbling','size':'40ms'" UPDATES},
        {DISTINCT, "'hopping','size':'40ms','advance':'10ms'"},
        {"", "'hopping','size':'40ms','advance':'10ms'" UPDATES},
        {DISTINCT, "'session','gap':'6ms'"},
        {DISTINCT, "'session','gap':'6ms'" UPDATES},
        {DISTINCT AT_CLOSE, "'tumbling','size':'10ms','fill':'20ms'"},
        {AT_CLOSE, "'hopping','size':'40ms','advance':'10ms','fill':'10ms'"},
        {DISTINCT AT_CLOSE, "'session','gap':'6ms'"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[512];
        (void)snprintf(
            text, sizeof text,
            "'columns':['first(w) AS w','sum(v * 2) FILTER (WHERE v > 1) AS f','set(v) AS s',"
            "'min_text(w) AS a','max_text(w) AS z','top(v, 2, w) AS t','stddev(v) AS d'"
            "%s],'grace':'15ms','window':%s",
            cases[i][0], cases[i][1]);
        leat_driver *driver = open_node("'by':'v % 2','having':'ifnull(f, 1) % 3',", text);
        for (int n = 0; n < 40; n++) {
            (void)snprintf(text, sizeof text, "{'v':%d,'w':'%d'}", n * n % 7, n % 5);
            cr_assert_eq(send_at(driver, "", text, 1 + 3 * n + n * 17 % 31), LEAT_OK);
        }
        cr_assert_eq(send_at(driver, "", "{}", 5000), LEAT_OK);
        cr_assert(leat_driver_read(driver, "out", &(leat_record){0}));
        cr_assert_eq(leat_driver_count(driver, "test/windows"), 1);
        cr_assert_leq(leat_driver_count(driver, "test/panes"), 1);
        cr_assert_eq(leat_driver_count(driver, "test/entries"), 0);
        finish(driver);
    }
}

/* ---- having ---- */

Test(having, gives_a_tombstone_only_after_a_result_that_passed)
{
    leat_driver *driver = open_node("'having':'s > 10',", "'columns':['sum(v) AS s']");
    step(driver, "a", "{'v':5}", 1, "");
    step(driver, "a", "{'v':6}", 1, "a {'s':11};");
    step(driver, "b", "{'v':1}", 1, "");
    step(driver, "a", "{'v':-6}", 1, "a;");
    step(driver, "a", "{'v':1}", 1, "");
    finish(driver);
    driver = open_node("'having':'CAST(value AS INTEGER) = 2',", "");
    step(driver, "a", "", 1, "");
    step(driver, "a", "", 1, "a 2;");
    step(driver, "a", "", 1, "a;");
    finish(driver);
}

Test(having, compares_a_plain_result_as_a_number)
{
    leat_driver *driver = open_node("'having':'value > 9 AND value <> `11`',", "'function':'sum'");
    step(driver, "a", "2", 1, "");
    step(driver, "a", "8.5", 1, "a 10.5;");
    step(driver, "a", "0.5", 1, "a;");
    finish(driver);
}

Test(having, withdraws_a_result_from_before_it_was_added)
{
    leat_driver *driver = open_node("'having':'CAST(value AS INTEGER) > 5',", "");
    leat_driver_put(driver, "test/state", (leat_bytes){"a", 1}, (leat_bytes){"1", 1});
    step(driver, "a", "", 1, "a;");
    step(driver, "a", "", 1, "");
    step(driver, "b", "", 1, "");
    leat_driver_destroy(driver);
}

Test(having, warns_of_a_field_of_a_plain_number)
{
    leat_driver *driver = open_node("'having':'count > 0',", "");
    step(driver, "a", "", 1, "");
    leat_driver_end(driver);
    expect_warning(driver, "field:count", "no record had");
    leat_driver_destroy(driver);
}

Test(having, tells_the_first_result_of_a_hopping_window_from_later_ones)
{
    leat_driver *driver =
        open_node("'having':'s = 1','select':'s',",
                  "'columns':['sum(v) AS s'],'window':'hopping','size':'30ms',"
                  "'advance':'10ms','grace':'1s','emit':'update','window_key':true");
    step(driver, "a", "{'v':1}", 100, "a@80 {'s':1};a@90 {'s':1};a@100 {'s':1};");
    step(driver, "a", "{'v':5}", 120, "a@100;");
    step(driver, "a", "{'v':5}", 80, "a@80;");
    step(driver, "a", "{'v':5}", 100, "a@90;");
    step(driver, "a", "{'v':-4}", 120, "a@110 {'s':1};a@120 {'s':1};");
    finish(driver);
}

Test(having, works_for_each_window)
{
#define TENS "'window':'tumbling','size':'10ms','grace':'10ms','window_key':true"
    leat_driver *driver = open_node("'having':'count = 1',", TENS ",'emit':'update'");
    step(driver, "a", "{}", 1, "a@0 {'window_start':0,'window_end':10,'count':1};");
    step(driver, "a", "{}", 11, "a@10 {'window_start':10,'window_end':20,'count':1};");
    step(driver, "a", "{}", 2, "a@0;");
    step(driver, "a", "{}", 3, "");
    cr_assert_eq(leat_driver_count(driver, "test/entries"), 1);
    step(driver, "a", "{}", 50, "a@50 {'window_start':50,'window_end':60,'count':1};");
    cr_assert_eq(leat_driver_count(driver, "test/entries"), 0);
    finish(driver);
    driver = open_node("'having':'count = 1',", TENS);
    step(driver, "a", "{}", 1, "");
    step(driver, "a", "{}", 2, "");
    step(driver, "b", "{}", 3, "");
    step(driver, "a", "{}", 50, "b@0 {'window_start':0,'window_end':10,'count':1};");
    finish(driver);
}

/* ---- Tables ---- */

Test(tables, give_one_result_for_each_group_that_a_change_touches)
{
    leat_driver *driver = open_node(
        "'table':true,'by':'zone','where':'gone IS NULL',",
        "'columns':['zone','count(*) AS n','sum(v) AS s','avg(v) AS a','stddev(v) AS d']");
#define NO_NUMBER "'s':null,'a':null,'d':null};"
    step(driver, "p", "{'zone':'n','v':1}", 1, "n {'zone':'n','n':1,'s':1,'a':1,'d':null};");
    step(driver, "q", "{'zone':'n'}", 1, "n {'zone':'n','n':2,'s':1,'a':1,'d':null};");
    step(driver, "q", "{'zone':'n','v':2}", 1,
         "n {'zone':'n','n':2,'s':3,'a':1.5,'d':0.707106781};");
    bad(driver, "q", "{'zone':'s','v':'n/a'}", "sum needs a number");
    step(driver, "q", "{'zone':'n'}", 1, "n {'zone':'n','n':2,'s':1,'a':1,'d':null};");
    step(driver, "p", "{'v':4}", 1,
         "n {'zone':'n','n':1," NO_NUMBER "null {'zone':null,'n':1,'s':4,'a':4,'d':null};");
    step(driver, "unknown", NULL, 1, "");
    step(driver, "q", NULL, 1, "n;");
    step(driver, "p", "{'v':4,'gone':true}", 1, "null;");
    cr_assert_eq(leat_driver_count(driver, "test/rows"), 0);
    cr_assert_eq(leat_driver_count(driver, "test/windows"), 0);
    finish(driver);
}

Test(tables, keep_a_change_whose_result_is_skipped)
{
    leat_driver *driver = open_node(
        "'table':true,'by':'zone','on_error':'skip','select':'iif(n = 2, x`00`, n) AS n',",
        "'columns':['count(*) AS n']");
    step(driver, "p", "{'zone':'n'}", 1, "n {'n':1};");
    step(driver, "q", "{'zone':'n'}", 1, "");
    step(driver, "r", "{'zone':'n'}", 1, "n {'n':3};");
    step(driver, "p", NULL, 1, "");
    step(driver, "q", NULL, 1, "n {'n':1};");
    finish(driver);
}

/* Two of these rows have too many digits together, and also too many for 128 bits. */
Test(tables, are_right_again_after_a_sum_was_too_large)
{
    static const char *const signs[] = {"", "-"};
    for (size_t i = 0; i < 2; i++) {
        leat_driver *driver = open_node("'table':true,'by':'zone','on_error':'skip',",
                                        "'columns':['count(*) AS n','sum(v) AS s']");
        char row[64], result[128];
        (void)snprintf(row, sizeof row, "{'zone':'n','v':%s9e28}", signs[i]);
        (void)snprintf(result, sizeof result, "n {'n':1,'s':%s90000000000000000000000000000};",
                       signs[i]);
        step(driver, "p", row, 1, result);
        step(driver, "q", row, 1, "");
        step(driver, "r", row, 1, "");
        step(driver, "s", row, 1, ""); /* The lower 128 bits alone would be a valid sum. */
        step(driver, "p", NULL, 1, "");
        step(driver, "q", NULL, 1, "");
        step(driver, "r", NULL, 1, result);
        step(driver, "s", NULL, 1, "n;");
        finish(driver);
    }
    leat_driver *driver = open_node("'table':true,'by':'zone',", "'columns':['sum(v) AS s']");
    step(driver, "p", "{'zone':'n','v':6e28}", 1, "n {'s':60000000000000000000000000000};");
    bad(driver, "q", "{'zone':'n','v':6e28}", "more than 29 digits");
    leat_driver_destroy(driver);
}

Test(tables, count_and_sum_as_text_and_apply_having)
{
    leat_driver *driver =
        open_node("'table':true,'by':'zone','having':'CAST(value AS INTEGER) > 1',", "");
    step(driver, "p", "{'zone':'n'}", 1, "");
    step(driver, "q", "{'zone':'n'}", 1, "n 2;");
    step(driver, "q", "{'zone':'s'}", 1, "n;");
    finish(driver);
    driver = open_node("", "'table':true,'function':'sum'");
    step(driver, "p", "1.5", 1, "p 1.5;");
    step(driver, "p", "2", 1, "p 2;");
    step(driver, "p", NULL, 1, "p;");
    finish(driver);
}

Test(tables, may_be_grouped_by_their_key_or_by_an_empty_text)
{
    leat_driver *driver =
        open_node("'table':true,'by':'key',", "'columns':['key.id','sum(v) AS s']");
    step(driver, "{'id':1}", "{'v':1}", 1, "{'id':1} {'id':1,'s':1};");
    step(driver, "{'id':1}", "{'v':2}", 1, "{'id':1} {'id':1,'s':2};");
    finish(driver);
    driver = open_node("'table':true,'by':'zone',", "");
    step(driver, "p", "{'zone':''}", 1, " 1;");
    step(driver, "p", NULL, 1, ";");
    finish(driver);
}

Test(tables, cannot_be_turned_on_or_off_over_a_running_count)
{
    static const char group[] = "a\0\0\xff\xff\xff\xff\xff\xff\xff\xff";
    const leat_bytes key = {group, sizeof group - 1};
    leat_driver *table = open_node("'table':true,", ""), *stream = open_node("", "");
    step(table, "a", "{}", 1, "a 1;");
    leat_bytes value;
    cr_assert_eq(leat_driver_get(table, "test/windows", key, &value), LEAT_OK);
    leat_driver_put(stream, "test/windows", key, value);
    cr_assert_eq(leat_driver_restart(stream), LEAT_ERR_FATAL);
    cr_assert_not_null(strstr(leat_driver_error(stream), "`table` was removed"));
    leat_driver_put(table, "test/state", (leat_bytes){"a", 1}, (leat_bytes){"1", 1});
    cr_assert_eq(leat_driver_restart(table), LEAT_ERR_FATAL);
    cr_assert_not_null(strstr(leat_driver_error(table), "`table` was added"));
    leat_driver_destroy(table);
    leat_driver_destroy(stream);
}

/* ---- Partials ---- */

/* The driver combines what comes of one record, so a node in front makes several of each. */
Test(partials, of_several_records_give_their_sessions)
{
    leat_driver *driver = load_operators(
        "'each':{'use':'sql','from':'in','params':{'select':"
        "'SELECT j.value AS t, j.value AS timestamp FROM record, json_each(record.value) j'}},"
        "'test':{'use':'aggregate','from':'each','by':'key','order':'arrival','params':"
        "{'window':'session','gap':'10ms','grace':'100ms','list_limit':9,'columns':['list(t) AS "
        "ts']}}");
    cr_assert_str_empty(leat_driver_error(driver));
    step(driver, "k", "[30,60,25,5,32]", 60, "");
    leat_record record;
    cr_assert(leat_driver_read(driver, "jobs-test_by-repartition", &record));
    cr_assert_eq(partials_kind_of(record.value), PARTIALS_COMBINABLE);
    cr_assert_eq(record.timestamp_ms, 5);
    cr_assert_not(leat_driver_read(driver, "jobs-test_by-repartition", &record));
    step(driver, "k", "[41,50,61]", 61, "");
    step(driver, "k", "[500,1,501]", 501,
         "k {'window_start':5,'window_end':6,'ts':[5]};"
         "k {'window_start':25,'window_end':62,'ts':[30,25,32,41,60,50,61]};");
    cr_assert(leat_driver_prove(driver, 1, 8), "%s", leat_driver_error(driver));
    leat_driver_destroy(driver);
}

/* A repartition changes these three columns of `record`, but no field that is named like them. */
Test(partials, are_off_only_where_the_origin_of_a_record_is_read)
{
    static const struct {
        const char *column;
        enum partials_kind kind;
    } cases[] = {
        {"sum(topic_amount) AS a", PARTIALS_COMBINABLE},
        {"sum(utc_offset * 2) AS partitions", PARTIALS_COMBINABLE},
        {"max(offset) AS a", PARTIALS_COMBINABLE},
        {"count(*) FILTER (WHERE value.topic <> `offset` /* partition */) AS a",
         PARTIALS_COMBINABLE},
        {"max(record.offset) AS a", PARTIALS_NONE},
        {"max(PARTITION + 1) AS a", PARTIALS_NONE},
        {"count(*) FILTER (WHERE topic = `in`) AS a", PARTIALS_NONE},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char operators[512];
        (void)snprintf(operators, sizeof operators,
                       "'test':{'use':'aggregate','from':'in','by':'key','params':"
                       "{'window':'tumbling','size':'1s','columns':['%s']}}",
                       cases[i].column);
        leat_driver *driver = load_operators(operators);
        cr_assert_str_empty(leat_driver_error(driver));
        step(driver, "k", "{'topic_amount':1,'utc_offset':2}", 60, "");
        leat_record record;
        cr_assert(leat_driver_read(driver, "jobs-test_by-repartition", &record));
        cr_expect_eq(partials_kind_of(record.value), cases[i].kind, "%s", cases[i].column);
        leat_driver_destroy(driver);
    }
}

/* ---- Counted values, ranks and fill, at their limits and with results that fail ---- */

#define OF_ROWS "'columns':['min(v) AS m','count(DISTINCT v) AS n','set(v) AS s']"
#define REFUSES(condition) "'on_error':'skip','select':'iif(" condition ", x`00`, n) AS n',"

Test(sliding, leaves_nothing_behind_of_a_quiet_key)
{
    leat_driver *driver = open_node("", OF_ROWS SLIDING);
    for (int n = 0; n < 30; n++) {
        cr_assert_eq(send_at(driver, n % 2 ? "a" : "b", n % 3 ? "{'v':1}" : "{'v':2}", 1 + 2 * n),
                     LEAT_OK);
    }
    cr_assert_eq(leat_driver_count(driver, "test/windows"), 2);
    for (int n = 0; n < 30; n++) {
        cr_assert_eq(send_at(driver, "long", "{'v':1}", 60), LEAT_OK);
    }
    cr_assert_eq(leat_driver_count(driver, "test/windows"), 2 + 1 + 30);
    cr_assert_eq(send_at(driver, "end", "{}", 1000), LEAT_OK);
    cr_assert_eq(leat_driver_count(driver, "test/windows"), 1);
    cr_assert_eq(leat_driver_count(driver, "test/entries"), 0);
    cr_assert_eq(leat_driver_timer_count(driver), 1);
    finish(driver);
}

Test(sliding, forgets_a_record_whose_result_fails)
{
    leat_driver *driver =
        open_node(REFUSES("m = 0"), "'columns':['count(*) AS n','min(v) AS m']" SLIDING);
    step(driver, "a", "{'v':1}", 1, "a {'n':1};");
    step(driver, "a", "{'v':0}", 2, "");
    step(driver, "a", "{'v':1}", 3, "a {'n':2};");
    finish(driver);
}

Test(counted_values, of_a_table_keep_a_change_whose_result_fails)
{
    leat_driver *driver = open_node("'table':true,'by':'g'," REFUSES("n = 2"), OF_ROWS);
    step(driver, "a", "{'g':'g','v':1}", 1, "g {'n':1};");
    step(driver, "b", "{'g':'g','v':2}", 2, "");
    step(driver, "c", "{'g':'g','v':3}", 3, "g {'n':3};");
    step(driver, "c", NULL, 4, "");
    step(driver, "b", NULL, 5, "g {'n':1};");
    step(driver, "a", NULL, 6, "g;");
    cr_assert_eq(leat_driver_count(driver, "test/entries"), 0);
    finish(driver);
}

Test(counted_values, that_are_too_long_leave_the_old_row_in_force)
{
    enum { SIZE = 66000 };
    leat_driver *driver = open_node("'table':true,'by':'g',", "'columns':['list(v) AS l']");
    char *row = calloc(1, SIZE + 32);
    memcpy((char *)memset(stpcpy(row, "{\"g\":\"g\",\"v\":\""), 'x', SIZE) + SIZE, "\"}", 3);
    step(driver, "a", "{'g':'g','v':1}", 1, "g {'l':[1]};");
    cr_assert_eq(leat_driver_send_text(driver, "in", "a", row, 2), LEAT_ERR_RECORD);
    expect_error(driver, "the column 'l' got a value of");
    step(driver, "b", "{'g':'g','v':2}", 3, "g {'l':[1,2]};");
    free(row);
    leat_driver_destroy(driver);
}

Test(ranks, count_only_the_ties_that_a_result_lacks_as_truncated)
{
    leat_driver *driver = open_node("", "'columns':['rank(v, 1, w) AS w'],'list_limit':1" SESSION);
    for (int i = 0; i < 3; i++) {
        step(driver, "a", "{'v':1}", 1, "");
    }
    step(driver, "a", "{'v':2,'w':'x'}", 1, "");
    step(driver, "b", "{'v':2,'w':'z'}", 2000,
         "a {'window_start':1,'window_end':2,'w':'x','rank':1};");
    expect_warning(driver, "list_limit", NULL);
    step(driver, "b", "{'v':2,'w':'y'}", 2000, "");
    step(driver, "b", "{'v':2}", 2000, "");
    step(driver, "c", "{}", 4000, "b {'window_start':2000,'window_end':2001,'w':'y','rank':1};");
    expect_warning(driver, "list_limit", "was cut");
    cr_assert_eq(leat_driver_counted(driver, "test", "truncated"), 2);
    finish(driver);
}

Test(ranks, of_a_window_are_lost_together)
{
    leat_driver *driver =
        open_node(REFUSES("n = 1"), "'columns':['row_number(v, 2, v) AS n']" SESSION);
    step(driver, "a", "{'v':1}", 1, "");
    step(driver, "a", "{'v':2}", 1, "");
    step(driver, "b", "{'v':3}", 1, "");
    step(driver, "c", "{}", 2000, "b {'n':3};");
    finish(driver);
}

Test(fill, goes_on_after_a_result_that_fails)
{
    leat_driver *driver =
        open_node(REFUSES("window_end IN (10, 30)"),
                  "'columns':['count(*) AS n'],'window':'tumbling','size':'10ms','fill':'30ms'");
    step(driver, "a", "{}", 1, "");
    step(driver, "b", "{}", 100, "a {'n':0};a {'n':0};");
    cr_assert_eq(leat_driver_count(driver, "test/windows"), 1);
    cr_assert_eq(leat_driver_count(driver, "test/entries"), 0);
    finish(driver);
}
