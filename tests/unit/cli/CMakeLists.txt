# SPDX-License-Identifier: Apache-2.0
set(cli "${PROJECT_SOURCE_DIR}/framework/cli")
leat_add_test(command_line
    SOURCES ${cli}/command_line.c ${cli}/command_help.c ${cli}/command_config.c ${cli}/topic_lists.c LINK leat_engine)
leat_add_test(describe
    SOURCES ${cli}/check/describe.c ${cli}/text.c ${cli}/command_line.c ${cli}/command_config.c ${cli}/topic_lists.c
    LINK test_support leat_engine)
leat_add_test(json_text SOURCES ${cli}/json_text.c LINK leat_json leat_base)
target_include_directories(test_json_text PRIVATE "${PROJECT_SOURCE_DIR}/framework")
if(TARGET topology)
    leat_add_test(case_command LINK test_support leat_topology)
    add_dependencies(test_case_command topology engine_script)
    leat_add_test(state_command LINK test_support leat_state)
    add_dependencies(test_state_command topology)
endif()
leat_add_test(topology_command LINK test_support leat_topology)
add_dependencies(test_topology_command topology split aggregate engine_faulty)
leat_add_test(record_format SOURCES ${cli}/topics/record_format.c ${cli}/text.c
    LINK leat_base Jansson::Jansson)
target_include_directories(test_record_format PRIVATE "${PROJECT_SOURCE_DIR}/framework")
leat_add_test(record_commands TIMED LINK test_support leat_topology leat_broker)
add_dependencies(test_record_commands topology local_actor)
leat_add_test(position_commands LINK test_support leat_topology)
add_dependencies(test_position_commands topology split aggregate)
leat_add_test(outlet_commands LINK test_support leat_topology SQLite::SQLite3)
add_dependencies(test_outlet_commands topology split sqlite)
