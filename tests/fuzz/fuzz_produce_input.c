/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The readers of `produce`; the first byte chooses one, and its options. The parsers of CSV,
 * objects and lines give the same records and the same refusal whether the text comes whole or
 * byte by byte, and the first two give only valid JSON. The stream unpacks and converts any bytes
 * or refuses them.
 */
#include "cli/input/csv.h"
#include "cli/input/lines.h"
#include "cli/input/objects.h"
#include "cli/input/stream.h"
#include "leat/json.h"

#include "fuzz_input.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum reader { CSV, OBJECTS, LINES, STREAM, READERS };

/* Appends each record with its line, and then how the input ended. */
static void parse(uint8_t choice, struct bytes text, size_t step, struct buffer *seen)
{
    enum reader reader = (enum reader)(choice % READERS);
    unsigned variant = choice / READERS % 4;
    struct csv *csv = csv_create(
        &(struct csv_options){.separator = variant == 1 ? ';' : 0, .tabs_expected = variant == 2});
    struct objects *objects = objects_create();
    struct lines *lines = lines_create((enum lines_mode)variant);
    struct window window = {.text = text.data, .line = 1};
    struct error error = {0};
    enum status status = STATUS_RETRY;
    for (size_t left = text.size; status == STATUS_OK || status == STATUS_RETRY;) {
        if (status == STATUS_RETRY) {
            ensure(!window.ended);
            size_t size = step < left ? step : left;
            window.size += size;
            window.ended = size == 0;
            left -= size;
        }
        struct parsed parsed = {0};
        status = reader == CSV       ? csv_next(csv, &window, &parsed, &error)
                 : reader == OBJECTS ? objects_next(objects, &window, &parsed, &error)
                                     : lines_next(lines, &window, &parsed, &error);
        if (status == STATUS_OK) {
            size_t at = 0;
            leat_bytes value = {parsed.text.data, parsed.text.size};
            ensure(reader == LINES || leat_json_scan(value, NULL, 0, &at) == NULL);
            buffer_format(seen, "%" PRIu64 ":%zu:", parsed.line, value.size);
            buffer_append(seen, value.data, value.size);
        }
    }
    if (status != STATUS_NOT_FOUND) {
        fuzz_check_refusal(status, &error);
        ensure(strncmp(error.text, "line ", 5) == 0);
        buffer_append(seen, error.text, strcspn(error.text, ":"));
    }
    csv_destroy(csv);
    objects_destroy(objects);
    lines_destroy(lines);
}

static void check_stream(uint8_t choice, struct bytes bytes)
{
    static const char *const encodings[] = {NULL, "windows-1252", "UTF-16LE", NULL};
    unsigned variant = choice / READERS % 4;
    const struct stream_options options = {.encoding = encodings[variant],
                                           .raw = variant == 3,
                                           .gzip = variant != 3,
                                           .text_only = true,
                                           .size = UINT64_MAX,
                                           .copy = -1};
    int file = memfd_create("input", MFD_CLOEXEC);
    ensure(file >= 0 && pwrite(file, bytes.data, bytes.size, 0) == (ssize_t)bytes.size);
    struct window window;
    struct stream *stream = stream_open(file, &options, &window);
    struct error error = {0};
    enum status status = STATUS_OK;
    while (status == STATUS_OK && !window.ended) {
        window_take(&window, options.raw ? 0 : window.size, 0);
        status = stream_fill(stream, &window, 0, &error);
    }
    if (status != STATUS_OK) {
        fuzz_check_refusal(status, &error);
    }
    /* Raw bytes pass whole, unless they are a known binary file, of which none pass. */
    if (options.raw && status == STATUS_OK) {
        ensure(bytes_equal((struct bytes){window.text, window.size}, bytes));
    } else if (options.raw) {
        ensure(window.size == 0 && strstr(error.text, "this is not text but ") != NULL);
    }
    stream_close(stream);
    (void)close(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input input = {data, size > FUZZ_INPUT_MOST ? FUZZ_INPUT_MOST : size};
    uint8_t choice = fuzz_byte(&input);
    void *copy = fuzz_exact((struct bytes){input.at, input.left});
    struct bytes text = {copy, input.left};
    if (choice % READERS == STREAM) {
        check_stream(choice, text);
    } else {
        struct buffer whole = {0};
        struct buffer trickled = {0};
        parse(choice, text, SIZE_MAX, &whole);
        parse(choice, text, 1, &trickled);
        ensure(bytes_equal((struct bytes){buffer_text(&whole), whole.size},
                           (struct bytes){buffer_text(&trickled), trickled.size}));
        buffer_finish(&whole);
        buffer_finish(&trickled);
    }
    free(copy);
    return 0;
}
