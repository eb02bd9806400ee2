# SPDX-License-Identifier: Apache-2.0
# The offline checker of histories, independent of the engine: tests/history/README.md.
add_library(leat_history STATIC history.c history_read.c text_table.c findings.c slots.c
    examine_log.c inputs.c content_case.c content_copy.c content_count.c content_append.c content_chain.c)
target_include_directories(leat_history PUBLIC "${CMAKE_CURRENT_SOURCE_DIR}"
    "${PROJECT_SOURCE_DIR}/framework")
target_link_libraries(leat_history PRIVATE leat_flags Jansson::Jansson PUBLIC leat_base)

add_executable(check-history check_history.c)
target_link_libraries(check-history PRIVATE leat_flags leat_history)
set_target_properties(check-history PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")

leat_add_test(history_mutations TIMED LABEL history SOURCES mutation.c history_maker.c
    LINK leat_history Jansson::Jansson)
leat_add_test(history_files LABEL history SOURCES ../unit/support/case_file.c LINK leat_history)
leat_add_script_test(check_history LABEL history
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_check_history")
if(TARGET leat_engine AND TARGET leat_topology AND TARGET leat_plugin AND TARGET leat_state)
    leat_add_script_test(simulated_histories LABEL history TIMEOUT 300
        COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_simulated_histories")
endif()
if(TARGET topology)
    leat_add_script_test(history_from_local LABEL history
        COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_from_kafka.py" local)
endif()
