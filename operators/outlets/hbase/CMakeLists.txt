# SPDX-License-Identifier: Apache-2.0
set(sources gateway.c hbase.c rows.c)
leat_add_operator(hbase ${sources})
target_link_libraries(hbase PRIVATE outlets_web)
if(LEAT_TESTS)
    leat_add_test(hbase LABEL operator SOURCES ${sources} testing_gateway.c LINK outlets_web_testing)
endif()
