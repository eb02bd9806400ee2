/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *prefix* is the count of a file's first records and their checksum. A file's position is the
 * prefix that has been written, stored under the real path. Its *identity* is its inode and birth
 * time, which a rename keeps.
 *
 * The first pass checks each file, and looks for the longest stored prefix that it begins with and
 * that has its path, its path with or without .gz, or its identity. Equal content alone proves
 * nothing, because two deliveries may be equal. Nor does a path whose former file is known to have
 * another name now. The second pass writes what follows that prefix.
 */
#include "cli/resume/from_files.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/produce_input.h"
#include "cli/stop.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

enum { WAIT_MS = 100, STOP_EVERY = 4096, IDENTITY_SIZE = 64 };

struct prefix {
    uint64_t count;
    uint32_t checksum;
};

struct position {
    struct prefix prefix;
    const char *key, *identity;
};

struct file {
    const struct reader_options *options;
    struct produce_input *passes; /* NULL if the command line has named the file before */
    char *key;
    char identity[IDENTITY_SIZE]; /* "" if the file system has no birth times */
    struct position stored;       /* under this path; its count is 0 if there is none */
    struct position start;        /* what the file continues; its count is 0 for a new file */
    struct position namesake;     /* the longest match that has the path, but not the identity */
    uint32_t first_checksum;      /* of the first record */
    bool repeats;                 /* An earlier argument is the same file. */
    const struct position *twin;  /* of another file with the same beginning; may be NULL */
    struct prefix read;           /* in the current pass */
};

struct files {
    struct loader *loader;
    struct file *items;
    size_t count;
    json_t *stored;             /* This copy of the positions owns their strings. */
    struct position *positions; /* in the order of their prefixes */
    size_t position_count;
};

/* ---- Positions ---- */

static uint32_t checksum_number(uint32_t checksum, int64_t number)
{
    uint8_t bytes[sizeof number];
    put_u64(bytes, (uint64_t)number);
    return hash_crc32c(checksum, bytes, sizeof bytes);
}

static uint32_t checksum_bytes(uint32_t checksum, struct bytes bytes)
{
    checksum = checksum_number(checksum, bytes.data == NULL ? -1 : (int64_t)bytes.size);
    return hash_crc32c(checksum, bytes.data, bytes.size);
}

/* The checksum is stored, so it must never change. It precedes the topic's format, whose bytes
 * depend on the ids of a registry. */
static void extend(struct prefix *prefix, const struct record_input *record)
{
    uint32_t checksum = checksum_bytes(prefix->checksum, record->key);
    checksum = checksum_bytes(checksum, record->value);
    checksum = checksum_number(checksum, record->timestamp_ms);
    for (uint32_t i = 0; i < record->header_count; i++) {
        checksum = checksum_bytes(checksum, bytes_of(record->headers[i].name));
        checksum = checksum_bytes(checksum, record->headers[i].value);
    }
    *prefix = (struct prefix){prefix->count + 1, checksum};
}

static int compare_prefixes(const void *left, const void *right)
{
    const struct prefix *a = left;
    const struct prefix *b = right;
    if (a->count != b->count) {
        return a->count < b->count ? -1 : 1;
    }
    return (a->checksum > b->checksum) - (a->checksum < b->checksum);
}

static struct position position_of(const char *key, const json_t *value)
{
    const char *identity = json_string_value(json_object_get(value, "identity"));
    struct prefix prefix = {(uint64_t)json_integer_value(json_object_get(value, "records")),
                            (uint32_t)json_integer_value(json_object_get(value, "checksum"))};
    return (struct position){prefix, key, identity == NULL ? "" : identity};
}

static json_t *position_json(struct prefix prefix, const char *identity)
{
    return json_pack("{sIsIss}", "records", (json_int_t)prefix.count, "checksum",
                     (json_int_t)prefix.checksum, "identity", identity);
}

static void mark(const struct files *files, const struct file *file, struct prefix prefix)
{
    loader_mark(files->loader, file->key, position_json(prefix, file->identity));
}

static void list_positions(struct files *files)
{
    const char *topic = loader_target(files->loader)->name;
    size_t size = strlen(topic);
    files->stored = json_copy(loader_positions(files->loader));
    ensure(files->stored != NULL);
    files->positions = memory_allocate(json_object_size(files->stored) * sizeof *files->positions);
    const char *key = NULL;
    json_t *value = NULL;
    json_object_foreach(files->stored, key, value)
    {
        if (strncmp(key, topic, size) == 0 && strncmp(key + size, " /", 2) == 0) {
            files->positions[files->position_count++] = position_of(key, value);
        }
    }
    qsort(files->positions, files->position_count, sizeof *files->positions, compare_prefixes);
}

static struct bytes without_gz(const char *key)
{
    return (struct bytes){key, strlen(key) - (file_kind_of(key).gzip ? strlen(".gz") : 0)};
}

static void read_identity(const char *name, char identity[IDENTITY_SIZE])
{
    identity[0] = 0;
    struct statx facts;
    if (statx(AT_FDCWD, name, 0, STATX_INO | STATX_BTIME, &facts) == 0 &&
        (facts.stx_mask & STATX_BTIME) != 0 && facts.stx_btime.tv_sec != 0) {
        (void)snprintf(identity, IDENTITY_SIZE, "%" PRIu64 "@%" PRId64 ".%09" PRIu32,
                       (uint64_t)facts.stx_ino, (int64_t)facts.stx_btime.tv_sec,
                       facts.stx_btime.tv_nsec);
    }
}

static bool has_identity(const struct file *file, const struct position *position)
{
    return file->identity[0] != 0 && strcmp(file->identity, position->identity) == 0;
}

/* Notes the positions that equal what has been read of the file. */
static void match(const struct files *files, struct file *file)
{
    const struct position *end = files->positions + files->position_count;
    const struct position *at =
        bsearch(&file->read, files->positions, files->position_count, sizeof *at, compare_prefixes);
    if (at == NULL) {
        return;
    }
    while (at > files->positions && compare_prefixes(at - 1, &file->read) == 0) {
        at--;
    }
    for (; at < end && compare_prefixes(at, &file->read) == 0; at++) {
        if (has_identity(file, at)) {
            file->start = *at;
            continue;
        }
        file->twin = at;
        if (bytes_equal(without_gz(at->key), without_gz(file->key))) {
            file->namesake = *at;
        }
    }
}

/* ---- Passes ---- */

static enum status check_record(const struct files *files, struct file *file,
                                struct record_input *record, uint64_t line, struct error *error)
{
    const struct produce_target *target = loader_target(files->loader);
    match(files, file);
    if (file->read.count == 1) {
        file->first_checksum = file->read.checksum;
    }
    bool written = file->read.count <= file->stored.prefix.count &&
                   strcmp(file->identity, file->stored.identity) == 0;
    if (!written && (produce_target_encode(target, record, error) != STATUS_OK ||
                     produce_target_check(target, record, error) != STATUS_OK)) {
        return error_prefix(error, "%s: line %" PRIu64, file->options->name, line);
    }
    return STATUS_OK;
}

static enum status write_record(const struct files *files, const struct file *file,
                                const struct record_input *record, uint64_t line,
                                struct error *error)
{
    const struct prefix *start = &file->start.prefix;
    if (file->read.count == start->count && file->read.checksum != start->checksum) {
        return error_set(error, STATUS_FATAL, ERROR_IO, "%s: it changed after it was checked",
                         file->options->name);
    }
    if (file->read.count <= start->count) {
        return STATUS_OK;
    }
    TRY(loader_add(files->loader, *record, file->options->name, line, error));
    if (!loader_is_due(files->loader)) {
        return STATUS_OK;
    }
    mark(files, file, file->read);
    TRY(loader_commit(files->loader, error));
    return loader_check_successor(files->loader, error);
}

static enum status read_records(const struct files *files, struct file *file, enum pass pass,
                                struct reader *reader, struct error *error)
{
    const char *name = file->options->name;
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
        extend(&file->read, &record);
        if (writing && reader_lacks_newline(reader)) {
            log_warn("produce",
                     "%s: line %" PRIu64
                     " has no newline and is taken as complete; give --resume only finished files",
                     name, line);
        }
        TRY(writing ? write_record(files, file, &record, line, error)
                    : check_record(files, file, &record, line, error));
    }
}

static enum status read_file(const struct files *files, struct file *file, enum pass pass,
                             struct error *error)
{
    struct topic_format *format = loader_target(files->loader)->format;
    const struct format *cells = NULL;
    if (file->options->format == RECORD_CSV && format != NULL) {
        TRY(topic_format_take_cells(format, &cells, error));
    }
    struct reader *reader = NULL;
    file->read = (struct prefix){0};
    enum status status = produce_input_begin(file->passes, pass, cells, &reader, error) == STATUS_OK
                             ? read_records(files, file, pass, reader, error)
                             : error_prefix(error, "%s", file->options->name);
    produce_input_end(file->passes);
    return status;
}

/* ---- All files ---- */

/* `seen` is the set of the keys of earlier arguments. */
static enum status check_file(const struct files *files, struct file *file, json_t *seen,
                              struct error *error)
{
    const char *name = file->options->name;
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
    read_identity(name, file->identity);
    file->stored = position_of(file->key, json_object_get(files->stored, file->key));
    file->passes = produce_input_create(name, file->options);
    if (file->stored.prefix.count > 0) {
        produce_input_defer_warnings(file->passes);
    }
    return read_file(files, file, PASS_CHECK, error);
}

static bool was_renamed(const struct file *file)
{
    return file->start.prefix.count > 0 && has_identity(file, &file->start) &&
           strcmp(file->start.key, file->key) != 0;
}

/* Lets each file that has replaced its namesake go on from there. After a rotation the namesake's
 * position belongs to the renamed file, even if the new one begins with the same records. */
static void continue_namesakes(const struct files *files)
{
    json_t *renamed = json_object();
    for (const struct file *file = files->items; file < files->items + files->count; file++) {
        if (was_renamed(file)) {
            ensure(json_object_set_new(renamed, file->identity, json_true()) == 0);
        }
    }
    for (struct file *file = files->items; file < files->items + files->count; file++) {
        if (file->namesake.prefix.count > file->start.prefix.count && !was_renamed(file) &&
            json_object_get(renamed, file->namesake.identity) == NULL) {
            file->start = file->namesake;
        }
    }
    json_decref(renamed);
}

/* Compares a file with the earlier one that has this `alias`. `seen` maps aliases to indexes. */
static enum status check_alias(const struct files *files, struct file *file, struct bytes alias,
                               json_t *seen, struct error *error)
{
    if (alias.size == 0 || file->read.count == file->start.prefix.count) {
        return STATUS_OK;
    }
    const json_t *index = json_object_getn(seen, alias.data, alias.size);
    if (index == NULL) {
        ensure(json_object_setn_new_nocheck(seen, alias.data, alias.size,
                                            json_integer(file - files->items)) == 0);
        return STATUS_OK;
    }
    const struct file *earlier = &files->items[json_integer_value(index)];
    if (compare_prefixes(&earlier->read, &file->read) == 0) {
        file->repeats = true;
    } else if (earlier->first_checksum == file->first_checksum) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "%s and %s are two versions of one file; name only one of them",
                         earlier->options->name, file->options->name);
    }
    return STATUS_OK;
}

/* Finds files with new records that are named twice: by hard links, or with and without .gz. */
static enum status check_aliases(const struct files *files, struct error *error)
{
    enum status status = STATUS_OK;
    json_t *seen = json_object();
    for (size_t i = 0; i < files->count && status == STATUS_OK; i++) {
        struct file *file = &files->items[i];
        status = check_alias(files, file, bytes_of(file->identity), seen, error);
        if (status == STATUS_OK) {
            status = check_alias(files, file, without_gz(file->key), seen, error);
        }
    }
    json_decref(seen);
    return status;
}

/* A path may get a new beginning only by a rotation: the file has come from another path, or the
 * former file is among the arguments under its new name. */
static bool has_changed(const struct files *files, const struct file *file)
{
    if (file->start.prefix.count >= file->stored.prefix.count ||
        (file->start.prefix.count > 0 && has_identity(file, &file->start) &&
         !has_identity(file, &file->stored))) {
        return false;
    }
    for (const struct file *other = files->items; other < files->items + files->count; other++) {
        if (has_identity(other, &file->stored) &&
            other->start.prefix.count >= file->stored.prefix.count) {
            return false;
        }
    }
    return true;
}

static enum status check_files(const struct files *files, struct error *error)
{
    bool untouched = loader_written(files->loader) == 0;
    enum status status = STATUS_OK;
    json_t *seen = json_object();
    for (size_t i = 0; i < files->count && status == STATUS_OK; i++) {
        status = check_file(files, &files->items[i], seen, error);
    }
    json_decref(seen);
    if (status == STATUS_OK) {
        continue_namesakes(files);
        status = check_aliases(files, error);
    }
    if (status != STATUS_OK) {
        struct error cause = *error;
        return error_set(error, status, cause.code, "%s%s", cause.text,
                         untouched ? " (nothing was written)" : "");
    }
    for (const struct file *file = files->items; file < files->items + files->count; file++) {
        if (has_changed(files, file)) {
            AUTO(buffer_finish) struct buffer count = {0};
            text_print_count(&count, (int64_t)file->stored.prefix.count);
            return error_set(
                error, STATUS_FATAL, ERROR_MISMATCH,
                "%s: its first %s records are not those that were written%s. Rename it to write "
                "all of it, or restore its beginning and the options that it was read with",
                file->options->name, buffer_text(&count), untouched ? "; nothing was written" : "");
        }
    }
    return STATUS_OK;
}

/* Moves the positions of renamed files, so that a new file under an old path starts at zero. All
 * go into the first commit, because one may replace the position of another. */
static void mark_renames(const struct files *files)
{
    for (const struct file *file = files->items; file < files->items + files->count; file++) {
        if (!was_renamed(file)) {
            continue;
        }
        char identity[IDENTITY_SIZE];
        read_identity(strchr(file->start.key, '/'), identity);
        if (strcmp(identity, file->identity) != 0) { /* A hard link keeps its position. */
            loader_mark(files->loader, file->start.key, position_json((struct prefix){0}, ""));
        }
    }
    for (const struct file *file = files->items; file < files->items + files->count; file++) {
        if (compare_prefixes(&file->start, &file->stored) != 0 ||
            (file->stored.prefix.count > 0 && strcmp(file->identity, file->stored.identity) != 0)) {
            mark(files, file, file->start.prefix);
        }
    }
}

static enum status write_files(const struct files *files, struct error *error)
{
    mark_renames(files);
    for (struct file *file = files->items; file < files->items + files->count; file++) {
        if (file->read.count == file->start.prefix.count) {
            continue;
        }
        if (!file->repeats && file->start.prefix.count == 0 && file->twin != NULL) {
            log_warn("produce",
                     "%s begins with the records that were written from %s; it is another file, so "
                     "all of it is written",
                     file->options->name, strchr(file->twin->key, '/'));
        }
        TRY(file->repeats ? STATUS_OK : read_file(files, file, PASS_WRITE, error));
        mark(files, file, file->read);
    }
    return loader_commit(files->loader, error);
}

enum status from_files(struct loader *loader, const struct reader_options *inputs, size_t count,
                       struct error *error)
{
    struct files files = {
        .loader = loader, .items = memory_allocate(count * sizeof *files.items), .count = count};
    for (size_t i = 0; i < count; i++) {
        files.items[i].options = &inputs[i];
    }
    list_positions(&files);
    enum status status = check_files(&files, error);
    status = status == STATUS_OK ? write_files(&files, error) : status;
    for (size_t i = 0; i < count; i++) {
        produce_input_destroy(files.items[i].passes);
        free(files.items[i].key);
    }
    free(files.items);
    free(files.positions);
    json_decref(files.stored);
    return status;
}
