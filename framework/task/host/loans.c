/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Manages the memory that an operator may use only until its callback returns. Each such block is a
 * *loan*. Most loans are *views*: the keys and values that the callback reads from a store. They
 * are copies, because a write may move the store's own memory. An operator that uses no view after
 * a write declares LEAT_NODE_SHORT_VIEWS, and saves the copying.
 *
 * The test driver sets `exact_loans`. Scratch memory and the record's bytes are then loans too, and
 * each loan is a malloc of its exact size, which is overwritten and freed when it expires. A
 * sanitizer then sees every access beyond a loan's end or after its expiry. Loans in the list
 * `exact` expire when the callback returns, and those in `exact_short` also when their table is
 * written.
 *
 * `topology try` does the same for a user's plugins. There the last expired loans are freed late,
 * or malloc would hand their memory out again, and a stale pointer would find plausible bytes.
 */
#include "base/hash.h"
#include "record/extensions/notes.h"
#include "task/outputs/shared_offsets.h"
#include "task/work.h"

#include <stdlib.h>
#include <string.h>

enum { COPIES_LIMIT = 64 << 20, COPIES_KEEP = 64 << 10, EXPIRED_BYTE = 0xdd };

struct exact_loan {
    leat_bytes bytes; /* This is null once a write has ended the loan and unlinked it. */
    uint32_t table;
    struct exact_loan *next;
};

enum { QUARANTINE_COUNT = 1024, QUARANTINE_LOAN_LIMIT = 4096 };

struct quarantine {
    size_t next;
    void *loans[QUARANTINE_COUNT];
};

/* ---- Exact loans ---- */

/* Allocates exactly `size` bytes. Unlike memory_allocate, this leaves the bytes undefined for
   Valgrind, and does not round a size of 0 up. */
static void *allocate_exactly(size_t size)
{
    void *memory = malloc(size); /* NOLINT(clang-analyzer-optin.portability.UnixAPI) */
    return memory != NULL ? memory : memory_resize(NULL, size + 1);
}

leat_bytes loans_copy(leat_bytes bytes)
{
    return bytes.data == NULL
               ? (leat_bytes){0}
               : (leat_bytes){memcpy(allocate_exactly(bytes.size), bytes.data, bytes.size),
                              bytes.size};
}

/* Frees a copy. The bytes are overwritten, so that a test without a sanitizer fails too. A plain
   memset before free would be optimised away. */
void loans_free(leat_bytes copy)
{
    static void *(*const volatile overwrite)(void *, int, size_t) = memset;
    if (copy.data != NULL) {
        free(overwrite((void *)(uintptr_t)copy.data, EXPIRED_BYTE, copy.size));
    }
}

static void expire(const struct loans *loans, leat_bytes bytes)
{
    struct quarantine *quarantine = loans->quarantine;
    if (quarantine == NULL || bytes.data == NULL || bytes.size > QUARANTINE_LOAN_LIMIT) {
        loans_free(bytes);
        return;
    }
    void **slot = &quarantine->loans[quarantine->next++ % QUARANTINE_COUNT];
    free(*slot);
    *slot = memset((void *)(uintptr_t)bytes.data, EXPIRED_BYTE, bytes.size);
}

static bool lies_in(leat_bytes bytes, uintptr_t address)
{
    return address - (uintptr_t)bytes.data < bytes.size;
}

/* It looks at the newest loans only, so that a callback with many loans and writes stays linear. */
bool loans_contain(const struct instance *instance, uintptr_t address)
{
    enum { SEARCHED_COUNT = 64 };
    bool found = lies_in(instance->task->shared.value, address);
    const struct exact_loan *loan = instance->loans.exact;
    for (int i = 0; i < SEARCHED_COUNT && loan != NULL && !found; i++, loan = loan->next) {
        found = lies_in(loan->bytes, address);
    }
    return found;
}

/* Adds allocated bytes to a list of loans, which frees them when they expire. */
static struct exact_loan *lend(struct loans *loans, struct exact_loan **list, uint32_t table,
                               leat_bytes bytes)
{
    struct exact_loan *loan = arena_take(&loans->copies, sizeof *loan);
    *loan = (struct exact_loan){bytes, table, *list};
    *list = loan;
    loans->any = true;
    return loan;
}

void *loans_exact(struct instance *instance, size_t size)
{
    void *memory = allocate_exactly(size);
    (void)lend(&instance->loans, &instance->loans.exact, 0, (leat_bytes){memory, size});
    return memory;
}

/* Frees the views that a write to this table makes invalid, so that a test notices their later
   use. */
void loans_note_write(struct instance *instance, uint32_t table)
{
    for (struct exact_loan **link = &instance->loans.exact_short; *link != NULL;) {
        struct exact_loan *loan = *link;
        if (loan->table == table) {
            expire(&instance->loans, loan->bytes);
            loan->bytes = (leat_bytes){0};
            *link = loan->next;
        } else {
            link = &loan->next;
        }
    }
}

/* Calls `process` with exact-size copies of the key and the value. In a test, the value of the
   task's input record is such a copy already. It is not copied again, because nodes recognise it
   by its address in order to share one scan of its JSON fields. */
static leat_status process_exactly(void *self, leat_context *context, const leat_record *record)
{
    struct instance *instance = context->instance;
    struct loans *loans = &instance->loans;
    const leat_bytes read = instance->task->shared.value;
    leat_record exact = *record;
    /* Only `try` has a quarantine. An operator with batches has seen the offset in `prepare`. */
    const leat_record *origin = instance->task->work->origin;
    if (loans->quarantine != NULL && instance->answers == NULL && origin != NULL) {
        exact.offset = shared_offsets_imitate(instance->task->program, origin);
    }
    exact.key = lend(loans, &loans->exact, 0, loans_copy(record->key))->bytes;
    if (!instance->task->exact_loans || record->value.data != read.data ||
        record->value.size != read.size) {
        exact.value = lend(loans, &loans->exact, 0, loans_copy(record->value))->bytes;
    }
    return instance->plugin->descriptor.process(self, context, &exact);
}

/* ---- Setting up and freeing an operator's loans ---- */

void loans_open(struct instance *instance)
{
    const struct task *task = instance->task;
    bool tried = task->program->poisons_loans && !plugin_is_shipped(instance->plugin);
    bool exact = instance->loans.are_exact = task->exact_loans || tried;
    instance->loans.quarantine = tried ? memory_allocate(sizeof(struct quarantine)) : NULL;
    instance->process = exact ? process_exactly : instance->plugin->descriptor.process;
    instance->loans.copies.keep = COPIES_KEEP;
    loans_note_flags(instance);
}

void loans_note_flags(struct instance *instance)
{
    instance->loans.copies_views =
        instance->loans.are_exact || (instance->flags & LEAT_NODE_SHORT_VIEWS) == 0;
}

static void free_all(const struct loans *loans, struct exact_loan **list)
{
    for (; *list != NULL; *list = (*list)->next) {
        expire(loans, (*list)->bytes);
    }
}

void loans_end(struct instance *instance)
{
    struct loans *loans = &instance->loans;
    loans->any = false;
    if (loans->copies.total > 0) {
        free_all(loans, &loans->exact);
        free_all(loans, &loans->exact_short);
        arena_reset(&loans->copies);
    }
    loans->copied_size = loans->index_count = loans->index_capacity = 0;
}

void loans_close(struct instance *instance)
{
    loans_end(instance);
    arena_finish(&instance->loans.copies);
    for (size_t i = 0; instance->loans.quarantine != NULL && i < QUARANTINE_COUNT; i++) {
        free(instance->loans.quarantine->loans[i]);
    }
    free(instance->loans.quarantine);
    instance->loans.quarantine = NULL;
}

/* ---- Views ---- */

/* Counts `size` bytes towards the callback's limit on copies. Returns false if no copy is to be
   made, because the operator needs none or the limit is reached. */
static bool reserve_copy(struct instance *instance, size_t size)
{
    struct loans *loans = &instance->loans;
    if ((instance->flags & LEAT_NODE_SHORT_VIEWS) != 0) {
        return false;
    }
    if (loans->copied_size + size <= COPIES_LIMIT) {
        loans->copied_size += size;
        loans->any = true;
        return true;
    }
    if (!loans->warned) {
        loans->warned = true;
        warnings_once(instance->task->program->warnings, instance->graph_node->name, "views",
                      "one callback has read more than 64 MiB from its stores; beyond that, a "
                      "write to a store ends the views of leat_get and leat_next. If the operator "
                      "uses no view after a write, declare LEAT_NODE_SHORT_VIEWS; else read less "
                      "in one callback");
    }
    return false;
}

/* Returns a stored value for the operator: a copy, unless the operator has declared
   LEAT_NODE_SHORT_VIEWS or the callback has reached COPIES_LIMIT. Exact loans are always copies. */
leat_bytes loans_view(struct instance *instance, uint32_t table, leat_bytes value)
{
    struct loans *loans = &instance->loans;
    bool lasting = reserve_copy(instance, value.size);
    if (instance->loans.are_exact) {
        return lend(loans, lasting ? &loans->exact : &loans->exact_short, table, loans_copy(value))
            ->bytes;
    }
    return lasting ? (leat_bytes){arena_copy(&loans->copies, value.data, value.size), value.size}
                   : value;
}

/* Returns the capacity that `view` needs for these bytes, or 0 if it has enough. The capacity at
   least doubles, so that a scan over growing values allocates only a few times the largest
   value. */
static size_t needed_capacity(const struct cursor_view *view, leat_bytes bytes)
{
    if (view->memory != NULL && bytes.size <= view->capacity) {
        return 0;
    }
    return bytes.size > 2 * view->capacity ? bytes.size : 2 * view->capacity + 1;
}

/* Copies the bytes into the cursor's reusable buffer, and points `bytes` at the copy. */
static void copy_to_view(struct cursor_view *view, struct arena *arena, leat_bytes *bytes)
{
    size_t capacity = needed_capacity(view, *bytes);
    if (capacity > 0) {
        *view = (struct cursor_view){arena_take(arena, capacity), capacity, NULL};
    }
    bytes->data = memcpy(view->memory, bytes->data, bytes->size);
}

/* Replaces copy_to_view if loans are exact: frees the cursor's previous copy, and allocates a
   new one. A `lasting` copy stays valid after a write to the table. */
static void copy_to_exact_view(leat_cursor *cursor, struct cursor_view *view, bool lasting,
                               leat_bytes *bytes)
{
    struct loans *loans = &cursor->instance->loans;
    *bytes = loans_copy(*bytes);
    if (view->exact != NULL && view->exact->bytes.data != NULL) {
        expire(loans, view->exact->bytes);
        view->exact->bytes = *bytes;
    } else {
        view->exact =
            lend(loans, lasting ? &loans->exact : &loans->exact_short, cursor->table, *bytes);
    }
}

void loans_view_entry(leat_cursor *cursor, leat_bytes *key, leat_bytes *value)
{
    struct instance *instance = cursor->instance;
    struct cursor_views *views = &cursor->views;
    if (instance->loans.are_exact) {
        copy_to_exact_view(cursor, &views->key, true, key);
        copy_to_exact_view(cursor, &views->value,
                           reserve_copy(instance, views->value.exact == NULL ? value->size : 0),
                           value);
        return;
    }
    copy_to_view(&views->key, &cursor->task->arena, key);
    if (reserve_copy(instance, needed_capacity(&views->value, *value))) {
        copy_to_view(&views->value, &instance->loans.copies, value);
    }
}

/* ---- What a keyed operator reads ---- */

static inline leat_bytes lend_copy(struct instance *instance, const void *data, size_t size)
{
    struct loans *loans = &instance->loans;
    loans->any = true;
    loans->copied_size += size + sizeof(leat_bytes); /* Empty copies take memory too. */
    return (leat_bytes){loans->are_exact ? memcpy(loans_exact(instance, size), data, size)
                                         : arena_copy(&loans->copies, data, size),
                        size};
}

/* Returns the slot of the index that has these bytes, or else the free one for them. */
static leat_bytes *find_slot(const struct loans *loans, leat_bytes bytes)
{
    size_t mask = loans->index_capacity - 1, at = hash_table(bytes.data, bytes.size) & mask;
    while (loans->index[at].data != NULL && !leat_equals(loans->index[at], bytes)) {
        at = (at + 1) & mask;
    }
    return &loans->index[at];
}

static void grow_index(struct loans *loans)
{
    const leat_bytes *old = loans->index;
    size_t old_capacity = loans->index_capacity;
    loans->index_capacity = old_capacity == 0 ? 1024 : 2 * old_capacity;
    size_t size = loans->index_capacity * sizeof *old;
    loans->index = memset(arena_take(&loans->copies, size), 0, size);
    for (size_t i = 0; i < old_capacity; i++) {
        if (old[i].data != NULL) {
            *find_slot(loans, old[i]) = old[i];
        }
    }
}

/* Lends equal bytes only once, so that reading an unchanged item again takes no more memory. */
__attribute__((noinline)) static leat_bytes lend_shared(struct instance *instance, leat_bytes bytes)
{
    struct loans *loans = &instance->loans;
    if (4 * loans->index_count >= 3 * loans->index_capacity) {
        grow_index(loans);
    }
    leat_bytes *slot = find_slot(loans, bytes);
    if (slot->data == NULL) {
        *slot = lend_copy(instance, bytes.data, bytes.size);
        loans->index_count += 1;
    }
    if (loans->copied_size > COPIES_LIMIT && !loans->warned) {
        loans->warned = true;
        warnings_once(instance->task->program->warnings, instance->graph_node->name, "views",
                      "one callback has read more than 64 MiB of different entries and items, "
                      "whose copies stay in memory until it returns; read values with "
                      "leat_map_get, which keeps no copy, or read less in one callback");
    }
    return *slot;
}

/* Most callbacks read little, and are spared the index. */
leat_bytes loans_lend(struct instance *instance, const void *data, size_t size)
{
    enum { UNSHARED_SIZE = 256 << 10 };
    return instance->loans.copied_size < UNSHARED_SIZE
               ? lend_copy(instance, data, size)
               : lend_shared(instance, (leat_bytes){data, size});
}
