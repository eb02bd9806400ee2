# SPDX-License-Identifier: Apache-2.0
set(test_kinds unit engine serve history simulation power sweep model kafka databases crash abi releases headers fuzz stress random_jobs files formats examples package)
if(LEAT_SANITIZE STREQUAL "thread")
    set(test_kinds stress history crash) # Criterion's programs die under it
endif()
include_directories("${PROJECT_SOURCE_DIR}") # Helpers of another folder are included as "tests/...".
add_link_options(${LEAT_TEST_LINKER})
if(LEAT_SANITIZE STREQUAL "address") # Optimising instrumented code takes longer than it saves the tests.
    add_compile_options(-O0)
endif()

# The helpers of many tests, compiled once. A test links them before the libraries that they call.
add_library(test_support STATIC engine/engine_run.c unit/broker_steps.c unit/config_case.c unit/local_process.c
    unit/memory_outlet.c unit/test_folder.c unit/writer_case.c)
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
