/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/testing_store.h"

#include "outlets/files/testing_s3.h"
#include "record/net/percent.h"

#include <criterion/criterion.h>
#include <curl/curl.h>
#include <fts.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

enum { PIECE_SIZE = 4096 };

void files_open(struct store_of_files *store, const char *origin)
{
    *store = (struct store_of_files){origin, "/tmp/leat-files.XXXXXX", "", {"folder", store->name}};
    if (origin == NULL) {
        cr_assert_not_null(mkdtemp(store->name));
        return;
    }
    unsigned long random = 0;
    cr_assert_eq(getentropy(&random, sizeof random), 0);
    (void)snprintf(store->name, sizeof store->name, "run=%lx", random);
    (void)snprintf(store->url, sizeof store->url, "%s/leat/%s/", origin, store->name);
    const char *const params[] = {"url",      store->url,  "user",       S3_USER,
                                  "password", S3_PASSWORD, "aws_region", S3_REGION};
    memcpy(store->params, params, sizeof params);
}

/* ---- A directory ---- */

/* Appends a pointer to each file's name, or with NULL removes all. */
static void walk(const char *directory, struct buffer *names)
{
    char *roots[] = {memory_format("%s", directory), NULL};
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    for (const FTSENT *entry; (entry = fts_read(tree)) != NULL;) {
        if (names == NULL && entry->fts_info != FTS_D) {
            (void)remove(entry->fts_path);
        } else if (entry->fts_info == FTS_F) {
            char *name = memory_format("%s", entry->fts_path + strlen(directory) + 1);
            buffer_append(names, &name, sizeof name);
        }
    }
    (void)fts_close(tree);
    free(roots[0]);
}

void files_close(struct store_of_files *store)
{
    if (store->origin == NULL && *store->name != 0) {
        walk(store->name, NULL);
    }
}

static void read_file(const char *directory, const char *name, struct buffer *bytes)
{
    char *path = memory_format("%s/%s", directory, name);
    FILE *file = fopen(path, "r");
    cr_assert_not_null(file, "%s", path);
    char piece[PIECE_SIZE];
    for (size_t size = sizeof piece; size == sizeof piece;) {
        size = fread(piece, 1, sizeof piece, file);
        buffer_append(bytes, piece, size);
    }
    (void)fclose(file);
    free(path);
}

/* ---- A bucket ---- */

static size_t take(char *data, size_t size, size_t count, void *bytes)
{
    buffer_append(bytes, data, size * count);
    return size * count;
}

/* Gets the object, or for NULL the listing. */
static void get(const struct store_of_files *store, const char *name, struct buffer *bytes)
{
    char url[PIECE_SIZE];
    char *key = memory_format("%s/%s", store->name, name == NULL ? "" : name);
    char *end = stpcpy(stpcpy(url, store->origin), name == NULL ? "/leat?prefix=" : "/leat/");
    *leat_percent_encode(end, (leat_bytes){key, strlen(key)}, name == NULL ? "-._~" : "-._~/") = 0;
    struct curl_slist *headers =
        curl_slist_append(NULL, "x-amz-content-sha256: "
                                "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
    CURL *curl = curl_easy_init();
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
    (void)curl_easy_setopt(curl, CURLOPT_FAILONERROR, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    (void)curl_easy_setopt(curl, CURLOPT_USERPWD, S3_USER ":" S3_PASSWORD);
    (void)curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, "aws:amz:" S3_REGION ":s3");
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, bytes);
    cr_assert_eq(curl_easy_perform(curl), CURLE_OK, "%s", url);
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
    free(key);
}

static void list(const struct store_of_files *store, struct buffer *names)
{
    struct buffer listing = {0};
    get(store, NULL, &listing);
    for (const char *at = buffer_text(&listing); (at = strstr(at, "<Key>")) != NULL;) {
        at += strlen("<Key>") + strlen(store->name) + 1;
        char *name = memory_format("%.*s", (int)strcspn(at, "<"), at);
        buffer_append(names, &name, sizeof name);
    }
    buffer_finish(&listing);
}

/* ---- Either ---- */

static void unpack(const struct buffer *packed, struct buffer *text)
{
    z_stream stream = {.next_in = packed->data, .avail_in = (uInt)packed->size};
    int result = inflateInit2(&stream, MAX_WBITS + 16);
    while (result == Z_OK) {
        stream.next_out = buffer_extend(text, PIECE_SIZE);
        stream.avail_out = PIECE_SIZE;
        result = inflate(&stream, Z_NO_FLUSH);
        text->size -= stream.avail_out;
    }
    cr_assert(result == Z_STREAM_END && stream.avail_in == 0, "the file is not one whole gzip");
    (void)inflateEnd(&stream);
}

static int compare(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

void files_dump(const struct store_of_files *store, struct buffer *text)
{
    struct buffer found = {0};
    if (store->origin == NULL) {
        walk(store->name, &found);
    } else {
        list(store, &found);
    }
    char **names = (void *)found.data;
    size_t count = found.size / sizeof *names;
    if (count > 0) {
        qsort(names, count, sizeof *names, compare);
    }
    for (size_t i = 0; i < count; i++) {
        struct buffer bytes = {0};
        if (store->origin == NULL) {
            read_file(store->name, names[i], &bytes);
        } else {
            get(store, names[i], &bytes);
        }
        buffer_format(text, "# %s\n", names[i]);
        if (strcmp(strrchr(names[i], '.'), ".gz") == 0) {
            unpack(&bytes, text);
        } else {
            buffer_append(text, bytes.data, bytes.size);
        }
        buffer_finish(&bytes);
        free(names[i]);
    }
    buffer_finish(&found);
}
