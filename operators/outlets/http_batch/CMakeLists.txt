# SPDX-License-Identifier: Apache-2.0
leat_add_operator(http_batch http_batch.c)
target_link_libraries(http_batch PRIVATE outlets_web)
if(LEAT_TESTS)
    leat_add_test(http_batch LABEL operator SOURCES http_batch.c
        LINK outlets_testing leat_testing outlets_web MicroHttpd::MicroHttpd)
    leat_add_script_test(http_batch_job LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_job.py")
endif()
