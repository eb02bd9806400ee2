# SPDX-License-Identifier: Apache-2.0
set(shortcuts fetch_queues.c fetch_wait.c pool.c redirect.c store_memory.c table.c timing.c wrappers.c)
list(TRANSFORM shortcuts PREPEND shortcuts/)
set(kafka broker.c consumer.c counts.c error.c fence.c group.c group_metadata.c handle.c identity.c
    interruptions.c login.c members.c offset_sender.c offsets.c producer.c properties.c queue.c reader.c
    rebootstrap.c refill.c refusal.c renewal.c request.c shared.c slots.c token.c topics.c transaction.c ${shortcuts})
list(TRANSFORM kafka PREPEND kafka/)
set(local assign.c batch.c broker.c compaction.c consumer.c environment.c epoch.c group.c
    group_rows.c lock.c log.c membership.c offset_rows.c opening.c outside.c producer.c relay.c topic.c upkeep.c)
list(TRANSFORM local PREPEND local/)
set(joined broker.c check.c clusters.c consumer.c counter.c offsets.c producer.c reader.c watch.c)
list(TRANSFORM joined PREPEND joined/)
leat_room(broker
    SOURCES libraries.c log_check.c log_note.c member_file.c pack.c ${kafka} ${local} ${joined}
    LINK leat_base RdKafka::RdKafka LMDB::LMDB Jansson::Jansson ${CMAKE_DL_LIBS})
if(LEAT_SANITIZE)
    set_source_files_properties(kafka/shortcuts/redirect.c PROPERTIES COMPILE_DEFINITIONS LEAT_SANITIZED)
endif()
