# SPDX-License-Identifier: Apache-2.0
set(sources action.c answer.c blame.c elasticsearch.c names.c)
leat_add_operator(elasticsearch ${sources})
target_link_libraries(elasticsearch PRIVATE outlets_web)
if(LEAT_TESTS)
    leat_add_test(elasticsearch LABEL operator SOURCES ${sources} testing_engine.c LINK outlets_web_testing)
    leat_add_script_test(elasticsearch_job LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_job.py")
endif()
