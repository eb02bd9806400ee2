/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ranking: the parameters of a node, and how it reads rows and writes results.
 *
 * With a table, the node has two halves, with the repartition of `by` between them. The first
 * (part_top_n.c) stores each row under its key, and sends *changes*. A change has the key of a
 * group. Its value is packed of the order that leaves the group, the order that enters it, and the
 * row of the latter. An empty order means none.
 */
#ifndef LEAT_TOP_N_RANKING_H
#define LEAT_TOP_N_RANKING_H

#include "orders.h"
#include "record/extensions/emit.h"

enum { TERM_LIMIT = 4, RANK_LIMIT = 1000 };

struct ranking {
    struct term terms[TERM_LIMIT];
    size_t term_count;
    uint32_t limit;
    const char *rank, *rank_in_key;
    char **group_names; /* Each item of `by` has one. That of a constant is NULL. */
    size_t group_name_count;
    bool is_table, has_windows, emits_at_commit;
    bool is_unique; /* The node has no rank, and at the end each group must have one row. */
    const struct leat_held_results *held; /* It is NULL unless results are held. */
    int64_t grace_ms, ttl_ms;
    struct expressions *expressions;
};

extern const leat_param ranking_parameters[];

/** In init. `*ranking` is zero at first, and must be finished also after an error. */
leat_status ranking_init(struct ranking *ranking, leat_context *ctx);
void ranking_declare_state(const struct ranking *ranking, leat_context *ctx);
void ranking_finish(struct ranking *ranking);

/* The bytes that these functions give are in scratch memory. */

/** Checks a row, and gives its order without the bytes that break ties. */
leat_status ranking_read_row(struct ranking *ranking, leat_context *ctx, const leat_record *record,
                             leat_bytes *order);
/** Gives the end of the window of the row that was read last. */
leat_status ranking_read_window(const struct ranking *ranking, leat_context *ctx, int64_t *end_ms);
/** LEAT_ERR_RECORD if the store cannot take the order in this group. */
leat_status ranking_check_size(leat_context *ctx, leat_bytes group, leat_bytes order);
/** Gives the key of a group's results as a JSON object that still lacks the rank. */
leat_status ranking_group_object(const struct ranking *ranking, leat_context *ctx, leat_bytes group,
                                 leat_bytes *object);
/** Returns a JSON object with the rank as a further field, unless the name is empty. */
leat_bytes ranking_add_rank(leat_context *ctx, leat_bytes object, const char *name, uint32_t rank);

/** Returns the first two texts, each after its size in 4 bytes, and then the third. */
leat_bytes ranking_pack(leat_context *ctx, leat_bytes first, leat_bytes second, leat_bytes third);
/** Gives views of the three. Returns false if the bytes are not packed. */
bool ranking_unpack(leat_bytes packed, leat_bytes *first, leat_bytes *second, leat_bytes *third);

#endif
