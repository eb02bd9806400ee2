# SPDX-License-Identifier: Apache-2.0
leat_room(engine
    SOURCES audit.c changelog.c claim.c ending.c format.c grant.c group.c inputs.c judged.c now.c opening.c outputs.c owner.c prepare.c
        key_guard.c key_watch.c partitioners.c
        recovery.c replacement.c restore.c runtime.c selfcheck.c settings.c takeover.c transaction.c unit.c watermark.c worker.c
    LINK leat_task leat_topology leat_plugin leat_broker leat_state leat_base)
