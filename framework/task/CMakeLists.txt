# SPDX-License-Identifier: Apache-2.0
leat_room(task
    SOURCES answers.c changes.c combiner.c context.c continuation.c crash.c declare.c disorder.c grace.c key_sample.c late.c
        letter.c loans.c look_ahead.c node_times.c program_load.c reader.c renew.c shared.c routes.c sort_key.c sort_queue.c
        sorting.c store_format.c task.c timer.c trial.c write_buffer.c writes.c
    LINK leat_policy leat_metrics leat_json leat_topology leat_plugin leat_state leat_base)
