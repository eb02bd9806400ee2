/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/try/origins.h"

#include "base/text_list.h"
#include "cli/spool/spool.h"

#include <inttypes.h>
#include <stdio.h>

/* Of a source's record: an input and a line. Of a repartition's: a topic and an offset. */
struct entry {
    uint64_t from, number;
};

struct list {
    struct spool *entries; /* by offset */
    uint64_t committed_size;
};

struct origins {
    const struct graph *graph;
    struct list *lists; /* by topic */
    char **inputs;
    uint32_t input_count;
};

struct origins *origins_create(const struct graph *graph)
{
    struct origins *origins = memory_allocate(sizeof *origins);
    origins->graph = graph;
    origins->lists = memory_allocate(graph->topic_count * sizeof *origins->lists);
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        origins->lists[t].entries = spool_create();
    }
    return origins;
}

void origins_destroy(struct origins *origins)
{
    if (origins == NULL) {
        return;
    }
    for (uint32_t t = 0; t < origins->graph->topic_count; t++) {
        spool_destroy(origins->lists[t].entries);
    }
    texts_free(origins->inputs, origins->input_count);
    free(origins->lists);
    free(origins);
}

uint32_t origins_add_input(struct origins *origins, char *text)
{
    origins->inputs = (char **)memory_resize((void *)origins->inputs,
                                             (origins->input_count + 1) * sizeof(char *));
    origins->inputs[origins->input_count] = text;
    return origins->input_count++;
}

enum status origins_note_input(struct origins *origins, uint32_t topic, uint32_t input,
                               uint64_t line, struct error *error)
{
    struct list *list = &origins->lists[topic];
    const struct entry entry = {input, line};
    list->committed_size += sizeof entry;
    return spool_append(list->entries, (struct bytes){&entry, sizeof entry}, error);
}

static struct entry entry_of(const struct origins *origins, struct tap_origin record)
{
    return (struct entry){record.topic == NULL ? GRAPH_NONE
                                               : graph_find_input(origins->graph, record.topic),
                          (uint64_t)record.offset};
}

enum status origins_note_result(struct origins *origins, uint32_t topic, struct tap_origin cause,
                                struct error *error)
{
    const struct entry entry = entry_of(origins, cause);
    return spool_append(origins->lists[topic].entries, (struct bytes){&entry, sizeof entry}, error);
}

void origins_end_transaction(struct origins *origins, bool committed)
{
    for (uint32_t t = 0; t < origins->graph->topic_count; t++) {
        struct list *list = &origins->lists[t];
        if (committed) {
            list->committed_size = spool_size(list->entries);
        }
        spool_cut(list->entries, list->committed_size);
    }
}

void origins_name(const struct origins *origins, struct tap_origin record, char *place, size_t size)
{
    struct entry entry = entry_of(origins, record);
    while (entry.from != GRAPH_NONE) {
        const struct spool *entries = origins->lists[entry.from].entries;
        bool is_source = origins->graph->topics[entry.from].role == TOPIC_SOURCE;
        struct error error;
        if (spool_read(entries, entry.number * sizeof entry, &entry, sizeof entry, &error) !=
            STATUS_OK) {
            (void)snprintf(place, size, "a record (%.300s)", error.text);
            return;
        }
        if (is_source) {
            (void)snprintf(place, size, "%s %" PRIu64, origins->inputs[entry.from], entry.number);
            return;
        }
    }
    (void)snprintf(place, size, "a result of a timer or of several records");
}
