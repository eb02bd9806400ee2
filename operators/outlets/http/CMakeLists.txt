# SPDX-License-Identifier: Apache-2.0
leat_add_operator(http http.c template.c)
target_link_libraries(http PRIVATE outlets_network outlets_sql CURL::libcurl)
if(LEAT_TESTS)
    leat_add_test(http LABEL operator SOURCES http.c template.c
        LINK outlets_testing leat_testing outlets_network outlets_sql CURL::libcurl MicroHttpd::MicroHttpd)
    leat_add_script_test(https LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_https.py")
endif()
