# SPDX-License-Identifier: Apache-2.0
# What aggregate shares with its halves before a repartition: part_rows for a table, and part_combine for a stream.
add_library(operators_aggregate STATIC
    arguments.c arrivals.c call.c columns.c declarations.c entries.c equality.c exact.c formulas.c groups.c leaders.c numbers.c
    merged.c old_rows.c
    parameters.c precisions.c reader.c record_keys.c result_fields.c results.c syntax.c tables.c totals.c ttl.c values.c window_values.c
    shared_entries.c time_order.c
    functions/deviation.c functions/distinct.c functions/extremes.c functions/functions.c functions/list_cache.c
    functions/lists.c functions/ordered.c functions/percentile.c functions/ranks.c functions/sorted.c functions/top.c
    functions/sums.c functions/truths.c functions/user.c
    windows/long_lists.c windows/old_panes.c windows/pane_closing.c windows/pane_merge.c windows/pane_reading.c windows/panes.c
    windows/cumulating.c windows/sessions.c windows/short_rows.c windows/sliding.c windows/windows.c)
set_target_properties(operators_aggregate PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_link_libraries(operators_aggregate PUBLIC operators_sql PRIVATE leat_flags m)

foreach(plugin aggregate part_combine part_rows)
    leat_add_operator(${plugin} ${plugin}.c)
    target_link_libraries(${plugin} PRIVATE operators_aggregate)
endforeach()
if(LEAT_TESTS)
    foreach(test aggregate columns windows window_model)
        leat_add_test(${test} LABEL operator SOURCES aggregate.c LINK leat_testing operators_aggregate)
    endforeach()
    target_sources(test_columns PRIVATE test_jobs.c)
    add_dependencies(test_columns aggregate part_clause part_combine part_rows sql) # test_jobs.c loads them
    leat_add_script_test(aggregate_model LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_model.py")
    leat_add_script_test(aggregate_changes LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_changes.py")
    leat_add_script_test(aggregate_closing LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_closing.py")
    leat_add_script_test(aggregate_cumulating LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_cumulating.py")
    leat_add_script_test(aggregate_formulas LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_formulas.py")
    leat_add_script_test(aggregate_keywords LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_keywords.py")
    leat_add_script_test(aggregate_groups LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_groups.py")
    leat_add_script_test(aggregate_window_values LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_window_values.py")
    leat_add_script_test(aggregate_long_lists LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_long_lists.py" LongLists OrderedLists)
    leat_add_script_test(aggregate_long_lists_cost LABEL operator prove COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_long_lists.py" Cost)
    leat_add_script_test(aggregate_forms LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_forms.py")
    leat_add_cases(aggregate_cases cases)
endif()
