/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/export/entry_file.h"

#include "base/hash.h"
#include "state/directory_files.h"
#include "state/store.h"
#include "state/write_behind.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { HEAD_SIZE = 8, BLOCK_SIZE = 1 << 20, ENTRY_LIMIT = 4 * STORE_VALUE_LIMIT };

enum status export_refuse_file(const char *path, const char *what, struct error *error)
{
    return error_set(error, STATUS_BAD_CONFIG, ERROR_CORRUPT,
                     "%s %s, so the export is damaged or incomplete; copy it again, or take "
                     "another",
                     path, what);
}

/* ---- Writing ---- */

enum status entry_writer_open(struct entry_writer *writer, const char *directory,
                              struct entry_file *file, struct error *error)
{
    *file = (struct entry_file){.name = file->name};
    *writer = (struct entry_writer){file, memory_format("%s/%s", directory, file->name)};
    int descriptor = open(writer->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (descriptor < 0) {
        return directory_failed(error, errno, "creating", writer->path);
    }
    writer->stream = fdopen(descriptor, "w");
    ensure(writer->stream != NULL);
    return STATUS_OK;
}

static enum status write_pending(struct entry_writer *writer, struct error *error)
{
    struct buffer *pending = &writer->pending;
    if (pending->size == 0) {
        return STATUS_OK;
    }
    if (fwrite(pending->data, pending->size, 1, writer->stream) != 1) {
        return directory_failed(error, errno, "writing", writer->path);
    }
    size_t size = (size_t)writer->file->size;
    int code = write_behind(fileno(writer->stream), size, size + pending->size);
    if (code != 0) {
        return directory_failed(error, code, "writing", writer->path);
    }
    writer->file->checksum = hash_crc32c(writer->file->checksum, pending->data, pending->size);
    writer->file->size += (int64_t)pending->size;
    pending->size = 0;
    return STATUS_OK;
}

enum status entry_writer_add(struct entry_writer *writer, struct bytes prefix, struct bytes key,
                             struct bytes value, struct error *error)
{
    uint8_t *head = buffer_extend(&writer->pending, HEAD_SIZE);
    put_u32(head, (uint32_t)(prefix.size + key.size));
    put_u32(head + 4, (uint32_t)value.size);
    buffer_append(&writer->pending, prefix.data, prefix.size);
    buffer_append(&writer->pending, key.data, key.size);
    buffer_append(&writer->pending, value.data, value.size);
    writer->file->entry_count += 1;
    return writer->pending.size < BLOCK_SIZE ? STATUS_OK : write_pending(writer, error);
}

enum status entry_writer_commit(struct entry_writer *writer, struct error *error)
{
    TRY(write_pending(writer, error));
    return fflush(writer->stream) == 0 && fsync(fileno(writer->stream)) == 0
               ? STATUS_OK
               : directory_failed(error, errno, "writing", writer->path);
}

void entry_writer_finish(struct entry_writer *writer)
{
    if (writer->stream != NULL) {
        (void)fclose(writer->stream);
    }
    buffer_finish(&writer->pending);
    free(writer->path);
    *writer = (struct entry_writer){0};
}

/* ---- Reading ---- */

struct entry_reader {
    char *path;
    int descriptor;
    struct buffer unread; /* It begins with an entry that is not whole yet. */
    struct entry_file found;
};

static void entry_reader_finish(struct entry_reader *reader)
{
    if (reader->descriptor >= 0) {
        (void)close(reader->descriptor);
    }
    buffer_finish(&reader->unread);
    free(reader->path);
}

static enum status open_reader(struct entry_reader *reader, const struct entry_file *file,
                               struct error *error)
{
    struct stat facts;
    reader->descriptor = open(reader->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (reader->descriptor < 0 && errno == ENOENT) {
        return export_refuse_file(reader->path, "is missing", error);
    }
    if (reader->descriptor < 0 || fstat(reader->descriptor, &facts) != 0) {
        return directory_failed(error, errno, "opening", reader->path);
    }
    return S_ISREG(facts.st_mode) && facts.st_size == file->size
               ? STATUS_OK
               : export_refuse_file(reader->path, "has another size than the manifest says", error);
}

/* Returns STATUS_NOT_FOUND at the end of the file. */
static enum status read_block(struct entry_reader *reader, struct error *error)
{
    uint8_t *block = buffer_extend(&reader->unread, BLOCK_SIZE);
    ssize_t size = 0;
    do {
        size = read(reader->descriptor, block, BLOCK_SIZE);
    } while (size < 0 && errno == EINTR);
    if (size < 0) {
        return directory_failed(error, errno, "reading", reader->path);
    }
    reader->unread.size -= BLOCK_SIZE - (size_t)size;
    reader->found.checksum = hash_crc32c(reader->found.checksum, block, (size_t)size);
    reader->found.size += size;
    return size == 0 ? STATUS_NOT_FOUND : STATUS_OK;
}

static enum status visit_whole_entries(struct entry_reader *reader, struct entry_visitor visitor,
                                       struct error *error)
{
    const uint8_t *at = reader->unread.data;
    size_t left = reader->unread.size;
    while (left >= HEAD_SIZE) {
        const struct bytes key = {at + HEAD_SIZE, get_u32(at)};
        uint64_t size = (uint64_t)HEAD_SIZE + key.size + get_u32(at + 4);
        if (size > ENTRY_LIMIT) {
            return export_refuse_file(reader->path, "has an entry that is too large", error);
        }
        if (size > left) {
            break;
        }
        const struct bytes value = {at + HEAD_SIZE + key.size, get_u32(at + 4)};
        TRY(visitor.visit == NULL ? STATUS_OK : visitor.visit(visitor.self, key, value, error));
        reader->found.entry_count += 1;
        at += size;
        left -= size;
    }
    memmove(reader->unread.data, at, left);
    reader->unread.size = left;
    return STATUS_OK;
}

enum status entry_file_read(const struct admin *admin, const char *directory,
                            const struct entry_file *file, struct entry_visitor visitor,
                            struct error *error)
{
    AUTO(entry_reader_finish)
    struct entry_reader reader = {memory_format("%s/%s", directory, file->name), -1};
    TRY(open_reader(&reader, file, error));
    for (enum status status; (status = read_block(&reader, error)) != STATUS_NOT_FOUND;) {
        TRY(status);
        TRY(visit_whole_entries(&reader, visitor, error));
        TRY(admin_report(admin, visitor.verb, file->name, (uint64_t)reader.found.size,
                         (uint64_t)file->size, error));
    }
    bool is_whole = reader.unread.size == 0 && reader.found.checksum == file->checksum &&
                    reader.found.entry_count == file->entry_count;
    return is_whole ? STATUS_OK
                    : export_refuse_file(reader.path, "does not have its checksum", error);
}
