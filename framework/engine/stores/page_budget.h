/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Page budget: bounds the memory that the changed pages of all stores of one worker or follower
 * take (`page_memory` in state/store.h). The budget is commit.size, and at least 64 MiB.
 *
 * While the stores are within the budget, each takes what it needs. Beyond it, those that have more
 * than a *share* commit as soon as they can, and release their pages. The shares of all add up to
 * half of the budget, so much work lies between two such commits.
 */
#ifndef LEAT_ENGINE_PAGE_BUDGET_H
#define LEAT_ENGINE_PAGE_BUDGET_H

#include "engine/assignment.h"

/** How many halves of the budget may be used before the shares apply. */
enum page_limit {
    PAGES_HALF_BUDGET = 1,
    PAGES_WHOLE_BUDGET = 2,
    PAGES_OVER_BUDGET = 3,
    PAGES_TWICE_BUDGET = 4
};

static inline size_t page_memory_of(const struct assigned_task *assigned)
{
    return assigned->task->store == NULL ? 0 : assigned->task->store->page_memory;
}

/** Returns the share, or SIZE_MAX while the stores are within the limit. It visits all tasks. */
size_t page_budget_share(const struct environment *env, const struct assignment *assignment,
                         enum page_limit limit);
/** Releases the pages of each store that has more than `share` and no open transaction. */
void page_budget_release(const struct assignment *assignment, size_t share);

#endif
