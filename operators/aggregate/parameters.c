/* SPDX-License-Identifier: Apache-2.0 */
#include "parameters.h"

const leat_param aggregate_parameters[] = {
    {"function", LEAT_PARAM_ENUM, "count",
     "count|sum: without columns and window: the number of records, or the sum of values, as text"},
    {"columns", LEAT_PARAM_LIST, "",
     "what the result has: fields, and functions of fields or expressions: \"sum(price * qty) AS "
     "total\""},
    {"window", LEAT_PARAM_ENUM, "none",
     "none|tumbling|hopping|session: over which records of a key the columns go"},
    {"size", LEAT_PARAM_DURATION, "0ms", "length of a tumbling or hopping window"},
    {"advance", LEAT_PARAM_DURATION, "0ms", "how long after a hopping window the next one begins"},
    {"offset", LEAT_PARAM_DURATION, "0ms",
     "moves the starts of the windows; 23h = midnight in UTC+1"},
    {"time_zone", LEAT_PARAM_STRING, "UTC",
     "windows of whole days begin at midnight in this zone, such as Europe/Berlin"},
    {"gap", LEAT_PARAM_DURATION, "0ms", "how far the records of a session are apart at most"},
    {"grace", LEAT_PARAM_DURATION, "0ms", "how much later than its end a window closes"},
    {"emit", LEAT_PARAM_ENUM, "close",
     "close|update: one result a window when it closes, or one a record with the result so far"},
    {"places", LEAT_PARAM_INT, "9",
     "digits behind the point to which numbers are rounded, 0 to 18"},
    {"list_limit", LEAT_PARAM_INT, "1000", "how many items a list or set keeps at most"},
    {"window_key", LEAT_PARAM_BOOL, "false",
     "the key of a result is KEY@START, with the start of its window in ms"},
    {"table", LEAT_PARAM_BOOL, "false",
     "the input is a table: a record replaces the row of its key, and a tombstone deletes it"},
    {"having", LEAT_PARAM_STRING, "",
     "an expression that a result must pass; written beside `use`"},
    {"by", LEAT_PARAM_LIST, "", "what records or rows are grouped by; written beside `use`"},
    {0},
};
