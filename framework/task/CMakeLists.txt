# SPDX-License-Identifier: Apache-2.0
leat_room(task
    SOURCES answers.c changes.c combiner.c context.c delivery.c lifecycle.c time/closing.c time/order.c time/scheduler.c time/ticks.c crash.c declare.c time/disorder.c time/grace.c key_sample.c time/late.c
        letter.c loans.c look_ahead.c time/node_times.c program_load.c reader.c renew.c shared.c routes.c time/sort_key.c time/sort_queue.c
        time/sorting.c store_format.c time/timer.c trial.c write_buffer.c writes.c
    LINK leat_policy leat_metrics leat_json leat_topology leat_plugin leat_state leat_base)
