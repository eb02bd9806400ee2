# SPDX-License-Identifier: Apache-2.0
# What the plugins that speak HTTP share.
add_library(outlets_web STATIC credentials.c line.c multi_status.c record_id.c secret.c service.c signature.c template.c transfer.c verdict.c)
set_target_properties(outlets_web PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_link_libraries(outlets_web PUBLIC outlets_network outlets_sql CURL::libcurl PRIVATE leat_flags OpenSSL::Crypto)
if(LEAT_TESTS)
    add_library(outlets_web_testing STATIC testing_server.c)
    target_link_libraries(outlets_web_testing PUBLIC outlets_testing leat_testing outlets_web Jansson::Jansson
        PRIVATE leat_flags MicroHttpd::MicroHttpd Criterion::Criterion)
    leat_add_test(web LABEL operator LINK outlets_testing leat_testing outlets_web MicroHttpd::MicroHttpd)
    leat_add_script_test(web_answers LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_answers.py")
    leat_add_script_test(web_credentials LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_credentials.py")
endif()
