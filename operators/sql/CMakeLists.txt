# SPDX-License-Identifier: Apache-2.0
# What the operators with SQL share.
add_library(operators_sql STATIC columns.c database.c draft.c escapes.c expressions.c functions.c
    json_text.c mistakes.c names.c prepare.c record_fields.c record_table.c statement.c
    tokens.c watches.c)
set_target_properties(operators_sql PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_include_directories(operators_sql PUBLIC .)
target_link_libraries(operators_sql PUBLIC operators_base SQLite::SQLite3 PRIVATE leat_flags)

leat_add_operator(sql sql.c)
target_link_libraries(sql PRIVATE operators_sql)
if(LEAT_TESTS)
    leat_add_test(sql LABEL operator SOURCES sql.c test_expressions.c test_fields.c test_properties.c
        LINK leat_testing operators_sql)
endif()
