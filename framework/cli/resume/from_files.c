/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Loads files in two passes. The first checks each file, and finds the stored positions
 * (file_position.h) that it begins with. succession.c then chooses the one that the file continues.
 * The second pass writes the records after that position.
 *
 * A position also counts the rows of CSV that are skipped, such as a repeated header.
 */
#include "cli/resume/from_files.h"

#include "base/log.h"
#include "cli/resume/succession.h"
#include "cli/stop.h"
#include "leat/json.h"

#include <errno.h>
#include <inttypes.h>

enum { WAIT_MS = 100, STOP_EVERY = 4096 };

struct files {
    struct loader *loader;
    struct succession succession;
};

static void mark(const struct files *files, struct file *file, struct prefix prefix)
{
    struct position position = {prefix,       file->key,         file->identity,
                                file->ending, file->start.signs, file->start.decimal};
    if (prefix.count > file->start.prefix.count) {
        decimal_signs_lend(&file->signs, &position);
    }
    loader_mark(files->loader, file->key, position_json(&position));
}

/* ---- Passes ---- */

/* Half an object or array is not JSON, while half a number or a row looks whole. */
static bool is_whole_json(const struct file *file, struct bytes value)
{
    const char *text = value.data;
    bool is_closed = value.size > 0 && strchr("}]\"", text[value.size - 1]) != NULL;
    return file->options.format == RECORD_JSON ||
           (file->options.format != RECORD_CSV && is_closed &&
            leat_json_scan((leat_bytes){text, value.size}, NULL, 0, &(size_t){0}) == NULL);
}

/* Returns whether the last record needs an option, and notes why. */
static bool note_doubt(struct file *file, const struct reader *reader, struct bytes value,
                       uint64_t line)
{
    if (reader_doubt(reader) != NULL) {
        file->doubt = *reader_doubt(reader);
    } else if (!file->options.is_finished && reader_lacks_newline(reader) &&
               !is_whole_json(file, value)) {
        (void)line_error(&file->doubt, line,
                         "it has no newline, so it may be half written; call again when it is "
                         "complete, or give --finished if nothing writes the files");
    } else {
        return false;
    }
    file->doubted = file->read.count;
    return true;
}

static enum status check_record(const struct files *files, struct file *file,
                                const struct reader *reader, struct record_input *record,
                                uint64_t line, struct error *error)
{
    const struct produce_target *target = loader_target(files->loader);
    succession_match(&files->succession, file);
    if (file->read.count == 1) {
        file->first_checksum = file->read.checksum;
    }
    bool written = file->read.count <= file->stored.prefix.count &&
                   strcmp(file->identity, file->stored.identity) == 0;
    if (note_doubt(file, reader, record->value, line) || reader_is_skipped(reader)) {
        return STATUS_OK;
    }
    if (!written && (produce_target_encode(target, record, error) != STATUS_OK ||
                     produce_target_check(target, record, error) != STATUS_OK)) {
        return error_prefix(error, "%s: line %" PRIu64, file->options.name, line);
    }
    return STATUS_OK;
}

static enum status write_record(const struct files *files, struct file *file,
                                const struct reader *reader, const struct record_input *record,
                                uint64_t line, struct error *error)
{
    const struct prefix *start = &file->start.prefix;
    if (file->read.count == start->count && file->read.checksum != start->checksum) {
        return error_set(error, STATUS_FATAL, ERROR_IO, "%s: it changed after it was checked",
                         file->options.name);
    }
    if (file->read.count <= start->count || reader_is_skipped(reader)) {
        return STATUS_OK;
    }
    TRY(loader_add(files->loader, *record, file->options.name, line, error));
    if (!loader_is_due(files->loader)) {
        return STATUS_OK;
    }
    mark(files, file, file->read);
    TRY(loader_commit(files->loader, error));
    return loader_check_successor(files->loader, error);
}

/* PASS_ONLY reads no further than the file's start, and only makes the checksum. */
static enum status read_records(const struct files *files, struct file *file, enum pass pass,
                                struct reader *reader, struct error *error)
{
    const char *name = file->options.name;
    bool writing = pass == PASS_WRITE;
    for (uint64_t turn = 0;; turn++) {
        if (turn % STOP_EVERY == 0) {
            produce_input_show(file->passes, writing ? "writing" : "reading");
            if (stop_asked()) {
                return error_set(error, STATUS_FATAL, ERROR_STOPPED,
                                 "stopped before the end; the same call writes the rest");
            }
        }
        struct record_input record;
        uint64_t line = 0;
        enum status status = reader_next(reader, WAIT_MS, &record, &line, error);
        if (status != STATUS_OK && status != STATUS_RETRY) {
            return status == STATUS_NOT_FOUND ? STATUS_OK : error_prefix(error, "%s", name);
        }
        if (status == STATUS_RETRY ||
            produce_target_skips_header(loader_target(files->loader), &record, line,
                                        writing ? name : NULL)) {
            continue;
        }
        const struct record_input untyped = reader_untyped(reader, &record);
        prefix_extend(&file->read, &untyped);
        if (pass == PASS_ONLY && file->read.count == file->start.prefix.count) {
            return STATUS_OK;
        }
        TRY(writing              ? write_record(files, file, reader, &record, line, error)
            : pass == PASS_CHECK ? check_record(files, file, reader, &record, line, error)
                                 : STATUS_OK);
    }
}

static enum status read_file(const struct files *files, struct file *file, enum pass pass,
                             struct error *error)
{
    struct topic_format *format = loader_target(files->loader)->format;
    struct cell_types cells = {0};
    if (file->options.format == RECORD_CSV && format != NULL) {
        TRY(topic_format_take_cells(format, &cells, error));
    }
    if (pass == PASS_CHECK && produce_input_survey(file->passes, cells, error) != STATUS_OK) {
        return error_prefix(error, "%s", file->options.name);
    }
    struct reader *reader = NULL;
    file->read = (struct prefix){0};
    enum status status = produce_input_begin(file->passes, pass, cells, &reader, error) == STATUS_OK
                             ? read_records(files, file, pass, reader, error)
                             : error_prefix(error, "%s", file->options.name);
    if (status == STATUS_OK && pass == PASS_CHECK) {
        decimal_signs_read(&file->signs, reader_columns(reader));
    }
    produce_input_end(file->passes);
    return status;
}

/* A file that cannot be parsed does not begin with the prefix. */
static enum status probe(void *self, const struct file *like, const struct position *position,
                         bool *begins, struct error *error)
{
    struct file file = {.options = like->options, .start = *position};
    file.options.name = position_path(position);
    file.options.stream.gzip = file_kind_of(position->key).gzip || !file.options.stream.raw;
    file.passes = produce_input_create(file.options.name, &file.options);
    produce_input_defer_warnings(file.passes);
    enum status status = read_file(self, &file, PASS_ONLY, error);
    produce_input_destroy(file.passes);
    *begins = prefix_compare(&file.read, &position->prefix) == 0;
    return status == STATUS_BAD_RECORD ? STATUS_OK : status;
}

/* ---- All files ---- */

/* `seen` is the set of the keys of earlier arguments. */
static enum status check_file(const struct files *files, struct file *file, json_t *seen,
                              struct error *error)
{
    const char *name = file->options.name;
    char *path = realpath(name, NULL);
    if (path == NULL) {
        return error_set(error, STATUS_FATAL, ERROR_IO, "%s: %s", name, strerror(errno));
    }
    file->key = memory_format("%s %s", loader_target(files->loader)->name, path);
    free(path);
    if (json_object_get(seen, file->key) != NULL) {
        return STATUS_OK;
    }
    ensure(json_object_set_new_nocheck(seen, file->key, json_true()) == 0);
    (void)identity_read(name, file->identity);
    file->stored = position_of(file->key, json_object_get(files->succession.stored, file->key));
    file->ending = succession_ending(&files->succession, file);
    struct file_kind kind = file_kind_of(file->ending);
    file->options.format = file->options.by_ending ? kind.format : file->options.format;
    file->options.tabs_expected = kind.tabs;
    file->passes = produce_input_create(name, &file->options);
    if (file->stored.prefix.count > 0) {
        produce_input_defer_warnings(file->passes);
    }
    return read_file(files, file, PASS_CHECK, error);
}

static enum status check_files(const struct files *files, struct error *error)
{
    const struct succession *succession = &files->succession;
    bool untouched = loader_written(files->loader) == 0;
    enum status status = STATUS_OK;
    json_t *seen = json_object();
    for (size_t i = 0; i < succession->file_count && status == STATUS_OK; i++) {
        status = check_file(files, &succession->files[i], seen, error);
    }
    json_decref(seen);
    if (status != STATUS_OK) {
        struct error cause = *error;
        return error_set(error, status, cause.code, "%s%s", cause.text,
                         untouched ? " (nothing was written)" : "");
    }
    TRY(succession_decide(succession, untouched ? "; nothing was written" : "", error));
    for (size_t i = 0; i < succession->file_count; i++) {
        struct file *file = &succession->files[i];
        if (file->doubted > file->start.prefix.count ||
            (file->read.count > file->start.prefix.count &&
             decimal_signs_continue(&file->signs, &file->start, &file->doubt) != STATUS_OK)) {
            return error_set(error, STATUS_BAD_RECORD, ERROR_OTHER, "%s: %s%s", file->options.name,
                             file->doubt.text, untouched ? " (nothing was written)" : "");
        }
    }
    return STATUS_OK;
}

/* Moves the positions of renamed and rotated files, so that a new file under an old path starts at
 * zero. All go into the first commit, because one may replace the position of another. */
static void mark_moves(const struct files *files)
{
    struct file *first = files->succession.files;
    const struct file *end = first + files->succession.file_count;
    for (const struct file *file = first; file < end; file++) {
        if (!file->has_moved) {
            continue;
        }
        char identity[IDENTITY_SIZE];
        (void)identity_read(position_path(&file->start), identity);
        if (identity[0] == 0 ||
            strcmp(identity, file->identity) != 0) { /* A hard link keeps its position. */
            const struct position none = {.identity = "", .ending = file->ending};
            loader_mark(files->loader, file->start.key, position_json(&none));
        }
    }
    for (struct file *file = first; file < end; file++) {
        bool differs =
            prefix_compare(&file->start, &file->stored) != 0 ||
            (file->stored.prefix.count > 0 && strcmp(file->identity, file->stored.identity) != 0);
        if (file->has_moved || (differs && !file->is_left_out)) {
            mark(files, file, file->start.prefix);
        }
    }
}

static enum status write_files(const struct files *files, struct error *error)
{
    mark_moves(files);
    for (size_t i = 0; i < files->succession.file_count; i++) {
        struct file *file = &files->succession.files[i];
        if (file->read.count == file->start.prefix.count) {
            continue;
        }
        if (!file->repeats && file->start.prefix.count == 0 && file->twin != NULL) {
            log_warn("produce",
                     "%s begins with the records that were written from %s; it is another file, so "
                     "all of it is written",
                     file->options.name, position_path(file->twin));
        } else if (!file->repeats && file->replaces) {
            log_warn("produce",
                     "%s has replaced the file that was loaded under this name, as after a "
                     "rotation; it is another file, so all of it is written",
                     file->options.name);
        }
        TRY(file->repeats ? STATUS_OK : read_file(files, file, PASS_WRITE, error));
        mark(files, file, file->read);
    }
    return loader_commit(files->loader, error);
}

enum status from_files(struct loader *loader, const struct reader_options *inputs, size_t count,
                       struct error *error)
{
    struct file *items = memory_allocate(count * sizeof *items);
    struct files files = {loader,
                          {.files = items, .file_count = count, .probe = probe, .self = &files}};
    for (size_t i = 0; i < count; i++) {
        items[i].options = inputs[i];
        items[i].options.gives_all_rows = true;
    }
    succession_load(&files.succession, loader_positions(loader), loader_target(loader)->name);
    enum status status = check_files(&files, error);
    status = status == STATUS_OK ? write_files(&files, error) : status;
    succession_finish(&files.succession);
    for (size_t i = 0; i < count; i++) {
        produce_input_destroy(items[i].passes);
        decimal_signs_finish(&items[i].signs);
        free(items[i].key);
    }
    free(items);
    return status;
}
