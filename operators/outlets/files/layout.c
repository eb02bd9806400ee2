/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/layout.h"

#include "base/try.h"
#include "base/unchanged.h"
#include "http_base/line.h"
#include "outlets/tombstones.h"
#include "record/extensions/sink_revision.h"
#include "record/extensions/wording.h"
#include "record/net/percent.h"
#include "record/partitioner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NULL_TEXT "__HIVE_DEFAULT_PARTITION__"

enum {
    LONGEST_SEGMENT = 255, /* of most file systems */
    LONGEST_NAME = 1024,   /* of S3 */
    NUMBERS_SIZE = 64,     /* -PARTITION-B-V */
    SHORTEST_BASE = 45,    /* of /TOPIC-PARTITION-B-V.jsonl */
    HOUR_MS = 3600000,
    RECORDS_PER_CHAIN = 16
};

/* The records with the same hour and values, for which `path` is filled only once. Several groups
   may have the same name. */
struct group {
    struct group *next; /* in its chain of the hash table */
    int64_t hour;
    const char *name;
    size_t count;
    struct file *file;
    struct query_value values[];
};

/* Where a record goes. Its group is NULL if it is skipped or fails. */
struct placement {
    struct group *group;
    const struct row *row;
};

/* One call of layout_divide. */
struct division {
    const struct layout *layout;
    bool as_0_3; /* Release 0.3.0 has fixed the batch, and may have written some of its files. */
    const char *base; /* the last segment of each name */
    struct query_value *values;
    struct group **chains;
    size_t chain_count, group_count;
};

/* ---- Paths ---- */

/* Readers such as Hive and Spark skip a directory that begins with a dot or an underscore. */
static char *encode_ascii(char *to, leat_bytes value, bool first)
{
    (void)first;
    if (value.size == 0) {
        return to;
    }
    to = leat_percent_encode(to, (leat_bytes){value.data, 1}, "-");
    return leat_percent_encode(to, (leat_bytes){(const char *)value.data + 1, value.size - 1},
                               "-._");
}

/* Spark takes each %XX for one character, so UTF-8 beyond ASCII stays as it is. */
static char *encode(char *to, leat_bytes value, bool first)
{
    const char *bytes = value.data;
    size_t valid_end = 0;
    for (size_t i = 0; i < value.size; i++) {
        if (i >= valid_end) {
            valid_end = i + leat_utf8_prefix(bytes + i, value.size - i);
        }
        const leat_bytes byte = {bytes + i, 1};
        if (i < valid_end && (bytes[i] & 0x80) != 0) {
            *to++ = bytes[i];
        } else {
            to = i == 0 ? encode_ascii(to, byte, first) : leat_percent_encode(to, byte, "-._");
        }
    }
    return to;
}

static const struct template_rules rules = {.label = "path",
                                            .kind = TEMPLATE_NAME,
                                            .dated = true,
                                            .null_text = NULL_TEXT,
                                            .encode = encode};
static const struct template_rules rules_of_0_3 = {.label = "path",
                                                   .kind = TEMPLATE_NAME,
                                                   .dated = true,
                                                   .null_text = NULL_TEXT,
                                                   .encode = encode_ascii};

/* Spark refuses a whole folder for one directory "NAME=", and writes an empty value as null itself.
   It skips a directory that begins with an underscore, unless that has a "=". */
static leat_bytes make_readable(leat_context *ctx, leat_bytes path)
{
    size_t segments = 1;
    for (const char *at = path.data; (at = strchr(at, '/')) != NULL; at++) {
        segments++;
    }
    char *text = leat_scratch(ctx, path.size + segments * sizeof NULL_TEXT);
    char *to = text;
    for (const char *at = path.data; segments-- > 0;) {
        size_t size = strcspn(at, "/");
        bool hidden =
            strncmp(at, NULL_TEXT, strlen(NULL_TEXT)) == 0 && memchr(at, '=', size) == NULL;
        to = hidden ? mempcpy(stpcpy(to, "%5F"), at + 1, size - 1) : mempcpy(to, at, size);
        to = size > 0 && at[size - 1] == '=' ? stpcpy(to, NULL_TEXT) : to;
        *to++ = at[size];
        at += size + 1;
    }
    return (leat_bytes){text, (size_t)(to - text) - 1};
}

/* What is wrong with a filled path, or NULL. */
static const char *find_fault(const char *path)
{
    for (size_t size = 0;; path += size + 1) {
        size = strcspn(path, "/");
        if (size == 0) {
            return "an empty segment";
        }
        if (size <= 2 && strspn(path, ".") == size) {
            return "a segment \".\" or \"..\"";
        }
        if (size > LONGEST_SEGMENT) {
            return "a segment of more than 255 bytes";
        }
        if (path[size] == 0) {
            return NULL;
        }
    }
}

/* What fails with the most harmless values would fail for each record, so it is a mistake. */
static leat_status check_path(const struct layout *layout, leat_context *ctx)
{
    struct query_value *values = leat_scratch(ctx, layout->query.count * sizeof *values);
    for (size_t i = 0; i < layout->query.count; i++) {
        values[i] = (struct query_value){.kind = QUERY_TEXT, .bytes = {"x", 1}};
    }
    leat_bytes path = {0};
    if (template_fill(layout->path, ctx, values, 0, &path) != LEAT_OK) {
        return LEAT_ERR_FATAL;
    }
    const char *fault = *(const char *)path.data == '/' ? "a leading \"/\"" : find_fault(path.data);
    if (fault == NULL && layout->prefix_size + path.size + SHORTEST_BASE > LONGEST_NAME) {
        fault = "too many bytes for a name of at most 1,024";
    }
    return fault == NULL ? LEAT_OK
                         : leat_fail(ctx, LEAT_ERR_FATAL,
                                     "\"path\" has %s; name directories below \"url\" or "
                                     "\"folder\", as in day=%%Y-%%m-%%d/country=:value.country",
                                     fault);
}

leat_status layout_open(struct layout *layout, leat_context *ctx)
{
    const char *text = leat_param_string(ctx, "path");
    if (layout->schema->count > 0) {
        layout->reader = row_reader_create(layout->schema, &layout->query);
        if (layout->reader == NULL) {
            return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
        }
    }
    leat_status status = template_read(ctx, &rules, text, &layout->query, &layout->path);
    layout->revision = leat_extension(ctx, LEAT_SINK_REVISION);
    layout->binds_value = query_reads_object(&layout->query);
    return status == LEAT_OK && *text != 0 ? check_path(layout, ctx) : status;
}

void layout_close(struct layout *layout)
{
    row_reader_destroy(layout->reader);
    template_free(layout->path);
    query_finish(&layout->query);
}

static leat_status make_name(const struct division *division, leat_context *ctx,
                             const leat_record *record, const char **name)
{
    const struct layout *layout = division->layout;
    leat_bytes path = {0};
    leat_status status =
        template_fill(layout->path, ctx, division->values, record->timestamp_ms, &path);
    *name = division->base;
    if (status != LEAT_OK || (path.size == 0 && template_is_constant(layout->path))) {
        return status;
    }
    path = division->as_0_3 ? path : make_readable(ctx, path);
    size_t size = path.size + 1 + strlen(division->base);
    const char *fault = find_fault(path.data);
    /* Without a parameter each record would fail, so the destination's refusal stops the run. */
    if (fault == NULL && layout->query.count > 0 && layout->prefix_size + size > LONGEST_NAME) {
        fault = "a name of more than 1,024 bytes";
    }
    if (fault != NULL) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "\"path\" gives %s: \"%s\"", fault,
                         leat_utf8_excerpt(path.data, path.size).text);
    }
    char *text = leat_scratch(ctx, size + 1);
    (void)stpcpy(stpcpy(mempcpy(text, path.data, path.size), "/"), division->base);
    *name = text;
    return LEAT_OK;
}

/* ---- Groups ---- */

static bool is_same(const struct query_value *a, const struct query_value *b, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        size_t size = a[i].bytes.size;
        if (a[i].kind != b[i].kind || size != b[i].bytes.size ||
            (size > 0 && memcmp(a[i].bytes.data, b[i].bytes.data, size) != 0)) {
            return false;
        }
    }
    return true;
}

/* Finds or adds the group of the record whose values are bound. */
static leat_status find_group(struct division *division, leat_context *ctx,
                              const leat_record *record, struct group **found)
{
    size_t count = division->layout->query.count;
    bool timed = template_is_dated(division->layout->path) && record->timestamp_ms >= 0;
    int64_t hour = timed ? record->timestamp_ms / HOUR_MS : -1;
    uint32_t hash = (uint32_t)hour;
    for (size_t i = 0; i < count; i++) {
        hash = 31 * hash +
               leat_murmur2(division->values[i].bytes.data, division->values[i].bytes.size);
    }
    struct group **link = &division->chains[hash % division->chain_count];
    while (*link != NULL &&
           ((*link)->hour != hour || !is_same((*link)->values, division->values, count))) {
        link = &(*link)->next;
    }
    if (*link == NULL) {
        const char *name = NULL;
        TRY(make_name(division, ctx, record, &name));
        *link = leat_scratch(ctx, sizeof **link + count * sizeof *division->values);
        **link = (struct group){.hour = hour, .name = name};
        memcpy((*link)->values, division->values, count * sizeof *division->values);
        division->group_count++;
    }
    *found = *link;
    (*found)->count++;
    return LEAT_OK;
}

/* A file has no older row whose value could stay, so a large value that Debezium has left out would
   read as null. So the record fails if a column or its JSON lacks the value. */
static leat_status check_unchanged(const struct schema *schema, leat_context *ctx,
                                   const leat_record *record)
{
    for (size_t i = 0; i < schema->count; i++) {
        TRY(unchanged_check(ctx, record, schema->columns[i].name));
        if (unchanged_find(record, schema->columns[i].name).kind == LEAT_JSON_OBJECT) {
            return unchanged_fail(ctx, record, "the file");
        }
    }
    return schema->count == 0 ? unchanged_check_whole(ctx, record, "the file") : LEAT_OK;
}

static leat_status fail_tombstone(const struct layout *layout, leat_context *ctx)
{
    char other[sizeof(struct leat_words) + 64];
    (void)snprintf(
        other, sizeof other, ", or to keep them, %s%s",
        leat_words_advise(ctx, "params.lines", "record", "write \"lines\": \"record\"").text,
        layout->reader == NULL
            ? ""
            : leat_words_either(ctx, " in place of \"parquet\"", " in place of params.parquet"));
    return tombstones_fail(ctx, "a file of values cannot delete a row", other);
}

static leat_status place(struct division *division, leat_context *ctx, const leat_record *record,
                         struct placement *placement)
{
    const struct layout *layout = division->layout;
    if (record->value.data == NULL && layout->skips_tombstones) {
        return LEAT_OK;
    }
    if (record->value.data == NULL && layout->values) {
        return fail_tombstone(layout, ctx);
    }
    if (layout->values && unchanged_note(record).data != NULL) {
        TRY(check_unchanged(layout->schema, ctx, record));
    }
    if (layout->reader != NULL) {
        TRY(row_read(layout->reader, ctx, record->value, &placement->row));
    } else if (layout->values && !layout->binds_value) {
        TRY(line_check(ctx, record->value));
    }
    if (layout->query.count > 0) {
        TRY(query_bind(&layout->query, ctx, record, division->values));
    }
    return find_group(division, ctx, record, &placement->group);
}

/* ---- Files ---- */

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(struct group *const *)a)->name, (*(struct group *const *)b)->name);
}

/* Gives each group its file, which has room for the records but holds none yet. */
static struct file *make_files(const struct division *division, leat_context *ctx,
                               size_t record_count, size_t *count)
{
    const leat_record **room = leat_scratch(ctx, record_count * sizeof(void *));
    const struct row **rows =
        division->layout->reader == NULL ? NULL : leat_scratch(ctx, record_count * sizeof(void *));
    struct group **groups = leat_scratch(ctx, division->group_count * sizeof(struct group *));
    size_t listed = 0;
    for (size_t i = 0; i < division->chain_count; i++) {
        for (struct group *group = division->chains[i]; group != NULL; group = group->next) {
            groups[listed++] = group;
        }
    }
    qsort(groups, listed, sizeof(struct group *), compare_names);
    struct file *files = leat_scratch(ctx, listed * sizeof *files);
    *count = 0;
    for (size_t i = 0; i < listed; i++) {
        if (i == 0 || compare_names(&groups[i - 1], &groups[i]) != 0) {
            files[(*count)++] =
                (struct file){.name = groups[i]->name, .records = room, .rows = rows};
        }
        groups[i]->file = &files[*count - 1];
        room += groups[i]->count;
        rows = rows == NULL ? NULL : rows + groups[i]->count;
    }
    return files;
}

/* Readers also skip a file that begins with a dot or an underscore, as a topic may. */
static const char *make_base(const struct layout *layout, leat_context *ctx,
                             const leat_batch *batch, bool as_0_3)
{
    const char *topic = batch->to.topic;
    char first[4] = {*topic};
    if (!as_0_3) {
        (void)encode_ascii(first, (leat_bytes){topic, 1}, true);
    }
    size_t size = strlen(topic) + NUMBERS_SIZE + strlen(layout->suffix);
    char *base = leat_scratch(ctx, size);
    (void)snprintf(base, size, "%s%s-%" PRId32 "-%020" PRId64 "-%" PRId64 "%s", first, topic + 1,
                   batch->to.partition, batch->to.offset, batch->version, layout->suffix);
    char *slash = strchr(base, '/'); /* A topic on another cluster is CLUSTER/TOPIC. */
    if (slash != NULL) {
        *slash = '.';
    }
    return base;
}

leat_status layout_divide(struct layout *layout, leat_context *ctx, const leat_batch *batch,
                          struct file **files, size_t *count)
{
    bool as_0_3 = layout->revision->of_batch(ctx) == LEAT_REVISION_0_3;
    template_set_rules(layout->path, as_0_3 ? &rules_of_0_3 : &rules);
    struct division division = {
        .layout = layout,
        .as_0_3 = as_0_3,
        .base = make_base(layout, ctx, batch, as_0_3),
        .values = leat_scratch(ctx, layout->query.count * sizeof *division.values),
        .chain_count = batch->count / RECORDS_PER_CHAIN + 1};
    division.chains = leat_scratch(ctx, division.chain_count * sizeof(struct group *));
    memset(division.chains, 0, division.chain_count * sizeof(struct group *));
    struct placement *placements = leat_scratch(ctx, batch->count * sizeof *placements);
    for (size_t i = 0; i < batch->count; i++) {
        placements[i] = (struct placement){0};
        leat_status status = place(&division, ctx, &batch->records[i], &placements[i]);
        status = status == LEAT_ERR_RECORD ? leat_outlet_reject(ctx, i, NULL) : status;
        if (status != LEAT_OK) {
            return status;
        }
    }
    *files = make_files(&division, ctx, batch->count, count);
    for (size_t i = 0; i < batch->count; i++) {
        if (placements[i].group != NULL) {
            struct file *file = placements[i].group->file;
            if (file->rows != NULL) {
                file->rows[file->count] = placements[i].row;
            }
            file->records[file->count++] = &batch->records[i];
        }
    }
    return LEAT_OK;
}
