/* SPDX-License-Identifier: Apache-2.0 */
/* The size of a value in one byte, the value, and a FileDescriptorProto. */
#include "codec/walk.h"
#include "fuzz_codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0 || data[0] >= size) {
        return 0;
    }
    leat_bytes descriptor = {data + 1 + data[0], size - 1 - data[0]};
    struct walk base64 = {0};
    /* Google's own types may be decoded to a bare string, which the shared check cannot see. */
    if (memmem(descriptor.data, descriptor.size, "\x12\x0fgoogle", 8) == NULL &&
        print_base64(&base64, descriptor)) {
        fuzz_format(&(struct format_options){FORMAT_PROTOBUF, .bare = true},
                    (leat_bytes){base64.out.data + 1, base64.out.size - 2},
                    (leat_bytes){data + 1, data[0]});
    }
    walk_finish(&base64);
    return 0;
}
