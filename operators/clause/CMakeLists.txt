# SPDX-License-Identifier: Apache-2.0
leat_add_operator(part_clause clause.c list_key.c)
target_link_libraries(part_clause PRIVATE operators_sql)
