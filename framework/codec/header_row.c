/* SPDX-License-Identifier: Apache-2.0 */
/* Recognises the header row of the format csv, which sources skip and `produce` leaves out. */
#include "codec/codec.h"
#include "codec/window.h"

#include <stdlib.h>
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

/* Moves past the first cell of the line if that is `name`. */
static bool skip_cell(leat_bytes *line, const char *name, char separator)
{
    leat_bytes rest = *line;
    bool quoted = skip_text(&rest, "\"");
    if (!skip_text(&rest, name) || (quoted && !skip_text(&rest, "\"")) ||
        (rest.size > 0 && *(const char *)rest.data != separator)) {
        return false;
    }
    *line = rest;
    return true;
}

/* Returns the line without its byte order mark and its end. */
static leat_bytes cells_of(leat_bytes line)
{
    const char *text = line.data;
    line.size -= line.size > 0 && text[line.size - 1] == '\n';
    line.size -= line.size > 0 && text[line.size - 1] == '\r';
    size_t mark = mark_size(text, line.size);
    return (leat_bytes){text + mark, line.size - mark};
}

/* Moves past the first cell if it names a column that is not `seen`, and returns that column.
   Else it returns their count. `seen` may be NULL. */
static size_t skip_name(leat_bytes *cells, const struct format_options *options, const bool *seen)
{
    const char *text = cells->data;
    int first = cells->size == 0 ? 0 : text[cells->size > 1 && *text == '"'] | ' ';
    for (size_t i = 0; i < options->column_count; i++) {
        const char *name = options->columns[i];
        /* The test of the first byte spares most rows the call. */
        if ((*name == 0 || (*name | ' ') == first) && (seen == NULL || !seen[i]) &&
            skip_cell(cells, name, options->separator)) {
            return i;
        }
    }
    return options->column_count;
}

static bool takes_header(const struct format *format, leat_bytes line)
{
    return format != NULL && format->options.type == FORMAT_CSV &&
           format->options.column_count >= 2 && line.data != NULL;
}

bool format_is_header_row(const struct format *format, leat_bytes line)
{
    if (!takes_header(format, line)) {
        return false;
    }
    const struct format_options *options = &format->options;
    const char separator[] = {options->separator, 0};
    leat_bytes cells = cells_of(line);
    for (size_t i = 0; i < options->column_count; i++) {
        if ((i > 0 && !skip_text(&cells, separator)) ||
            !skip_cell(&cells, options->columns[i], options->separator)) {
            return false;
        }
    }
    return cells.size == 0;
}

bool format_is_reordered_header(const struct format *format, leat_bytes line)
{
    if (!takes_header(format, line)) {
        return false;
    }
    const struct format_options *options = &format->options;
    const char separator[] = {options->separator, 0};
    leat_bytes cells = cells_of(line);
    size_t column = skip_name(&cells, options, NULL), count = 0;
    if (column == options->column_count) {
        return false;
    }
    bool *seen = memory_allocate(options->column_count * sizeof *seen);
    while (column < options->column_count) {
        seen[column] = true;
        count++;
        column = count < options->column_count && skip_text(&cells, separator)
                     ? skip_name(&cells, options, seen)
                     : options->column_count;
    }
    free(seen);
    return count == options->column_count && cells.size == 0 && !format_is_header_row(format, line);
}
