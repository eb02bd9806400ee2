# SPDX-License-Identifier: Apache-2.0
leat_add_operator(join_table join_table.c versions.c)
target_link_libraries(join_table PRIVATE operators_base)
if(LEAT_TESTS)
    leat_add_test(join_table LABEL operator SOURCES join_table.c test_history.c versions.c
        LINK leat_testing operators_base SQLite::SQLite3)
    add_dependencies(test_join_table join_table part_clause) # test_history.c loads them
endif()
