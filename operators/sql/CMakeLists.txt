# SPDX-License-Identifier: Apache-2.0
leat_add_operator(sql sql.c)
target_link_libraries(sql PRIVATE operators_sql)
if(LEAT_TESTS)
    leat_add_test(sql LABEL operator SOURCES sql.c test_expressions.c test_fields.c test_pitfalls.c
        test_properties.c LINK leat_testing operators_sql)
    leat_add_script_test(sql_warnings LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_warnings.py")
    find_program(LEAT_VALGRIND valgrind)
    if(LEAT_VALGRIND AND NOT LEAT_SANITIZE AND NOT LEAT_COVERAGE AND NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
        leat_add_script_test(sql_cost LABEL prove COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_cost.py")
    endif()
endif()
