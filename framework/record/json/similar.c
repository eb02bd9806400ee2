/* SPDX-License-Identifier: Apache-2.0 */
#include "record/json/similar.h"

#include "record/json/json.h"
#include "record/partitioner.h"

#include <ctype.h>
#include <string.h>

/* These bound the work for one record, however large it is. */
enum { FIELD_LIMIT = 500, DEPTH_LIMIT = 6 };
/* A wide row may lack hundreds of columns. After so many fields, each name searches only in the
   texts whose number is a power of 4. */
enum { EAGER_FIELDS = 2000 };
/* After so many distances, a name keeps the most similar one so far. */
enum { DISTANCE_LIMIT = 600 };

struct search {
    const char *wanted, *wanted_last; /* the whole path, and its last name */
    struct leat_similar *best;
    bool improved;
    int fields;
    char path[LEAT_SIMILAR_SIZE];
};

size_t leat_similar_distance(const char *wanted, const char *name)
{
    enum { EDIT = LEAT_SIMILAR_EDIT };
    size_t size = strnlen(name, LEAT_SIMILAR_SIZE - 1), rows[3][LEAT_SIMILAR_SIZE], i = 0;
    for (size_t j = 0; j <= size; j++) {
        rows[0][j] = j * EDIT;
    }
    for (; wanted[i] != 0 && i < LEAT_SIMILAR_SIZE; i++) {
        size_t *older = rows[(i + 2) % 3], *above = rows[i % 3], *row = rows[(i + 1) % 3];
        row[0] = above[0] + EDIT;
        for (size_t j = 0; j < size; j++) {
            bool alike = tolower((unsigned char)wanted[i]) == tolower((unsigned char)name[j]);
            bool swapped = i > 0 && j > 0 && wanted[i] == name[j - 1] && wanted[i - 1] == name[j];
            size_t change = alike     ? above[j] + (wanted[i] != name[j])
                            : swapped ? older[j - 1] + EDIT
                                      : above[j] + EDIT;
            size_t gap = (row[j] < above[j + 1] ? row[j] : above[j + 1]) + EDIT;
            row[j + 1] = change < gap ? change : gap;
        }
    }
    return rows[i % 3][size];
}

static const char *last_name(const char *path)
{
    const char *dot = strrchr(path, '.');
    return dot == NULL ? path : dot + 1;
}

/* A field that is missing is looked for in 1,000 records, which mostly have the same names. */
static bool is_new_path(struct search *search)
{
    struct leat_similar *best = search->best;
    uint32_t hash = leat_murmur2(search->path, strlen(search->path));
    uint32_t *slot = &best->compared[hash % (sizeof best->compared / sizeof *best->compared)];
    bool is_new = *slot != hash;
    *slot = hash;
    return is_new;
}

/* The right name at another depth, such as `left.amount` behind a join, is nearer than a typo. */
static void consider(struct search *search)
{
    size_t whole = leat_similar_distance(search->wanted, search->path);
    size_t last = leat_similar_distance(search->wanted_last, last_name(search->path)) + 3;
    size_t distance = whole < last ? whole : last;
    search->best->measured++;
    if (search->best->path[0] == 0 || distance < search->best->distance) {
        memcpy(search->best->path, search->path, sizeof search->path);
        search->best->distance = distance;
        search->improved = true;
    }
}

/* Appends the step to a member, or to the first item of an array. False if there is no room. */
static bool append_step(struct search *search, size_t at, const leat_json_field *name)
{
    char plain[LEAT_SIMILAR_SIZE];
    size_t room = sizeof search->path - at;
    if (name->kind == LEAT_JSON_ABSENT) {
        return (size_t)snprintf(search->path + at, room, "[0]") < room;
    }
    if (name->text.size >= sizeof plain) {
        return false;
    }
    size_t size = leat_json_unescape(name->text, plain);
    bool quoted = size == 0;
    for (size_t i = 0; i < size; i++) {
        quoted = quoted || (unsigned char)plain[i] < ' ' || strchr(".[\"", plain[i]) != NULL;
    }
    leat_bytes text = quoted ? name->text : (leat_bytes){plain, size};
    const char *quote = quoted ? "\"" : "";
    if ((at > 0) + text.size + 2 * strlen(quote) >= room) {
        return false;
    }
    char *to = stpcpy(stpcpy(search->path + at, at == 0 ? "" : "."), quote);
    (void)stpcpy(mempcpy(to, text.data, text.size), quote);
    return true;
}

static void visit(struct search *search, const leat_json_field *container, int depth)
{
    size_t size = strlen(search->path), at = 0;
    leat_json_field name, value;
    while (search->fields++ < FIELD_LIMIT && leat_json_next(container->text, &at, &name, &value)) {
        if (append_step(search, size, &name)) {
            if (is_new_path(search)) {
                consider(search);
            }
            bool nested = value.kind == LEAT_JSON_OBJECT || value.kind == LEAT_JSON_ARRAY;
            if (nested && depth < DEPTH_LIMIT) {
                visit(search, &value, depth + 1);
            }
        }
        if (container->kind == LEAT_JSON_ARRAY) {
            return; /* The first item stands for all. */
        }
    }
}

bool leat_json_similar(leat_bytes text, const char *name, struct leat_similar *similar)
{
    uint32_t number = ++similar->calls;
    bool is_power = (number & (number - 1)) == 0 && (number & 0x55555555) != 0;
    if ((similar->visited >= EAGER_FIELDS && !is_power) || similar->measured >= DISTANCE_LIMIT) {
        return false;
    }
    const char *wanted = strncmp(name, "$.", 2) == 0 ? name + 2 : name;
    struct search search = {.wanted = wanted, .wanted_last = last_name(wanted), .best = similar};
    leat_json_field root = leat_json_root(text);
    visit(&search, &root, 1);
    similar->visited += (uint32_t)search.fields;
    return search.improved;
}
