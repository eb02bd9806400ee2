# SPDX-License-Identifier: Apache-2.0
# What the operators with SQL share.
add_library(operators_sql STATIC columns.c database.c draft.c escapes.c expressions.c functions.c
    gaps.c json_text.c mistakes.c names.c pitfalls.c plain_row.c prepare.c record_fields.c
    record_table.c shortcut.c statement.c tokens.c type_watch.c watches.c)
set_target_properties(operators_sql PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_link_libraries(operators_sql PUBLIC operators_base SQLite::SQLite3 PRIVATE leat_flags)
