/* SPDX-License-Identifier: Apache-2.0 */
/*
 * files: writes each batch as files of JSON Lines or Parquet, into a directory or S3. A file's name
 * holds the end and the version of its batch, and a file that exists is never replaced. So a batch
 * that comes again changes nothing.
 */
#include "base/try.h"
#include "outlets/files/bucket.h"
#include "outlets/files/content.h"
#include "outlets/files/folder.h"
#include "outlets/plugin.h"
#include "outlets/tombstones.h"
#include "record/extensions/sink_pattern.h"

#include <stdlib.h>
#include <string.h>

enum { MANY_FILES = 1000 };

struct outlet {
    const char *folder; /* NULL: the files go to the bucket. */
    struct bucket bucket;
    struct layout layout;
    struct content content;
    int64_t timeout_ms;
};

/* ---- Open and close ---- */

static void close_outlet(void *self)
{
    struct outlet *outlet = self;
    content_finish(&outlet->content);
    layout_close(&outlet->layout);
    bucket_finish(&outlet->bucket);
    free(outlet);
}

static leat_status choose_folder(struct outlet *outlet, leat_context *ctx)
{
    static const leat_param of_url[] = {WEB_PARAMS, WEB_AWS_PARAMS};
    for (size_t i = 0; i < sizeof of_url / sizeof *of_url; i++) {
        if (leat_param_given(ctx, of_url[i].name)) {
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "\"%s\" belongs to \"url\"; remove it, or give that in place of "
                             "\"folder\"",
                             of_url[i].name);
        }
    }
    if (strstr(leat_param_string(ctx, "folder"), "://") != NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"folder\" is a directory; give a bucket as \"url\", with https://");
    }
    outlet->folder = leat_param_path(ctx, "folder");
    return LEAT_OK;
}

static leat_status choose_destination(struct outlet *outlet, leat_context *ctx, bool checking)
{
    bool has_folder = *leat_param_string(ctx, "folder") != 0;
    if (has_folder == (*leat_param_string(ctx, "url") != 0)) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "give either \"url\", for a bucket, or \"folder\", for a directory");
    }
    if (has_folder) {
        return choose_folder(outlet, ctx);
    }
    if (checking && web_is_placeholder(ctx)) {
        return LEAT_OK;
    }
    leat_status status = bucket_init(&outlet->bucket, ctx, outlet->content.type);
    outlet->layout.prefix_size = status == LEAT_OK ? strlen(outlet->bucket.prefix) - 1 : 0;
    return status;
}

static leat_status open_outlet(leat_context *ctx, void **self)
{
    struct outlet *outlet = calloc(1, sizeof *outlet);
    if (outlet == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    outlet->timeout_ms = leat_param_int(ctx, "timeout");
    leat_status status = content_init(&outlet->content, ctx);
    outlet->layout.values = outlet->content.values;
    outlet->layout.skips_tombstones = tombstones_are_skipped(ctx);
    outlet->layout.suffix = outlet->content.suffix;
    outlet->layout.schema = &outlet->content.schema;
    if (outlet->content.schema.count > 0) {
        leat_outlet_declare_appends(ctx);
    }
    const struct leat_sink_pattern *pattern = leat_extension(ctx, LEAT_SINK_PATTERN);
    if (status == LEAT_OK && !outlet->content.values && pattern != NULL && pattern->is_direct) {
        leat_warn_of_lost_topic(ctx, "the field \"topic\" of each line");
    }
    status = status == LEAT_OK ? choose_destination(outlet, ctx, self == NULL) : status;
    status = status == LEAT_OK ? layout_open(&outlet->layout, ctx) : status;
    if (status == LEAT_OK && self != NULL && outlet->folder != NULL) {
        status = folder_create(outlet->folder, ctx);
    } else if (status == LEAT_OK && self != NULL && leat_outlet_is_probing(ctx)) {
        status = bucket_probe(&outlet->bucket, ctx, network_now_ms() + outlet->timeout_ms);
    }
    return sink_end_open(outlet, status, self, close_outlet);
}

/* ---- A batch ---- */

static bool has_same_bytes(struct outlet *outlet, leat_context *ctx, const char *name,
                           leat_bytes bytes)
{
    return outlet->folder != NULL ? folder_holds(outlet->folder, ctx, name, bytes)
                                  : bucket_holds(&outlet->bucket, ctx, name, bytes,
                                                 network_now_ms() + outlet->timeout_ms / 2);
}

static leat_status put(struct outlet *outlet, leat_context *ctx, const char *name, leat_bytes bytes,
                       int64_t deadline_ms, bool *existed)
{
    return outlet->folder != NULL
               ? folder_put(outlet->folder, ctx, name, bytes, existed)
               : bucket_put(&outlet->bucket, ctx, name, bytes, deadline_ms, existed);
}

/* The mark of DIRECTORY/NAME is the empty file DIRECTORY/.NAME-shared, which no sweep removes. */
static const char *mark_of(leat_context *ctx, const char *name)
{
    const char *slash = strrchr(name, '/');
    const char *base = slash == NULL ? name : slash + 1;
    char *mark = leat_scratch(ctx, strlen(name) + sizeof ".-shared");
    (void)stpcpy(stpcpy(stpcpy(mempcpy(mark, name, (size_t)(base - name)), "."), base), "-shared");
    return mark;
}

/* A file that exists at the first try has the same bytes if a writer that took over was faster.
   Otherwise it is another sink's. The next run repeats the batch, and would take that file for its
   own, so it gets a mark. */
static leat_status check_owner(struct outlet *outlet, leat_context *ctx, const leat_batch *batch,
                               const char *name, leat_bytes bytes)
{
    const char *mark = mark_of(ctx, name);
    const leat_bytes empty = {"", 0};
    if (batch->repeated ? !has_same_bytes(outlet, ctx, mark, empty)
                        : has_same_bytes(outlet, ctx, name, bytes)) {
        return LEAT_OK;
    }
    /* A failure must not lead to another try, which would pass without the mark. */
    (void)put(outlet, ctx, mark, empty, network_now_ms() + outlet->timeout_ms / 2, &(bool){false});
    return leat_fail(
        ctx, LEAT_ERR_FATAL,
        "a file of a new batch exists already, and %s; if another sink writes to the same "
        "place, give this one its own %s before it runs again. The file is %s",
        outlet->folder != NULL ? "has other records" : "has other records or cannot be read",
        leat_words_either(ctx, "\"path\"", "params.path"), name);
}

static leat_status write_file(struct outlet *outlet, leat_context *ctx, leat_batch *batch,
                              const struct file *file, int64_t deadline_ms)
{
    leat_bytes bytes = {0};
    bool existed = false;
    leat_status status = content_make(&outlet->content, ctx, file, &bytes);
    if (status == LEAT_OK) {
        status = put(outlet, ctx, file->name, bytes, deadline_ms, &existed);
        batch->retry_after_ms = outlet->bucket.transfer.answer.retry_after_ms;
    }
    if (status == LEAT_OK && !existed) {
        leat_count(ctx, "files", 1);
    }
    return status == LEAT_OK && existed ? check_owner(outlet, ctx, batch, file->name, bytes)
                                        : status;
}

static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    struct outlet *outlet = self;
    int64_t deadline_ms = network_now_ms() + outlet->timeout_ms;
    struct file *files = NULL;
    size_t count = 0;
    leat_status status = layout_divide(&outlet->layout, ctx, batch, &files, &count);
    if (count > MANY_FILES) {
        leat_warn_once(ctx, "many_files",
                       "one batch gives %zu files, and more than 1,000 are slow to write and to "
                       "read; use parameters with fewer values in \"path\"",
                       count);
    }
    bool sweeps = batch->repeated && outlet->folder != NULL;
    for (size_t i = 0; sweeps && status == LEAT_OK && i < count; i++) {
        status = folder_sweep(outlet->folder, ctx, files[i].name);
    }
    const size_t first = (size_t)batch->progress;
    for (size_t i = first; status == LEAT_OK && i < count; i++) {
        if (i > first && !web_has_time(deadline_ms, outlet->timeout_ms)) {
            return leat_fail(ctx, LEAT_ERR_RETRY, "%zu of a batch's %zu files are written", i,
                             count);
        }
        status = write_file(outlet, ctx, batch, &files[i], deadline_ms);
        batch->progress += status == LEAT_OK ? 1 : 0;
    }
    return status;
}

static const leat_param params[] = {
    {"url", LEAT_PARAM_STRING, "", "a bucket of S3 with an optional prefix; or give \"folder\""},
    {"folder", LEAT_PARAM_STRING, "", "a directory, which is created if it is missing"},
    {"path", LEAT_PARAM_STRING, "",
     "the directories below it; may hold %Y, %m, %d, %H, :key and :value.FIELD"},
    {"lines", LEAT_PARAM_ENUM, "value",
     "value|record: a line is a value, which must be JSON, or a record as consume prints it"},
    {"parquet", LEAT_PARAM_LIST, "",
     "write Parquet with these columns, each a field of the value and its type, as in \"id long\""},
    {"compression", LEAT_PARAM_ENUM, "gzip",
     "gzip|zstd|none: how each file is compressed; with \"parquet\" the default is zstd"},
    TOMBSTONES_PARAM,
    WEB_PARAMS,
    WEB_AWS_PARAMS,
    {0}};

SINK_PLUGIN(.flags = LEAT_OUTLET_CHECKS | LEAT_OUTLET_INTENTS, .name = "files", .version = "1.0",
            .summary =
                "Writes JSON Lines or Parquet into a directory or S3, each record exactly once",
            .params = params, .open = open_outlet, .write = write_batch, .close = close_outlet,
            .commit_interval_ms = 60000, .commit_records = 1000000, .commit_size = 32 << 20);
