# SPDX-License-Identifier: Apache-2.0
# Plain programs, since Criterion dies under ThreadSanitizer.
leat_add_test(local_threads PLAIN LABEL stress SOURCES local_chain.c LINK leat_broker TIMEOUT 180)
leat_add_test(local_kills PLAIN LABEL stress prove SOURCES local_chain.c LINK leat_broker TIMEOUT 180)
# When pthread_mutex_timedlock answers EOWNERDEAD, ThreadSanitizer does not see that the mutex is locked.
set_property(TEST local_kills APPEND PROPERTY ENVIRONMENT "TSAN_OPTIONS=report_mutex_bugs=0")
add_executable(local_speed local_speed.c)
target_link_libraries(local_speed PRIVATE leat_flags leat_broker)
set_target_properties(local_speed PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
leat_add_script_test(workers LABEL stress TIMEOUT 180 COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/workers")

# These belong to tests/serve, which is not built under ThreadSanitizer.
add_library(engine_readable MODULE ../serve/readable.c)
target_link_libraries(engine_readable PRIVATE leat::operator leat_flags)
set_target_properties(engine_readable PROPERTIES PREFIX "" OUTPUT_NAME readable SUFFIX ".so"
    C_VISIBILITY_PRESET hidden LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests/engine_operators")
leat_add_script_test(queries_kills LABEL stress prove TIMEOUT 600 COMMAND "${PROJECT_SOURCE_DIR}/tests/serve/queries_kills.py")

if(LEAT_SANITIZE STREQUAL "thread")
    add_library(c11_threads OBJECT c11_threads.c)
    target_link_libraries(c11_threads PRIVATE leat_flags)
    target_link_libraries(topology PRIVATE c11_threads)
endif()
