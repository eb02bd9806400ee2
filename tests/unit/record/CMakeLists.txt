# SPDX-License-Identifier: Apache-2.0
leat_add_test(json LABEL operator LINK leat::json)
leat_add_test(json_layouts LINK leat_base leat_json)
leat_add_test(json_writer LINK leat_testing)
leat_add_test(partitioner LINK leat_base RdKafka::RdKafka)
add_executable(test_time_lines test_time_lines.c)
target_link_libraries(test_time_lines PRIVATE leat_flags leat_json)
leat_add_script_test(time_properties LABEL unit
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_time_properties.py" $<TARGET_FILE:test_time_lines> 10)
leat_add_script_test(time_properties_all LABEL prove
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_time_properties.py" $<TARGET_FILE:test_time_lines> 1)
leat_add_test(spellings LINK leat_json)
leat_add_test(regex LINK leat_base leat_regex PCRE2::PCRE2)
