# SPDX-License-Identifier: Apache-2.0
# What sql and sql_keyed share.
add_library(operators_sql STATIC database.c escapes.c functions.c named_fields.c record_table.c
    statement.c tokens.c)
set_target_properties(operators_sql PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_include_directories(operators_sql PUBLIC .)
target_link_libraries(operators_sql PUBLIC operators_base SQLite::SQLite3 PRIVATE leat_flags)

leat_add_operator(sql sql.c)
target_link_libraries(sql PRIVATE operators_sql)
if(LEAT_TESTS)
    leat_add_test(sql LABEL operator SOURCES sql.c LINK leat_testing operators_sql)
endif()
