# SPDX-License-Identifier: Apache-2.0
leat_add_operator(filter filter.c)
target_link_libraries(filter PRIVATE operators_base leat_regex)
if(LEAT_TESTS)
    leat_add_test(filter LABEL operator SOURCES filter.c LINK leat_testing operators_base leat_regex)
endif()
