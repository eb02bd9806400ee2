/* SPDX-License-Identifier: Apache-2.0 */
/* Recognises the header row of the format csv, which sources skip and `produce` leaves out. */
#include "codec/codec.h"
#include "codec/window.h"

#include <strings.h>

/* Moves past `text` if the line begins with it. */
static bool skip_text(leat_bytes *line, const char *text)
{
    size_t size = strlen(text);
    if (line->size < size || strncasecmp(line->data, text, size) != 0) {
        return false;
    }
    *line = (leat_bytes){(const char *)line->data + size, line->size - size};
    return true;
}

bool format_is_header_row(const struct format *format, leat_bytes line)
{
    if (format == NULL || format->options.type != FORMAT_CSV || format->options.column_count < 2 ||
        line.data == NULL) {
        return false;
    }
    const struct format_options *options = &format->options;
    const char separator[] = {options->separator, 0};
    (void)skip_text(&line, BYTE_ORDER_MARK);
    for (size_t i = 0; i < options->column_count; i++) {
        if (i > 0 && !skip_text(&line, separator)) {
            return false;
        }
        bool quoted = skip_text(&line, "\"");
        if (!skip_text(&line, options->columns[i]) || (quoted && !skip_text(&line, "\""))) {
            return false;
        }
    }
    (void)skip_text(&line, "\r");
    (void)skip_text(&line, "\n");
    return line.size == 0;
}
