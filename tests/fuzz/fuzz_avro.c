/* SPDX-License-Identifier: Apache-2.0 */
/* An Avro schema, a NUL, and a value, bare and framed. */
#include "fuzz_codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    leat_bytes rest = {data, size};
    leat_bytes schema = fuzz_take_text(&rest);
    fuzz_format(&(struct format_options){FORMAT_AVRO, .bare = true}, schema, rest);
    fuzz_format(&(struct format_options){FORMAT_AVRO, .named = true}, schema, rest);
    return 0;
}
