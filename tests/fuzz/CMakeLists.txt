# SPDX-License-Identifier: Apache-2.0
# Fuzz targets. In the preset `fuzz` they are libFuzzer programs (fuzz_NAME), which ctest runs for a
# moment each, beginning with the corpus; everywhere else replay_NAME feeds the corpus to the same
# function, so that what was once found stays found. tests/fuzz/run makes campaigns.

# The corpora, an archive for each target, unpacked.
set(corpus "${CMAKE_CURRENT_BINARY_DIR}/corpus")
file(REMOVE_RECURSE "${corpus}")
file(GLOB archives "${CMAKE_CURRENT_SOURCE_DIR}/corpus/*.tar")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${archives})
foreach(archive ${archives})
    file(ARCHIVE_EXTRACT INPUT "${archive}" DESTINATION "${corpus}")
endforeach()
set(unit "${PROJECT_SOURCE_DIR}/tests/unit")
set(cli "${PROJECT_SOURCE_DIR}/framework/cli")

add_library(corpus_replay OBJECT replay.c)
target_include_directories(corpus_replay PRIVATE "${PROJECT_SOURCE_DIR}/framework" "${PROJECT_SOURCE_DIR}/include")
target_link_libraries(corpus_replay PRIVATE leat_flags)

function(leat_fuzz_program program name)
    add_executable(${program} fuzz_${name}.c)
    leat_add_sources(${program} ${ARGN})
    target_include_directories(${program} PRIVATE "${PROJECT_SOURCE_DIR}/framework"
        "${PROJECT_SOURCE_DIR}/include")
    set_target_properties(${program} PROPERTIES
        RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
endfunction()

# leat_add_fuzz(NAME [SOURCES ...] LINK ... [RUNS n]): fuzz_NAME.c, with corpus/NAME.tar and, where
# it is there, NAME.dict. RUNS is what ctest lets libFuzzer do.
function(leat_add_fuzz name)
    cmake_parse_arguments(F "" "RUNS" "SOURCES;LINK" ${ARGN})
    if(NOT LEAT_SANITIZE STREQUAL "fuzzer")
        leat_fuzz_program(replay_${name} ${name} ${F_SOURCES})
        target_link_libraries(replay_${name} PRIVATE corpus_replay leat_flags ${F_LINK})
        add_test(NAME replay_${name} COMMAND replay_${name} "${corpus}/${name}")
        set_tests_properties(replay_${name} PROPERTIES LABELS fuzz TIMEOUT 120
            ENVIRONMENT "ASAN_OPTIONS=abort_on_error=1:detect_leaks=1;UBSAN_OPTIONS=print_stacktrace=1")
        return()
    endif()
    leat_fuzz_program(fuzz_${name} ${name} ${F_SOURCES})
    target_link_libraries(fuzz_${name} PRIVATE leat_flags ${F_LINK} -fsanitize=fuzzer)
    add_test(NAME fuzz_${name} COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run" --jobs 1
        --build "${CMAKE_BINARY_DIR}" --runs ${F_RUNS} ${name})
    set_tests_properties(fuzz_${name} PROPERTIES LABELS fuzz TIMEOUT 120)
endfunction()

leat_add_fuzz(changelog LINK leat_engine RUNS 200000)
leat_add_fuzz(placement_table LINK leat_engine RUNS 20000)
leat_add_fuzz(properties LINK leat_broker RUNS 1000)
leat_add_fuzz(record_format SOURCES ${cli}/topics/record_format.c ${cli}/text.c LINK leat_base Jansson::Jansson RUNS 50000)
leat_add_fuzz(produce_input LINK leat_input RUNS 50000)
leat_add_fuzz(json LINK leat_base leat::json Jansson::Jansson RUNS 200000)
leat_add_fuzz(config LINK leat_topology Jansson::Jansson RUNS 30000)
leat_add_fuzz(date LINK leat_base RUNS 200000)
leat_add_fuzz(zone LINK leat_base RUNS 50000)
leat_add_fuzz(local_rows SOURCES ${unit}/support/test_folder.c LINK leat_broker RUNS 20000)
leat_add_fuzz(store_image SOURCES ${unit}/support/test_folder.c LINK leat_state RUNS 2000)
set(store_model ${unit}/state/store_steps.c ${unit}/state/store_model.c ${unit}/support/test_folder.c)
leat_add_fuzz(store_model SOURCES ${store_model} LINK leat_state RUNS 300)
leat_add_fuzz(parameters LINK leat_plugin RUNS 50000)
leat_add_fuzz(command_line SOURCES ${cli}/command_line.c ${cli}/command_help.c LINK leat_base RUNS 50000)
leat_add_fuzz(state_parameters LINK leat_serve RUNS 50000)
leat_add_fuzz(query LINK leat_base outlets_sql RUNS 50000)
if(TARGET elasticsearch)
    leat_add_fuzz(web SOURCES ${PROJECT_SOURCE_DIR}/operators/outlets/elasticsearch/answer.c LINK leat_base outlets_web RUNS 50000)
endif()
leat_add_fuzz(fields LINK leat_base operators_base RUNS 50000)
leat_add_fuzz(sql LINK leat_base operators_sql RUNS 3000)
leat_add_fuzz(sql_job LINK leat_base operators_sql_job RUNS 20000)
foreach(name avro protobuf descriptor text_formats)
    leat_add_fuzz(${name} LINK leat_codec RUNS 20000)
endforeach()
leat_add_fuzz(local_open SOURCES ${unit}/support/test_folder.c LINK leat_broker RUNS 1000)

# Bugs that are planted, to show that the targets would find them. leat_add_planted(TARGET IN source
# FROM text TO text [SOURCES ...] LINK ...): the target with that text of the source replaced; it
# must break a promise soon, else the target is blind.
function(leat_add_planted name)
    cmake_parse_arguments(P "" "IN;FROM;TO" "SOURCES;LINK" ${ARGN})
    set(source "${PROJECT_SOURCE_DIR}/framework/${P_IN}")
    file(READ "${source}" text)
    string(REPLACE "${P_FROM}" "${P_TO}" planted "${text}")
    if(planted STREQUAL text)
        message(FATAL_ERROR "planted bug of ${name}: ${P_IN} has no more \"${P_FROM}\"")
    endif()
    if(NOT LEAT_SANITIZE STREQUAL "fuzzer")
        return() # but every build notices that the text has changed
    endif()
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${source}")
    get_filename_component(file "${source}" NAME)
    set(own "${CMAKE_CURRENT_BINARY_DIR}/planted/${name}/${file}")
    file(CONFIGURE OUTPUT "${own}" CONTENT "${planted}" @ONLY)
    set_source_files_properties("${own}" PROPERTIES COMPILE_OPTIONS -w)
    leat_fuzz_program(planted_${name} ${name} ${own} ${P_SOURCES})
    target_link_libraries(planted_${name} PRIVATE leat_flags ${P_LINK} -fsanitize=fuzzer)
    # libFuzzer writes what it finds into the first folder; the tree stays as it is.
    set(place "${CMAKE_CURRENT_BINARY_DIR}/planted/${name}")
    file(MAKE_DIRECTORY "${place}/found" "${place}/broken" "${place}/tmp")
    add_test(NAME planted_${name} COMMAND planted_${name} -runs=500000 -max_total_time=30 -seed=1
        -timeout=10 "-artifact_prefix=${place}/broken/" "${place}/found" "${corpus}/${name}"
        WORKING_DIRECTORY "${place}")
    set_tests_properties(planted_${name} PROPERTIES LABELS fuzz TIMEOUT 60 ENVIRONMENT "TMPDIR=${place}/tmp"
        PASS_REGULAR_EXPRESSION "does not hold|ERROR: AddressSanitizer|runtime error|store: .*step")
endfunction()

leat_add_planted(changelog IN engine/stores/changelog.c FROM "reader.left != 0 || " TO "" LINK leat_engine)
leat_add_planted(properties IN broker/kafka/properties.c FROM "{\"check.crcs\", "
    TO "{\"request.required.acks\", ANYWHERE}, {\"check.crcs\", " LINK leat_broker)
leat_add_planted(record_format IN record/utf8.c FROM "value <= 0xdfff" TO "false"
    SOURCES ${cli}/topics/record_format.c ${cli}/text.c LINK leat_base Jansson::Jansson)
leat_add_planted(config IN topology/config/json.c FROM "reading->last = c;" TO ""
    LINK leat_topology Jansson::Jansson)
leat_add_planted(local_rows IN broker/local/log.c FROM "row->start > row->end ||" TO ""
    SOURCES ${unit}/support/test_folder.c LINK leat_broker)
leat_add_planted(store_image IN base/lmdb_check.c FROM "*count >= (depth > 1 ? 2 : 1)" TO "true"
    SOURCES ${unit}/support/test_folder.c LINK leat_state)
leat_add_planted(store_model IN state/store_lmdb_scan.c FROM "cursor->writes == cursor->table->writes &&"
    TO "" SOURCES ${store_model} LINK leat_state)
leat_add_planted(parameters IN base/value.c
    FROM "!__builtin_mul_overflow((int64_t)number, unit->factor, result)"
    TO "((*result = (int64_t)((uint64_t)number * (uint64_t)unit->factor)), true)" LINK leat_plugin)
leat_add_planted(command_line IN cli/command_line.c FROM "list_index(spec->values, value) >= 0" TO "true"
    SOURCES ${cli}/command_help.c LINK leat_base)
leat_add_planted(local_open IN broker/local/opening.c FROM "file_check(environment, file, true, error)"
    TO "STATUS_OK" SOURCES ${unit}/support/test_folder.c LINK leat_broker)
