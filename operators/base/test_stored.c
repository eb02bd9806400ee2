/* SPDX-License-Identifier: Apache-2.0 */
/* Layouts are on disk: the bytes are written out here. */
#include "base/stored.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

enum { PIECES = 64 };
static void *pieces[PIECES];
static size_t piece_count;

static void *host_scratch(leat_context *ctx, size_t size)
{
    (void)ctx;
    cr_assert_lt(piece_count, PIECES);
    return pieces[piece_count++] = malloc(size + 1);
}
static const leat_host host = {.scratch = host_scratch};
static leat_host_object object = {&host};
static leat_context *const ctx = (leat_context *)(void *)&object;

static void free_pieces(void)
{
    while (piece_count > 0) {
        free(pieces[--piece_count]);
    }
}

#define BYTES(text) ((leat_bytes){text, sizeof(text) - 1})

static bool same(leat_bytes a, leat_bytes b)
{
    return a.size == b.size && memcmp(a.data, b.data, a.size) == 0;
}

Test(stored, keys_have_their_bytes_and_come_back, .fini = free_pieces)
{
    struct stored_key key = stored_key_begin(ctx, BYTES("a\0b"), 12);
    stored_key_add_time(&key, 0x0102030405060708);
    stored_key_add_number(&key, 9);
    leat_bytes stored = stored_key_bytes(&key), found;
    cr_assert(same(stored, BYTES("a\0\1b\0\0\1\2\3\4\5\6\7\x8\0\0\0\x9")));
    int64_t time = 0;
    uint32_t number = 0;
    cr_assert(stored_key_take(ctx, &stored, &found));
    cr_assert(same(found, BYTES("a\0b")));
    cr_assert(stored_take_time(&stored, &time) && stored_take_number(&stored, &number));
    cr_assert(time == 0x0102030405060708 && number == 9 && stored.size == 0);
    cr_assert_not(stored_take_time(&stored, &time));
    stored = BYTES("abc");
    cr_assert_not(stored_key_take(ctx, &stored, &found));
}

Test(stored, keys_keep_their_order, .fini = free_pieces)
{
    static const leat_bytes in_order[] = {{"", 0},   {"\0", 1}, {"\0\0", 2}, {"\0\1", 2},
                                          {"\1", 1}, {"a", 1},  {"a\0", 2},  {"aa", 2}};
    leat_bytes last = {"", 0};
    for (size_t i = 0; i < sizeof in_order / sizeof *in_order; i++) {
        struct stored_key key = stored_key_begin(ctx, in_order[i], 0);
        size_t least = last.size < key.size ? last.size : key.size;
        cr_assert(i == 0 || memcmp(last.data, key.data, least) < 0, "%zu", i);
        last = stored_key_bytes(&key);
    }
}

Test(stored, records_have_their_bytes_and_come_back, .fini = free_pieces)
{
    const leat_header headers[] = {{"n", {"v", 1}}, {"null", {NULL, 0}}, {"", {"", 0}}};
    leat_record record = {.value = BYTES("value"), .headers = headers, .header_count = 3};
    leat_bytes stored = stored_record(ctx, &record, 1);
    *(char *)(uintptr_t)stored.data = 'x';
    cr_assert(same(stored, BYTES("x\0\0\0\3n\0\0\0\0\1vnull\0\xff\xff\xff\xff\0\0\0\0\0value")));
    stored = (leat_bytes){(const char *)stored.data + 1, stored.size - 1};
    leat_record found = {0};
    cr_assert(stored_record_take(ctx, stored, &found));
    cr_assert(same(found.value, BYTES("value")) && found.header_count == 3);
    cr_assert(strcmp(found.headers[0].name, "n") == 0 && same(found.headers[0].value, BYTES("v")));
    cr_assert(strcmp(found.headers[1].name, "null") == 0 && found.headers[1].value.data == NULL);
    cr_assert(found.headers[2].value.data != NULL && found.headers[2].value.size == 0);
    for (size_t cut = 0; cut < stored.size - 5; cut++) {
        cr_assert_not(stored_record_take(ctx, (leat_bytes){stored.data, cut}, &found), "%zu", cut);
        free_pieces();
        stored = stored_record(ctx, &record, 0);
    }
}
