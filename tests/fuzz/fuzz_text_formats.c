/* SPDX-License-Identifier: Apache-2.0 */
/* A Connect schema, a NUL, and a value for every format but Avro and Protobuf. */
#include "fuzz_codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *columns[] = {"a", "", "c"};
    static const struct format_options formats[] = {
        {FORMAT_CONNECT_JSON, .named = true},
        {FORMAT_CONNECT_JSON, .unwrap = true},
        {FORMAT_RAW, .unwrap = true},
        {FORMAT_JSON_SCHEMA, .unwrap = true},
        {FORMAT_CSV, .columns = columns, 3, ';'},
        {FORMAT_CSV, .columns = columns, 1, ','},
        {FORMAT_REGEX, .columns = columns, 3, .pattern = "^([^ ]*) (x|(.*))$"},
        {FORMAT_SHORT},
        {FORMAT_INT},
        {FORMAT_LONG},
        {FORMAT_FLOAT},
        {FORMAT_DOUBLE}};
    leat_bytes rest = {data, size};
    leat_bytes schema = fuzz_take_text(&rest);
    fuzz_format(&(struct format_options){FORMAT_CONNECT_JSON}, schema, rest);
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++) {
        fuzz_format(&formats[i], (leat_bytes){0}, rest);
    }
    return 0;
}
