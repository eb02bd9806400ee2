# SPDX-License-Identifier: Apache-2.0
# What the operators with SQL share.
add_library(operators_sql STATIC columns.c database.c draft.c escapes.c expressions.c functions.c
    json_text.c mistakes.c names.c prepare.c record_fields.c record_table.c shortcut.c
    statement.c tokens.c watches.c)
set_target_properties(operators_sql PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_include_directories(operators_sql PUBLIC .)
target_link_libraries(operators_sql PUBLIC operators_base SQLite::SQLite3 PRIVATE leat_flags)

leat_add_operator(sql sql.c)
target_link_libraries(sql PRIVATE operators_sql)
if(LEAT_TESTS)
    leat_add_test(sql LABEL operator SOURCES sql.c test_expressions.c test_fields.c test_properties.c
        LINK leat_testing operators_sql)
    find_program(LEAT_VALGRIND valgrind)
    if(LEAT_VALGRIND AND NOT LEAT_SANITIZE AND NOT LEAT_COVERAGE AND NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
        leat_add_script_test(sql_cost LABEL prove COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_cost.py")
    endif()
endif()
