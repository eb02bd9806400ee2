/* SPDX-License-Identifier: Apache-2.0 */
/* SQLite's aggregate and window functions. They see the rows that one record gives in a query. */
#include "groups.h"

enum { TRAITS = FUNCTION_AGGREGATE };

#define OF_ITEMS(sql) "(SELECT " sql " FROM json_each('[3, 4]') i)"

const struct sql_function sql_aggregate_functions[] = {
    {"count", "?x", KINDS_INTEGER, TRAITS, NULL, "count(x)",
     "Counts the values that are not NULL, or with `*` the rows.", OF_ITEMS("count(*)"), "2"},
    {"sum", "n", KINDS_NUMBER, TRAITS, NULL, "sum(x)", "Adds values, and gives NULL for none.",
     OF_ITEMS("sum(i.value)"), "7"},
    {"total", "n", KINDS_REAL, TRAITS, NULL, "total(x)", "Adds values, and gives 0.0 for none.",
     OF_ITEMS("total(i.value)"), "7.0"},
    {"avg", "n", KINDS_REAL, TRAITS, NULL, "avg(x)", "Gives the mean.", OF_ITEMS("avg(i.value)"),
     "3.5"},
    {"min max", "x", 0, TRAITS | FUNCTION_COMPARES, NULL, "min(x)",
     "These give the least and the greatest value.", OF_ITEMS("max(i.value)"), "4"},
    {"group_concat", "t?t", KINDS_TEXT, TRAITS | FUNCTION_NO_BOOLEAN, NULL,
     "group_concat(text[, separator])", "Joins texts, by default with commas.",
     OF_ITEMS("group_concat(i.value)"), "\"3,4\""},
    {"string_agg", "x?t", KINDS_TEXT, TRAITS, NULL, "string_agg(x, separator [ORDER BY ...])",
     "Joins texts in an order. NULL comes last unless a term has `NULLS FIRST`.",
     OF_ITEMS("string_agg(i.value, '-' ORDER BY i.value DESC)"), "\"4-3\""},
    {"array_agg json_agg jsonb_agg", "x", KINDS_JSON, TRAITS, NULL, "array_agg(x [ORDER BY ...])",
     "Collects values in an array in an order, and gives NULL for none.",
     OF_ITEMS("array_agg(i.value ORDER BY i.value DESC)"), "[4,3]"},
    {"json_group_array", "e", KINDS_JSON, TRAITS, NULL, "json_group_array(x)",
     "Collects values in an array.", OF_ITEMS("json_group_array(i.value * 2)"), "[6,8]"},
    {"json_group_object", "te", KINDS_JSON, TRAITS, NULL, "json_group_object(name, x)",
     "Collects fields in an object.", OF_ITEMS("json_group_object(i.key, i.value)"),
     "{\"0\":3,\"1\":4}"},
    {"row_number rank dense_rank", "", KINDS_INTEGER, TRAITS, NULL, "row_number() OVER (...)",
     "These number the rows.", OF_ITEMS("row_number() OVER ()"), "1"},
    {"percent_rank cume_dist", "", KINDS_REAL, TRAITS, NULL, "percent_rank() OVER (...)",
     "These give the relative rank of a row.", OF_ITEMS("cume_dist() OVER (ORDER BY i.value)"),
     "0.5"},
    {"ntile", "i", KINDS_INTEGER, TRAITS, NULL, "ntile(n) OVER (...)",
     "Divides the rows into n groups.", OF_ITEMS("ntile(2) OVER ()"), "1"},
    {"lag lead", "x?ix", 0, TRAITS, NULL, "lag(x[, n[, default]]) OVER (...)",
     "These read an earlier or a later row.", OF_ITEMS("lead(i.value) OVER ()"), "4"},
    {"first_value last_value", "x", 0, TRAITS, NULL, "first_value(x) OVER (...)",
     "These read the first and the last row of the frame.", OF_ITEMS("last_value(i.value) OVER ()"),
     "4"},
    {"nth_value", "xi", 0, TRAITS, NULL, "nth_value(x, n) OVER (...)", "Reads row n of the frame.",
     OF_ITEMS("nth_value(i.value, 2) OVER ()"), "4"},
    /* Only newer versions of SQLite have the rest. */
    {"jsonb_group_array", "e", KINDS_BYTES, TRAITS},
    {"jsonb_group_object", "te", KINDS_BYTES, TRAITS},
    {0},
};
