/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each item is entered under several keys: one for its class, and one for each value that it may
 * equal. A value gives the keys of what it may equal, and those of the classes with which its
 * comparison has an effect. These rules follow sql_compare. Keys may collide, since a candidate too
 * many costs only time.
 */
#include "list_index.h"

#include "functions/compare.h"
#include "record/bytes.h"
#include "values/convert.h"
#include "values/times.h"

#include <limits.h>
#include <math.h>
#include <stdlib.h>

enum { LEAST_ITEMS = 16, ITEM_KEYS_MOST = 4 };

/* The class of an item is also its first key. */
enum item_class {
    /* The item is no constant, or is NULL, JSON or an interval. It is always a candidate. */
    CLASS_OTHER,
    CLASS_NUMBER,
    CLASS_TIME,
    CLASS_BYTES,
    CLASS_TIME_TEXT,  /* a text that is a time */
    CLASS_DIGIT_TEXT, /* another text that begins with a digit, and so may be meant as a time */
    CLASS_TEXT,
    CLASS_COUNT
};

struct list_entry {
    uint64_t key;
    int child;
};

struct list_index {
    unsigned options; /* the options of the comparison with each item that is not of CLASS_OTHER */
    unsigned classes; /* A bit is set for each class that has an item. */
    size_t count;
    struct list_entry entries[]; /* by key and child, and then one with the child INT_MAX */
};

struct keys {
    uint64_t items[LIST_KEYS_MOST];
    int count;
};

/* ---- Keys ---- */

static void add_key(struct keys *keys, uint64_t key)
{
    keys->items[keys->count++] = key;
}

/* Small numbers are common, and must not collide with the classes. */
static void add_integer(struct keys *keys, int64_t integer)
{
    add_key(keys, (uint64_t)integer ^ UINT64_C(0x9e3779b97f4a7c15));
}

/* A whole REAL has the key of the INTEGER that it equals. */
static void add_number(struct keys *keys, const struct sql_value *number)
{
    int64_t integer = number->integer; /* For any other REAL, these are its bits. */
    if (number->kind == KIND_REAL && number->real >= -0x1p63 && number->real < 0x1p63 &&
        number->real == trunc(number->real)) {
        integer = (int64_t)number->real;
    }
    add_integer(keys, integer);
}

static void add_bytes(struct keys *keys, leat_bytes bytes)
{
    add_key(keys, leat_bytes_fnv(LEAT_FNV_START, bytes));
}

/* Returns whether a text is a time, which may equal another one by its instant. */
static bool add_time_text(struct keys *keys, leat_bytes text)
{
    struct sql_value time;
    if (!sql_time_read(text, &time)) {
        return false;
    }
    add_integer(keys, time.time_us);
    return true;
}

/* Returns whether a text is a number or a boolean. */
static bool add_number_text(struct keys *keys, struct sql_context *context, struct sql_value text)
{
    bool is_number = sql_parse_text(context, &text, KINDS_NUMBER | KINDS_BOOLEAN);
    if (is_number) {
        add_number(keys, &text);
    }
    return is_number;
}

static bool begins_with_digit(leat_bytes text)
{
    return text.size > 0 && *(const char *)text.data >= '0' && *(const char *)text.data <= '9';
}

enum {
    TIME_CLASSES = 1 << CLASS_TIME | 1 << CLASS_TIME_TEXT,
    ALL_CLASSES = (1 << CLASS_COUNT) - 1
};

/* ---- Building ---- */

static enum item_class add_text_item(struct keys *keys, struct sql_context *context,
                                     struct sql_value text)
{
    add_bytes(keys, text.text);
    if (add_time_text(keys, text.text)) {
        return CLASS_TIME_TEXT;
    }
    (void)add_number_text(keys, context, text);
    return begins_with_digit(text.text) ? CLASS_DIGIT_TEXT : CLASS_TEXT;
}

/* Adds the keys of what an item may equal, and returns its class. */
static enum item_class add_item(struct keys *keys, struct sql_context *context,
                                const struct node *item, unsigned options)
{
    struct sql_value value = item->value;
    if (!node_is_constant(item) || item->compare_options != options || value.kind == KIND_NULL) {
        return CLASS_OTHER;
    }
    if ((options & COMPARE_AS_TEXT) != 0) {
        if (value.kind != KIND_TEXT) {
            return CLASS_OTHER;
        }
        add_bytes(keys, value.text);
        return CLASS_TEXT;
    }
    if (sql_is(&value, KINDS_NUMBER | KINDS_BOOLEAN)) {
        add_number(keys, &value);
        return CLASS_NUMBER;
    }
    if (sql_is(&value, KINDS_TIME)) {
        add_integer(keys, value.time_us);
        return CLASS_TIME;
    }
    if (value.kind == KIND_BYTES) {
        add_bytes(keys, value.text);
        return CLASS_BYTES;
    }
    return value.kind == KIND_TEXT ? add_text_item(keys, context, value) : CLASS_OTHER;
}

static int compare_entries(const void *first, const void *second)
{
    const struct list_entry *a = first, *b = second;
    return a->key != b->key ? (a->key > b->key) - (a->key < b->key) : a->child - b->child;
}

void list_index_build(struct tree *tree, struct sql_context *context, struct node *node)
{
    const struct node *sample = NULL;
    int constants = 0;
    for (int i = 1; i < node->count; i++) {
        if (node_is_constant(node->children[i]) && ++constants <= node->count / 2) {
            sample = node->children[i];
        }
    }
    if (constants < LEAST_ITEMS) {
        return;
    }
    size_t most = (size_t)node->count * ITEM_KEYS_MOST;
    struct list_index *index = tree_allocate(tree, sizeof *index + most * sizeof *index->entries);
    *index = (struct list_index){.options = sample->compare_options};
    for (int i = 1; i < node->count; i++) {
        struct keys keys = {0};
        enum item_class class = add_item(&keys, context, node->children[i], index->options);
        add_key(&keys, class);
        index->classes |= 1U << class;
        for (int k = 0; k < keys.count; k++) {
            index->entries[index->count++] = (struct list_entry){keys.items[k], i};
        }
    }
    if ((node->site.zone != NULL || node->site.constants != NULL) &&
        (index->classes & TIME_CLASSES) != 0) {
        return; /* The keys of times do not allow for a zone. */
    }
    qsort(index->entries, index->count, sizeof *index->entries, compare_entries);
    index->entries[index->count] = (struct list_entry){UINT64_MAX, INT_MAX};
    node->index = index;
}

/* ---- Searching ---- */

static unsigned add_text_value(struct keys *keys, const struct list_index *index,
                               struct sql_context *context, const struct sql_value *text)
{
    unsigned classes = 1 << CLASS_BYTES;
    add_bytes(keys, text->text);
    if ((index->classes & 1 << CLASS_NUMBER) != 0 && !add_number_text(keys, context, *text)) {
        classes |= 1 << CLASS_NUMBER;
    }
    if (add_time_text(keys, text->text)) {
        return classes | 1 << CLASS_DIGIT_TEXT;
    }
    return classes | (begins_with_digit(text->text) ? TIME_CLASSES : 1 << CLASS_TIME);
}

/* Adds the keys of what a value may equal. Returns the classes whose items are all candidates. */
static unsigned add_value(struct keys *keys, const struct list_index *index,
                          struct sql_context *context, struct sql_value value)
{
    if (value.kind == KIND_NULL) {
        return 0;
    }
    if ((index->options & COMPARE_AS_TEXT) != 0) {
        if (value.kind != KIND_TEXT) {
            return ALL_CLASSES;
        }
        add_bytes(keys, value.text);
        return 0;
    }
    if (sql_is(&value, KINDS_NUMBER | KINDS_BOOLEAN)) {
        add_number(keys, &value);
        return TIME_CLASSES | 1 << CLASS_BYTES;
    }
    if (sql_is(&value, KINDS_TIME)) {
        add_integer(keys, value.time_us);
        return ALL_CLASSES & ~TIME_CLASSES;
    }
    if (value.kind == KIND_BYTES) {
        add_bytes(keys, value.text);
        return ALL_CLASSES & ~(1 << CLASS_BYTES);
    }
    bool converts_texts = (index->options & (COMPARE_AS_NUMBER | COMPARE_AS_CLOCK)) != 0;
    return value.kind == KIND_TEXT && !converts_texts ? add_text_value(keys, index, context, &value)
                                                      : ALL_CLASSES;
}

/* Returns the first entry whose key is not smaller. */
static const struct list_entry *find_entry(const struct list_index *index, uint64_t key)
{
    const struct list_entry *first = index->entries;
    for (size_t count = index->count; count > 0; count /= 2) {
        first += first[count / 2].key < key ? count - count / 2 : 0;
    }
    return first;
}

bool list_index_search(const struct list_index *index, struct sql_context *context,
                       const struct sql_value *value, struct list_search *search)
{
    struct keys keys;
    keys.count = 0;
    unsigned classes =
        (add_value(&keys, index, context, *value) | 1 << CLASS_OTHER) & index->classes;
    if (classes == index->classes) {
        return false;
    }
    for (; classes != 0; classes &= classes - 1) {
        add_key(&keys, (uint64_t)__builtin_ctz(classes));
    }
    search->run_count = keys.count;
    for (int k = 0; k < keys.count; k++) {
        search->runs[k] = (struct list_run){find_entry(index, keys.items[k]), keys.items[k]};
    }
    return true;
}

int list_index_next(struct list_search *search)
{
    struct list_run *end = search->runs + search->run_count;
    int child = INT_MAX;
    for (const struct list_run *run = search->runs; run < end; run++) {
        if (run->next->key == run->key && run->next->child < child) {
            child = run->next->child;
        }
    }
    for (struct list_run *run = search->runs; child != INT_MAX && run < end; run++) {
        while (run->next->key == run->key && run->next->child == child) {
            run->next += 1;
        }
    }
    return child;
}
