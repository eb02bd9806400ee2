# SPDX-License-Identifier: Apache-2.0
set(test_kinds unit engine jobs keyed serve history simulation power sweep model kafka databases crash live maintenance abi releases upgrade headers fuzz stress random_jobs sql_jobs sql_functions formats/produce formats declare examples package chart scripts)
if(LEAT_SANITIZE STREQUAL "thread")
    set(test_kinds stress history crash) # Criterion's programs die under it
elseif(LEAT_RUNTIME)
    list(REMOVE_ITEM test_kinds sweep) # It needs glibc 2.32, and scripts/conda builds for 2.28.
endif()
include_directories("${PROJECT_SOURCE_DIR}") # Helpers of another folder are included as "tests/...".
add_link_options(${LEAT_TEST_LINKER})
if(LEAT_SANITIZE STREQUAL "address")
    target_link_libraries(topology PRIVATE sanitizer_start)
endif()

# The helpers of many tests, compiled once. A test links them before the libraries that they call.
add_library(test_support STATIC engine/engine_run.c unit/broker/broker_steps.c unit/support/config_case.c unit/broker/local_process.c
    unit/outlet/memory_outlet.c unit/support/test_folder.c unit/outlet/writer_case.c)
target_link_libraries(test_support PRIVATE leat_flags)
target_include_directories(test_support PRIVATE ../framework ../include
    $<TARGET_PROPERTY:Criterion::Criterion,INTERFACE_INCLUDE_DIRECTORIES>)
target_compile_definitions(test_support PRIVATE
    LEAT_SOURCE_DIR="${PROJECT_SOURCE_DIR}" LEAT_BINARY_DIR="${CMAKE_BINARY_DIR}")
target_compile_options(test_support PRIVATE ${LEAT_UNOPTIMISED})

foreach(kind ${test_kinds})
    if(EXISTS "${CMAKE_CURRENT_SOURCE_DIR}/${kind}/CMakeLists.txt")
        add_subdirectory(${kind})
    endif()
endforeach()

# The preset asan does not optimise, since that takes four times as long to compile. The tests spend their time in these.
if(LEAT_SANITIZE STREQUAL "address")
    foreach(library leat_base leat_state leat_simulation)
        target_compile_options(${library} PRIVATE -O1)
    endforeach()
    set_source_files_properties(../framework/broker/local/batch.c ../framework/task/stores/writes.c ../framework/testing/rows.c
        TARGET_DIRECTORY leat_broker leat_task leat_testing PROPERTIES COMPILE_OPTIONS -O1)
endif()
