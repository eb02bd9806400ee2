# SPDX-License-Identifier: Apache-2.0

# The rules that a machine holds.
if(NOT LEAT_SANITIZE)
    foreach(rule includes tidy format)
        leat_add_script_test(check_${rule} LABEL unit style
            COMMAND "${PROJECT_SOURCE_DIR}/scripts/check-${rule}")
    endforeach()
endif()
if(TARGET topology AND NOT LEAT_SANITIZE AND NOT LEAT_COVERAGE AND NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
    leat_add_script_test(check_hardening LABEL unit COMMAND
        "${PROJECT_SOURCE_DIR}/scripts/check-hardening" "$<TARGET_FILE:topology>"
        "$<TARGET_FILE:split>" "$<TARGET_FILE:aggregate>")
endif()

leat_add_test(store_lmdb_model SOURCES store_steps.c store_model.c LINK test_support leat_state TIMEOUT 300)
leat_add_test(sorted_load SOURCES store_model.c LINK test_support leat_state)

add_subdirectory(engine)
add_subdirectory(outlet)
add_subdirectory(record)
add_subdirectory(testing)
add_subdirectory(topology)

# plugin/
leat_add_test(plugin LINK leat_plugin)
add_dependencies(test_plugin split filter extract aggregate sqlite)
leat_add_test(parameters LINK leat_plugin)
leat_add_test(store_lmdb LINK test_support leat_state)
leat_add_test(store_lmdb_damage LINK test_support leat_state)
leat_add_test(kafka_properties LINK leat_broker)
leat_add_test(kafka_leader TIMED LINK leat_broker)
leat_add_test(kafka_error LINK leat_broker)
leat_add_test(kafka_used LINK leat_broker)
leat_add_test(prepare LINK test_support leat_engine)
target_compile_definitions(test_prepare PRIVATE LEAT_TEST_OPERATORS="${CMAKE_BINARY_DIR}/operators")
add_dependencies(test_prepare aggregate)

# testing/
leat_add_test(testing LINK leat_testing)
add_dependencies(test_testing split aggregate extract engine_script)
leat_add_test(outlet_prove LINK test_support leat_testing)
leat_add_test(store_lmdb_process LINK test_support leat_state)
leat_add_test(directory LINK test_support leat_state)

# topology/
foreach(part config config_set config_text graph graph_outlets)
    leat_add_test(${part} LINK test_support leat_topology)
endforeach()
leat_add_test(config_errors SOURCES case_file.c LINK test_support leat_topology)
leat_add_test(config_secrets LINK test_support leat_topology)
leat_add_test(config_schema LINK test_support leat_topology)

# cli/
set(cli "${PROJECT_SOURCE_DIR}/framework/cli")
leat_add_test(command_line
    SOURCES ${cli}/command_line.c ${cli}/command_help.c ${cli}/command_config.c ${cli}/topic_lists.c LINK leat_engine)
leat_add_test(describe
    SOURCES ${cli}/describe.c ${cli}/text.c ${cli}/command_line.c ${cli}/command_config.c ${cli}/topic_lists.c
    LINK test_support leat_engine)
leat_add_test(json_text SOURCES ${cli}/json_text.c LINK leat_json leat_base)
target_include_directories(test_json_text PRIVATE "${PROJECT_SOURCE_DIR}/framework")
if(TARGET topology)
    leat_add_test(case_command LINK test_support leat_topology)
    add_dependencies(test_case_command topology engine_script)
    leat_add_test(state_command LINK test_support leat_state)
    add_dependencies(test_state_command topology)
endif()

# outlet/
foreach(part start writer delivery)
    leat_add_test(outlet_${part} LINK test_support leat_outlet)
endforeach()

# base/
foreach(part arena bytes hash log random status value warnings)
    leat_add_test(${part} LINK leat_base)
endforeach()
leat_add_test(topology_command LINK test_support leat_topology)
add_dependencies(test_topology_command topology split aggregate engine_faulty)
leat_add_test(changelog LINK leat_engine)
leat_add_test(offset_metadata LINK leat_engine)
leat_add_test(time LINK leat_engine)
leat_add_test(worker LINK test_support leat_engine)
leat_add_test(metrics LINK leat_task)
leat_add_test(program LINK leat_task)
leat_add_test(sort_queue LINK leat_task)
leat_add_test(source_time LINK leat_task)
add_dependencies(test_program split filter sqlite)

# broker/, the embedded broker
leat_add_test(broker_local SOURCES broker_contract.c broker_contract_cases.c LINK test_support leat_broker)
add_executable(local_actor local_actor.c)
target_link_libraries(local_actor PRIVATE leat_flags leat_broker)
set_target_properties(local_actor PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
foreach(name broker_local_process broker_local_group)
    leat_add_test(${name} TIMED LINK test_support leat_broker)
    add_dependencies(test_${name} local_actor)
endforeach()
foreach(name broker_local_log broker_local_damage)
    leat_add_test(${name} LINK test_support leat_broker)
    add_dependencies(test_${name} local_actor)
endforeach()
leat_add_test(record_format SOURCES ${cli}/record_format.c ${cli}/text.c
    LINK leat_base Jansson::Jansson)
target_include_directories(test_record_format PRIVATE "${PROJECT_SOURCE_DIR}/framework")
leat_add_test(record_commands TIMED LINK test_support leat_topology leat_broker)
add_dependencies(test_record_commands topology local_actor)
leat_add_test(position_commands LINK test_support leat_topology)
add_dependencies(test_position_commands topology split aggregate)
leat_add_test(outlet_commands LINK test_support leat_topology SQLite::SQLite3)
add_dependencies(test_outlet_commands topology split sqlite)
