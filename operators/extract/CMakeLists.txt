# SPDX-License-Identifier: Apache-2.0
leat_add_operator(extract extract.c)
target_link_libraries(extract PRIVATE operators_base)
if(LEAT_TESTS)
    leat_add_test(extract LABEL operator SOURCES extract.c LINK leat_testing operators_base)
endif()
