/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/export/manifest.h"

#include "base/file_system.h"
#include "base/hash.h"
#include "leat/version.h"
#include "state/directory_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The file begins so. The checksum is of all bytes that follow. */
#define HEAD_FORMAT "{\n \"checksum\": \"%08" PRIx32 "\","

/* Release 0.5.0 reads format 1, and would ignore unread records. */
enum { FIRST_FORMAT = 1, FORMAT = 2, HEAD_SIZE = 26, SIZE_LIMIT = 256 << 20 };

void manifest_init(struct manifest *manifest)
{
    *manifest = (struct manifest){0};
    arena_init(&manifest->arena, 0);
}

void manifest_finish(struct manifest *manifest)
{
    arena_finish(&manifest->arena);
}

void *manifest_allocate(struct manifest *manifest, size_t count, size_t size)
{
    return memset(arena_take(&manifest->arena, count * size), 0, count * size);
}

const char *manifest_keep(struct manifest *manifest, const char *text)
{
    return text == NULL ? NULL : arena_copy(&manifest->arena, text, strlen(text) + 1);
}

const struct exported_input *manifest_find_input(const struct manifest *manifest, const char *topic)
{
    for (size_t i = 0; i < manifest->input_count; i++) {
        const struct exported_input *input = &manifest->inputs[i];
        if (input->sink == NULL && strcmp(input->topic, topic) == 0) {
            return input;
        }
    }
    return NULL;
}

const struct exported_state *manifest_find_state(const struct manifest *manifest, const char *name)
{
    for (size_t i = 0; i < manifest->state_count; i++) {
        if (strcmp(manifest->states[i].name, name) == 0) {
            return &manifest->states[i];
        }
    }
    return NULL;
}

int64_t exported_state_count_entries(const struct exported_state *state)
{
    int64_t count = 0;
    for (int32_t p = 0; p < state->task_count; p++) {
        count += state->tasks[p].file.entry_count;
    }
    return count;
}

/* ---- Writing ---- */

static void append(json_t *array, json_t *item)
{
    ensure(json_array_append_new(array, item) == 0);
}

static json_t *pack_file(const struct entry_file *file)
{
    return json_pack("{s:s, s:I, s:I, s:I}", "name", file->name, "size", (json_int_t)file->size,
                     "entries", (json_int_t)file->entry_count, "checksum",
                     (json_int_t)file->checksum);
}

static json_t *pack_input(const struct exported_input *input)
{
    json_t *offsets = json_array();
    for (int32_t p = 0; p < input->partition_count; p++) {
        const struct exported_offset *offset = &input->offsets[p];
        struct broker_offset noted = {.offset = offset->offset};
        log_note_write(&offset->note, &noted);
        append(offsets,
               json_pack("{s:I, s:s, s:s, s:o*}", "offset", (json_int_t)offset->offset, "metadata",
                         offset->metadata, "log", noted.metadata, "record_hash",
                         offset->record_hash == 0 ? NULL : json_integer(offset->record_hash)));
    }
    return json_pack("{s:s, s:s, s:s*, s:b, s:o, s:o*, s:o*}", "topic", input->topic, "node",
                     input->node, "sink", input->sink, "internal", (int)input->is_internal,
                     "partitions", offsets, "unread",
                     input->unread.name == NULL ? NULL : pack_file(&input->unread), "backlog",
                     input->backlog == 0 ? NULL : json_integer(input->backlog));
}

static json_t *pack_state(const struct exported_state *state)
{
    json_t *nodes = json_array();
    json_t *tasks = json_array();
    for (size_t i = 0; i < state->node_count; i++) {
        append(nodes, json_string(state->nodes[i]));
    }
    for (int32_t p = 0; p < state->task_count; p++) {
        const struct exported_task *task = &state->tasks[p];
        json_t *watermarks = json_array();
        for (uint32_t i = 0; i < task->watermark_count; i++) {
            append(watermarks, json_pack("[I, I]", (json_int_t)task->watermarks[i].name_hash,
                                         (json_int_t)task->watermarks[i].time));
        }
        append(tasks, json_pack("{s:o, s:I, s:o}", "file", pack_file(&task->file), "watermark",
                                (json_int_t)task->watermark, "watermarks", watermarks));
    }
    return json_pack("{s:s, s:o, s:o}", "name", state->name, "nodes", nodes, "tasks", tasks);
}

static json_t *pack_manifest(const struct manifest *manifest)
{
    json_t *inputs = json_array();
    json_t *states = json_array();
    json_t *outputs = json_array();
    json_t *positions = json_array();
    for (size_t i = 0; i < manifest->input_count; i++) {
        append(inputs, pack_input(&manifest->inputs[i]));
    }
    for (size_t i = 0; i < manifest->state_count; i++) {
        append(states, pack_state(&manifest->states[i]));
    }
    for (size_t i = 0; i < manifest->output_count; i++) {
        const struct exported_output *output = &manifest->outputs[i];
        append(outputs, json_pack("{s:s*, s:s*, s:I, s:I}", "sink", output->sink, "topic",
                                  output->topic, "end_sum", (json_int_t)output->end_sum,
                                  "destination", (json_int_t)output->destination));
    }
    for (size_t i = 0; i < manifest->positions_count; i++) {
        append(positions, json_pack("{s:s, s:o}", "name", manifest->positions[i].name, "file",
                                    pack_file(&manifest->positions[i].file)));
    }
    return json_pack("{s:i, s:s, s:s, s:I, s:I, s:o, s:o, s:o, s:o}", "format", FORMAT, "release",
                     LEAT_VERSION, "application", manifest->application, "broker",
                     (json_int_t)manifest->broker, "time", (json_int_t)manifest->time_ms, "inputs",
                     inputs, "states", states, "outputs", outputs, "positions", positions);
}

/* A manifest that is written in part lacks its checksum, so it needs no temporary name. */
enum status manifest_write(const struct manifest *manifest, const char *directory,
                           struct error *error)
{
    json_auto_t *json = pack_manifest(manifest);
    ensure(json != NULL);
    AUTO_FREE char *text = json_dumps(json, JSON_INDENT(1));
    AUTO_FREE char *rest = memory_format("%s\n", text + strlen("{"));
    AUTO_FREE char *path = memory_format("%s/" MANIFEST_NAME, directory);
    AUTO_FREE char *parent = memory_format("%s/..", directory);
    int descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool written = descriptor >= 0 &&
                   dprintf(descriptor, HEAD_FORMAT "%s", hash_crc32c(0, rest, strlen(rest)),
                           rest) == (int)(HEAD_SIZE + strlen(rest)) &&
                   fsync(descriptor) == 0 && file_system_sync(directory) == 0;
    enum status status = written ? STATUS_OK : directory_failed(error, errno, "writing", path);
    if (descriptor >= 0) {
        (void)close(descriptor);
    }
    (void)file_system_sync(parent); /* The user may lack the right to read it. */
    return status;
}

/* ---- Reading ---- */

/* Returns the zeroed structs for the items of an array, and sets `*count`. */
static void *allocate_items(struct manifest *manifest, json_t *array, size_t size, size_t *count)
{
    *count = json_array_size(array);
    return manifest_allocate(manifest, *count, size);
}

static bool unpack_file(struct manifest *manifest, json_t *json, struct entry_file *file)
{
    const char *name = NULL;
    json_int_t size = 0;
    json_int_t entry_count = 0;
    json_int_t checksum = 0;
    if (json_unpack(json, "{s:s, s:I, s:I, s:I}", "name", &name, "size", &size, "entries",
                    &entry_count, "checksum", &checksum) != 0) {
        return false;
    }
    *file =
        (struct entry_file){manifest_keep(manifest, name), size, entry_count, (uint32_t)checksum};
    return strchr(name, '/') == NULL;
}

static bool unpack_offset(struct manifest *manifest, json_t *json, struct exported_offset *offset)
{
    json_int_t number = 0;
    const char *metadata = NULL;
    const char *note = NULL;
    json_int_t hash = 0;
    if (json_unpack(json, "{s:I, s:s, s:s, s?I}", "offset", &number, "metadata", &metadata, "log",
                    &note, "record_hash", &hash) != 0) {
        return false;
    }
    struct broker_offset noted = {.offset = number};
    (void)snprintf(noted.metadata, sizeof noted.metadata, "%s", note);
    *offset = (struct exported_offset){number, manifest_keep(manifest, metadata),
                                       log_note_read(&noted), hash};
    return number >= BROKER_NO_OFFSET && strlen(metadata) < BROKER_METADATA_SIZE;
}

static bool unpack_input(struct manifest *manifest, json_t *json, struct exported_input *input)
{
    json_t *offsets = NULL;
    int is_internal = 0;
    size_t count = 0;
    if (json_unpack(json, "{s:s, s:s, s?s, s:b, s:o}", "topic", &input->topic, "node", &input->node,
                    "sink", &input->sink, "internal", &is_internal, "partitions", &offsets) != 0) {
        return false;
    }
    input->topic = manifest_keep(manifest, input->topic);
    input->node = manifest_keep(manifest, input->node);
    input->sink = manifest_keep(manifest, input->sink);
    input->is_internal = is_internal != 0;
    input->offsets = allocate_items(manifest, offsets, sizeof *input->offsets, &count);
    input->partition_count = (int32_t)count;
    input->backlog = json_integer_value(json_object_get(json, "backlog"));
    json_t *unread = json_object_get(json, "unread");
    bool valid = count > 0 && (unread == NULL || unpack_file(manifest, unread, &input->unread));
    for (size_t p = 0; p < count && valid; p++) {
        valid = unpack_offset(manifest, json_array_get(offsets, p), &input->offsets[p]);
    }
    return valid;
}

static bool unpack_task(struct manifest *manifest, json_t *json, struct exported_task *task)
{
    json_t *file = NULL;
    json_t *watermarks = NULL;
    json_int_t time = 0;
    size_t count = 0;
    bool valid = json_unpack(json, "{s:o, s:I, s:o}", "file", &file, "watermark", &time,
                             "watermarks", &watermarks) == 0 &&
                 unpack_file(manifest, file, &task->file);
    task->watermark = time;
    task->watermarks = allocate_items(manifest, watermarks, sizeof *task->watermarks, &count);
    task->watermark_count = (uint32_t)count;
    for (size_t i = 0; i < count && valid; i++) {
        json_int_t hash = 0;
        valid = json_unpack(json_array_get(watermarks, i), "[I, I]", &hash, &time) == 0;
        task->watermarks[i] = (struct marker_watermark){(uint32_t)hash, time};
    }
    return valid;
}

static bool unpack_state(struct manifest *manifest, json_t *json, struct exported_state *state)
{
    json_t *nodes = NULL;
    json_t *tasks = NULL;
    size_t count = 0;
    bool valid = json_unpack(json, "{s:s, s:o, s:o}", "name", &state->name, "nodes", &nodes,
                             "tasks", &tasks) == 0;
    state->name = manifest_keep(manifest, state->name);
    state->nodes =
        (const char **)allocate_items(manifest, nodes, sizeof *state->nodes, &state->node_count);
    state->tasks = allocate_items(manifest, tasks, sizeof *state->tasks, &count);
    state->task_count = (int32_t)count;
    for (size_t i = 0; i < state->node_count && valid; i++) {
        state->nodes[i] = manifest_keep(manifest, json_string_value(json_array_get(nodes, i)));
        valid = state->nodes[i] != NULL;
    }
    for (size_t p = 0; p < count && valid; p++) {
        valid = unpack_task(manifest, json_array_get(tasks, p), &state->tasks[p]);
    }
    return valid && count > 0;
}

static bool unpack_output(struct manifest *manifest, json_t *json, struct exported_output *output)
{
    const char *sink = NULL;
    const char *topic = NULL;
    json_int_t end_sum = 0;
    json_int_t destination = 0;
    bool valid = json_unpack(json, "{s?s, s?s, s:I, s:I}", "sink", &sink, "topic", &topic,
                             "end_sum", &end_sum, "destination", &destination) == 0;
    *output =
        (struct exported_output){manifest_keep(manifest, sink), manifest_keep(manifest, topic),
                                 end_sum, (uint32_t)destination};
    return valid;
}

static bool unpack_positions(struct manifest *manifest, json_t *json,
                             struct exported_positions *positions)
{
    positions->name = manifest_keep(manifest, json_string_value(json_object_get(json, "name")));
    return positions->name != NULL &&
           unpack_file(manifest, json_object_get(json, "file"), &positions->file);
}

static bool unpack_manifest(struct manifest *own, json_t *json)
{
    json_t *inputs = NULL;
    json_t *states = NULL;
    json_t *outputs = NULL;
    json_t *positions = NULL;
    json_int_t broker = 0;
    json_int_t time_ms = 0;
    bool valid =
        json_unpack(json, "{s:s, s:I, s:I, s:o, s:o, s:o, s:o}", "application", &own->application,
                    "broker", &broker, "time", &time_ms, "inputs", &inputs, "states", &states,
                    "outputs", &outputs, "positions", &positions) == 0 &&
        *own->application != 0;
    own->application = manifest_keep(own, own->application);
    own->broker = (uint32_t)broker;
    own->time_ms = time_ms;
    own->inputs = allocate_items(own, inputs, sizeof *own->inputs, &own->input_count);
    own->states = allocate_items(own, states, sizeof *own->states, &own->state_count);
    own->outputs = allocate_items(own, outputs, sizeof *own->outputs, &own->output_count);
    own->positions = allocate_items(own, positions, sizeof *own->positions, &own->positions_count);
    for (size_t i = 0; i < own->input_count && valid; i++) {
        valid = unpack_input(own, json_array_get(inputs, i), &own->inputs[i]);
    }
    for (size_t i = 0; i < own->state_count && valid; i++) {
        valid = unpack_state(own, json_array_get(states, i), &own->states[i]);
    }
    for (size_t i = 0; i < own->output_count && valid; i++) {
        valid = unpack_output(own, json_array_get(outputs, i), &own->outputs[i]);
    }
    for (size_t i = 0; i < own->positions_count && valid; i++) {
        valid = unpack_positions(own, json_array_get(positions, i), &own->positions[i]);
    }
    return valid;
}

static enum status read_text(const char *path, struct buffer *text, struct error *error)
{
    struct stat facts;
    if (stat(path, &facts) != 0 && (errno == ENOENT || errno == ENOTDIR)) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CORRUPT,
                         "%s is missing, so this is not an export, or an incomplete one; give a "
                         "directory that `topology export` has written to its end",
                         path);
    }
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (descriptor < 0) {
        return directory_failed(error, errno, "opening", path);
    }
    bool is_whole =
        fstat(descriptor, &facts) == 0 && S_ISREG(facts.st_mode) && facts.st_size <= SIZE_LIMIT &&
        read(descriptor, buffer_extend(text, (size_t)facts.st_size), (size_t)facts.st_size) ==
            facts.st_size;
    (void)close(descriptor);
    return is_whole ? STATUS_OK : export_refuse_file(path, "cannot be read", error);
}

static uint32_t checksum_of(const struct buffer *text)
{
    return hash_crc32c(0, text->data + HEAD_SIZE, text->size - HEAD_SIZE);
}

static bool has_checksum(const struct buffer *text)
{
    char head[HEAD_SIZE + 1];
    if (text->size <= HEAD_SIZE) {
        return false;
    }
    (void)snprintf(head, sizeof head, HEAD_FORMAT, checksum_of(text));
    return memcmp(head, text->data, HEAD_SIZE) == 0;
}

enum status manifest_read(struct manifest *manifest, const char *directory, struct error *error)
{
    AUTO_FREE char *path = memory_format("%s/" MANIFEST_NAME, directory);
    AUTO(buffer_finish) struct buffer text = {0};
    TRY(read_text(path, &text, error));
    if (!has_checksum(&text)) {
        return export_refuse_file(path, "does not have its checksum", error);
    }
    manifest->checksum = checksum_of(&text);
    json_auto_t *json = json_loadb((const char *)text.data, text.size, 0, NULL);
    json_int_t format = json_integer_value(json_object_get(json, "format"));
    if (format > FORMAT) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "%s has format %lld, which only a later release than " LEAT_VERSION
                         " reads; import it with the release that wrote it",
                         path, (long long)format);
    }
    return format >= FIRST_FORMAT && unpack_manifest(manifest, json)
               ? STATUS_OK
               : export_refuse_file(path, "is not a manifest", error);
}
