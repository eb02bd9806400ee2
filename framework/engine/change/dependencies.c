/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The entries of a task begin with a *summary* of each node, which hashes the values that are read.
 * The *details* of each node follow, with the first dependency last. So if that one has found room
 * in the metadata, all of the node's details have.
 */
#include "engine/change/dependencies.h"

#include "base/hash.h"
#include "engine/offset_metadata.h"

#include <string.h>

/* The reserve is for the notes that end the metadata, and for what an import adds. */
enum { RESERVE_SIZE = 600, TEXT_SIZE = 250 };

static struct leat_sql_dependency summary_of(const struct sql_dependent *node)
{
    uint32_t sum = 0;
    for (const struct leat_sql_dependency *item = node->items; item < node->items + node->count;
         item++) {
        uint8_t value[8];
        put_u64(value, (uint64_t)item->value);
        sum += item->is_read ? hash_crc32c(item->id, value, sizeof value) : 0;
    }
    return (struct leat_sql_dependency){~node->items[0].id, sum, "one of its columns or conditions",
                                        .is_read = true};
}

/* What a task has committed for one dependency. */
struct entry {
    bool exists;
    int64_t value;
    bool is_stale; /* The task has state from before this value. */
};

/* The stored number is twice the value, plus 1 if it is stale. */
static struct entry find_entry(const char *metadata, const struct leat_sql_dependency *item)
{
    int64_t number = metadata_find(metadata, METADATA_DEPENDENCY, item->id, -1);
    return number < 0 ? (struct entry){0} : (struct entry){true, number / 2, number % 2 == 1};
}

static void append_entry(struct buffer *entries, struct leat_sql_dependency item, bool is_stale)
{
    char text[BROKER_METADATA_SIZE];
    text[0] = 0;
    (void)metadata_add(text, METADATA_DEPENDENCY, item.id, 2 * item.value + (is_stale ? 1 : 0));
    buffer_append_text(entries, text);
}

bool dependencies_are_recorded(const struct sql_dependent *node, const char *metadata)
{
    const struct leat_sql_dependency summary = summary_of(node);
    return find_entry(metadata, &summary).exists;
}

/* The nearest outer part that was recorded decides. If there is none, the column itself is new. */
static bool is_within_whole_part(const struct sql_dependent *node,
                                 const struct leat_sql_dependency *item, const char *metadata)
{
    enum { STORED_WHOLE = 1 }; /* The value of a part is this, or 0. */
    for (const struct leat_sql_dependency *outer = item; outer > node->items;) {
        outer--;
        if (outer->is_part && outer->id == item->outer_id) {
            const struct entry entry = find_entry(metadata, outer);
            return entry.exists ? entry.value == STORED_WHOLE && !entry.is_stale
                                : is_within_whole_part(node, outer, metadata);
        }
    }
    return true;
}

static bool fits(const struct leat_sql_dependency *item, int64_t stored)
{
    switch (item->comparison) {
    case LEAT_SQL_AT_MOST:
        return item->value <= stored;
    case LEAT_SQL_MORE_BITS:
        return (stored & ~item->value) == 0;
    default:
        return item->value == stored;
    }
}

static enum staleness compare_item(const struct sql_dependent *node,
                                   const struct leat_sql_dependency *item, const char *metadata)
{
    const struct entry entry = find_entry(metadata, item);
    if (!entry.exists && item->is_part && is_within_whole_part(node, item, metadata)) {
        return STALE_NOT;
    }
    if (!entry.exists) {
        return item->may_be_appended ? STALE_APPENDED : STALE_MISSING;
    }
    if (!fits(item, entry.value)) {
        return STALE_CHANGED;
    }
    return entry.is_stale ? STALE_EARLIER : STALE_NOT;
}

static void describe(struct buffer *text, const char *subject, enum staleness staleness)
{
    static const char *const verbs[] = {NULL, "is new", "was changed or added by an earlier edit",
                                        "is new", "has changed"};
    if (staleness != STALE_NOT && text->size < TEXT_SIZE) {
        buffer_format(text, "%s%s %s", text->size == 0 ? "" : ", and ", subject, verbs[staleness]);
    }
}

enum staleness dependencies_compare(const struct sql_dependent *node, const char *const *metadata,
                                    size_t count, bool has_state, struct buffer *text)
{
    const struct leat_sql_dependency summary = summary_of(node);
    AUTO_FREE enum staleness *found = memory_allocate((node->count + 1) * sizeof *found);
    for (size_t m = 0; m < count; m++) {
        bool has_details = find_entry(metadata[m], &node->items[0]).exists;
        for (size_t i = 0; has_details && i < node->count; i++) {
            enum staleness own = compare_item(node, &node->items[i], metadata[m]);
            found[i] = own > found[i] ? own : found[i];
        }
        if (!has_details && compare_item(node, &summary, metadata[m]) == STALE_CHANGED) {
            found[node->count] = STALE_CHANGED;
        }
    }
    enum staleness worst = STALE_NOT;
    for (size_t i = 0; i <= node->count; i++) {
        const struct leat_sql_dependency *item = i < node->count ? &node->items[i] : &summary;
        if (item->is_read && (has_state || item->chooses_rows)) {
            describe(text, item->subject, found[i]);
            worst = found[i] > worst ? found[i] : worst;
        }
    }
    return worst;
}

char *dependencies_make_entries(const struct graph *graph, const struct graph_sub_topology *sub,
                                const char *committed)
{
    AUTO(buffer_finish) struct buffer summaries = {0};
    AUTO(buffer_finish) struct buffer details = {0};
    for (const struct sql_dependent *node = sql_first_dependent(graph->config->sql); node != NULL;
         node = node->next) {
        uint32_t index = graph_find(graph, node->name);
        if (index == GRAPH_NONE ||
            graph->nodes[index].sub_topology != (uint32_t)(sub - graph->sub_topologies)) {
            continue;
        }
        bool has_state =
            find_entry(committed, &node->items[0]).exists &&
            metadata_find(committed, METADATA_STATE, graph->nodes[index].name_hash, 0) % 2 == 1;
        append_entry(&summaries, summary_of(node), false);
        for (size_t i = node->count; i-- > 0;) {
            const struct leat_sql_dependency *item = &node->items[i];
            append_entry(&details, *item,
                         has_state && item->lasts &&
                             compare_item(node, item, committed) >= STALE_EARLIER);
        }
    }
    return memory_format("%s%s", buffer_text(&summaries), buffer_text(&details));
}

void dependencies_write(const char *entries, char metadata[BROKER_METADATA_SIZE])
{
    size_t used = strlen(metadata);
    if (used + RESERVE_SIZE >= BROKER_METADATA_SIZE) {
        return;
    }
    size_t size = strnlen(entries, BROKER_METADATA_SIZE - RESERVE_SIZE - used);
    while (entries[size] != 0 && entries[size] != ' ') {
        size--;
    }
    memcpy(metadata + used, entries, size);
    metadata[used + size] = 0;
}
