/* SPDX-License-Identifier: Apache-2.0 */
#include "cache.h"

#include <stdlib.h>
#include <string.h>

enum { ENTRY_LIMIT = 32 }; /* A pattern or a zone may come from a field, so a site keeps several. */

/* The list begins with the entry that was used last. */
struct entry {
    struct entry *next;
    const struct sql_cache_type *type;
    leat_bytes key; /* Its bytes follow the object. */
    unsigned variant;
    max_align_t object[];
};

static void destroy_entries(void *first)
{
    for (struct entry *entry = first, *next = NULL; entry != NULL; entry = next) {
        next = entry->next;
        if (entry->type->finish != NULL) {
            entry->type->finish(entry->object);
        }
        free(entry);
    }
}

static struct entry *create_entry(struct sql_call *call, const struct sql_cache_type *type,
                                  leat_bytes key, unsigned variant)
{
    struct entry *entry = calloc(1, sizeof *entry + type->size + key.size + 1);
    if (entry == NULL) {
        (void)sql_fail_for_memory(call->context);
        return NULL;
    }
    key.data = memcpy((char *)entry->object + type->size, key.data, key.size);
    *entry = (struct entry){.type = type, .key = key, .variant = variant};
    if (!type->init(call, key, variant, entry->object)) {
        destroy_entries(entry);
        return NULL;
    }
    return entry;
}

void *sql_cache_get(struct sql_call *call, const struct sql_cache_type *type, leat_bytes key,
                    unsigned variant)
{
    struct entry *first = call->site->cache, **link = &first, *entry = NULL;
    for (int count = 1; (entry = *link) != NULL; count++) {
        if (entry->type == type && entry->variant == variant && entry->key.size == key.size &&
            memcmp(entry->key.data, key.data, key.size) == 0) {
            *link = entry->next;
            break;
        }
        if (count == ENTRY_LIMIT) {
            destroy_entries(entry);
            *link = NULL;
        } else {
            link = &entry->next;
        }
    }
    if (entry == NULL && (entry = create_entry(call, type, key, variant)) == NULL) {
        return NULL;
    }
    entry->next = first;
    call->site->cache = entry;
    call->site->free_cache = destroy_entries;
    return entry->object;
}
