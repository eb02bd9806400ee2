/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/stores/page_budget.h"

#include "base/log.h"

enum { LEAST_BUDGET = 64 << 20 };

size_t page_budget_share(const struct environment *env, const struct assignment *assignment,
                         enum page_limit limit)
{
    size_t allowed = (size_t)larger(env->config->commit.size, LEAST_BUDGET) / 2 * (size_t)limit;
    size_t used = 0;
    size_t stores = 0;
    FOR_EACH_TASK (assigned, assignment) {
        used += page_memory_of(assigned);
        stores += page_memory_of(assigned) > 0;
    }
    return used <= allowed || stores == 0 ? SIZE_MAX : allowed / 2 / stores;
}

void page_budget_release(const struct assignment *assignment, size_t share)
{
    FOR_EACH_TASK (assigned, assignment) {
        const struct task *task = assigned->task;
        if (page_memory_of(assigned) > share && !task->writing && !task->corrupt) {
            log_debug("state", "releasing pages bytes=%zu task=%s", page_memory_of(assigned),
                      task->name);
            store_release_pages(task->store);
        }
    }
}
