/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The yardstick of the sinks with batch intents: the same requests, or the same file, for each
 * batch. It keeps no position, and checks no value. `where` is KIND=ADDRESS. See raw_outlet.h.
 */
#include "raw_outlet.h"

#include <curl/curl.h>
#include <fcntl.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <zlib.h>

enum { BODY_SIZE = BATCH_MAX * 512, LONGEST_VALUE = 200, TEXT_SIZE = 1024 };

static const char *address;
static void (*write_kind)(const struct batch *batch);
static CURL *curl;
static char body[BODY_SIZE], packed[BODY_SIZE];
static int64_t version;

/* ---- Parts ---- */

/* The bulk API tells of a failure at the beginning of an answer with the status 200. */
static size_t take_answer(char *data, size_t size, size_t count, void *opaque)
{
    static const char failed[] = "\"errors\":true";
    (void)opaque;
    need(memmem(data, size * count < 32 ? size * count : 32, failed, strlen(failed)) == NULL,
         "an item has failed");
    return size * count;
}

/* `headers` ends with NULL. */
static void send_request(const char *method, const char *path, const char *const *headers,
                         const char *data, size_t size)
{
    char url[2 * TEXT_SIZE];
    (void)snprintf(url, sizeof url, "%s%s", address, path);
    struct curl_slist *list = NULL;
    for (; *headers != NULL; headers++) {
        list = curl_slist_append(list, *headers);
    }
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, method);
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, list);
    (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, data);
    (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)size);
    CURLcode code = curl_easy_perform(curl);
    need(code == CURLE_OK, curl_easy_strerror(code));
    curl_slist_free_all(list);
}

static char *put_number(char *to, int64_t number)
{
    char digits[20];
    size_t first = sizeof digits;
    do {
        digits[--first] = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    return mempcpy(to, digits + first, sizeof digits - first);
}

static char *put_base64(char *to, int64_t number)
{
    char digits[20];
    int size = (int)(put_number(digits, number) - digits);
    return to + EVP_EncodeBlock((unsigned char *)to, (unsigned char *)digits, size);
}

static char *put_line(char *to, const struct batch *batch, int i)
{
    need(batch->value_sizes[i] <= LONGEST_VALUE, "a value is too long");
    to = mempcpy(to, batch->values[i], batch->value_sizes[i]);
    *to = '\n';
    return to + 1;
}

/* Fills `body`, and returns its size. */
static size_t make_lines(const struct batch *batch)
{
    char *to = body;
    for (int i = 0; i < batch->count; i++) {
        to = put_line(to, batch, i);
    }
    return (size_t)(to - body);
}

/* Fills `packed`, and returns its size. */
static size_t make_file(const struct batch *batch, char name[TEXT_SIZE])
{
    (void)snprintf(name, TEXT_SIZE, "/payments-%d-%020" PRId64 "-%" PRId64 ".jsonl.gz",
                   batch->partition, batch->to, version);
    z_stream stream = {.next_in = (Bytef *)body,
                       .avail_in = (uInt)make_lines(batch),
                       .next_out = (Bytef *)packed,
                       .avail_out = sizeof packed};
    need(deflateInit2(&stream, 1, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY) == Z_OK &&
             deflate(&stream, Z_FINISH) == Z_STREAM_END && deflateEnd(&stream) == Z_OK,
         "gzip has failed");
    return stream.total_out;
}

/* ---- The kinds ---- */

static void write_folder(const struct batch *batch)
{
    char name[TEXT_SIZE];
    size_t size = make_file(batch, name);
    int directory = open(address, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    need(directory >= 0, "the directory cannot be opened");
    int file = openat(directory, ".new", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    need(file >= 0 && write(file, packed, size) == (ssize_t)size && fsync(file) == 0 &&
             close(file) == 0 && linkat(directory, ".new", directory, name + 1, 0) == 0 &&
             unlinkat(directory, ".new", 0) == 0 && fsync(directory) == 0 && close(directory) == 0,
         "a file cannot be written");
}

static void write_s3(const struct batch *batch)
{
    char name[TEXT_SIZE];
    char header[TEXT_SIZE] = "x-amz-content-sha256: ";
    unsigned char hash[SHA256_DIGEST_LENGTH];
    size_t size = make_file(batch, name);
    (void)SHA256((unsigned char *)packed, size, hash);
    for (size_t i = 0; i < sizeof hash; i++) {
        (void)snprintf(header + strlen(header), 3, "%02x", hash[i]);
    }
    (void)curl_easy_setopt(curl, CURLOPT_USERPWD, "leat:leat-secret");
    (void)curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, "aws:amz:us-east-1:s3");
    const char *const headers[] = {"Content-Type: application/gzip", "If-None-Match: *", header,
                                   NULL};
    send_request("PUT", name, headers, packed, size);
}

static void write_http_batch(const struct batch *batch)
{
    static const char *const headers[] = {"Content-Type: application/x-ndjson", "Expect:", NULL};
    send_request("POST", "", headers, body, make_lines(batch));
}

static void write_elasticsearch(const struct batch *batch)
{
    static const char *const headers[] = {"Content-Type: application/x-ndjson", "Expect:", NULL};
    char *to = body;
    for (int i = 0; i < batch->count; i++) {
        to = put_number(stpcpy(to, "{\"index\":{\"_index\":\"bench\",\"_id\":\""), batch->ids[i]);
        to = put_number(stpcpy(to, "\",\"version\":"), (version << 20) - (batch->count - i));
        to = put_line(stpcpy(to, ",\"version_type\":\"external\"}}\n"), batch, i);
    }
    send_request("POST", "/_bulk?filter_path=errors,items.*.status,items.*.error", headers, body,
                 (size_t)(to - body));
}

/* The columns are d:id and d:amount. */
static void write_hbase(const struct batch *batch)
{
    static const char *const headers[] = {"Content-Type: application/json", "Expect:", NULL};
    char middle[64];
    (void)snprintf(middle, sizeof middle, "\",\"timestamp\":%" PRId64 ",\"$\":\"", version);
    char *to = stpcpy(body, "{\"Row\":[");
    for (int i = 0; i < batch->count; i++) {
        to = put_base64(stpcpy(to, i == 0 ? "{\"key\":\"" : ",{\"key\":\""), batch->ids[i]);
        to = stpcpy(stpcpy(to, "\",\"Cell\":[{\"column\":\"ZDppZA=="), middle);
        to = put_base64(to, batch->ids[i]);
        to = stpcpy(stpcpy(to, "\"},{\"column\":\"ZDphbW91bnQ="), middle);
        to = stpcpy(put_base64(to, batch->amounts[i]), "\"}]}");
    }
    send_request("PUT", "/bench/x", headers, body, (size_t)(stpcpy(to, "]}") - body));
}

static const struct {
    const char *prefix;
    void (*write)(const struct batch *batch);
} kinds[] = {{"folder=", write_folder},
             {"s3=", write_s3},
             {"http_batch=", write_http_batch},
             {"elasticsearch=", write_elasticsearch},
             {"hbase=", write_hbase}};

void database_open(const char *where, bool sum)
{
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (strncmp(where, kinds[i].prefix, strlen(kinds[i].prefix)) == 0) {
            write_kind = kinds[i].write;
            address = where + strlen(kinds[i].prefix);
        }
    }
    curl = curl_easy_init();
    need(write_kind != NULL && !sum && curl != NULL, "expected KIND=ADDRESS, and no sums");
    (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
    (void)curl_easy_setopt(curl, CURLOPT_FAILONERROR, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_answer);
    version = (int64_t)time(NULL) * 1000;
}

void database_write(struct batch *batch)
{
    version += 2;
    write_kind(batch);
}

void database_close(void)
{
    curl_easy_cleanup(curl);
}
