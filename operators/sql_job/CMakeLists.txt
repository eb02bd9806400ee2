# SPDX-License-Identifier: Apache-2.0
# The fuzzer links the same objects as the plugin.
add_library(operators_sql_job OBJECT compiler.c declared_rows.c document.c dry_run.c from.c groups.c infer.c joins.c memory.c names.c narrow.c
    over.c parse_queries.c parse_statements.c pitfalls.c print.c ranks.c relation.c select.c spellings.c statements.c
    table_joins.c table_keys.c types.c window_joins.c)
target_sources(operators_sql_job PRIVATE dependencies.c dialect.c foreign_syntax.c keys.c lineage.c messages.c nested.c precision.c
    row_fields.c sink_keys.c sinks.c updates.c zones.c)
target_sources(operators_sql_job PRIVATE parse_windows.c window_rows.c windows.c)
target_sources(operators_sql_job PRIVATE join_using.c join_where.c limits.c parse_over.c stream_joins.c subqueries.c top_n.c unions.c)
target_sources(operators_sql_job PRIVATE unnest.c)
set_target_properties(operators_sql_job PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_sources(operators_sql_job PRIVATE aggregate_calls.c calendar.c computed_time.c create_table.c declared_columns.c final_select.c)
target_link_libraries(operators_sql_job PUBLIC operators_sql PRIVATE leat_flags)
leat_add_operator(sql_job $<TARGET_OBJECTS:operators_sql_job>)
set_target_properties(sql_job PROPERTIES LINKER_LANGUAGE C)
target_link_libraries(sql_job PRIVATE operators_sql)
if(LEAT_TESTS)
    foreach(test advice aggregates carried row_fields columns dialect edits keys messages queries rankings refusals rows sinks stale table_views types zones)
        leat_add_script_test(sql_job_${test} LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_${test}.py")
    endforeach()
    leat_add_script_test(sql_job_stream_joins LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_stream_joins.py")
    leat_add_script_test(sql_job_unnest LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_unnest.py")
    leat_add_script_test(sql_job_windows LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_windows.py")
    leat_add_script_test(sql_job_large_copy LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_large_copy.py")
endif()
