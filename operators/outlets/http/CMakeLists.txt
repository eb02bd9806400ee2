# SPDX-License-Identifier: Apache-2.0
leat_add_operator(http http.c)
target_link_libraries(http PRIVATE outlets_web)
if(LEAT_TESTS)
    leat_add_test(http LABEL operator SOURCES http.c
        LINK outlets_testing leat_testing outlets_web MicroHttpd::MicroHttpd)
    leat_add_script_test(https LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_https.py")
endif()
