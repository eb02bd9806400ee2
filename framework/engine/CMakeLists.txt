# SPDX-License-Identifier: Apache-2.0
leat_room(engine
    SOURCES assignment.c stores/audit.c batches.c stores/changelog.c stores/checkpoint.c environment.c failures.c stores/flush_delay.c change/groupings.c inputs.c
        keys/key_guard.c keys/key_watch.c offset_metadata.c stores/open_stores.c stores/page_budget.c setup/partitioners.c setup/past_sources.c setup/prepare.c process.c setup/retention.c time/fetch.c runtime.c
        setup/settings.c setup/stand_ins.c time/kept_results.c time/open_timers.c time/request.c time/sort_limits.c stores/state_page.c transaction.c time/until_end.c time/watermark.c worker.c
        recovery/chosen_offset.c recovery/cleanup.c recovery/fence.c recovery/follower.c recovery/local_store.c recovery/reconcile.c recovery/recovery.c
        recovery/replacement.c recovery/restore.c recovery/standby.c recovery/warm_up.c
        change/former_members.c change/growth.c change/compatibility.c packs/packer.c packs/peers.c change/shape.c change/shape_wait.c change/task_shape.c recovery/file_change.c
    LINK leat_registry leat_task leat_policy leat_metrics leat_topology leat_plugin leat_broker leat_state leat_base)
