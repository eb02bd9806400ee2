# SPDX-License-Identifier: Apache-2.0
# operators/sql_job/test_sinks.py tests it.
leat_add_operator(part_upsert part_upsert.c)
target_link_libraries(part_upsert PRIVATE operators_base)
