# SPDX-License-Identifier: Apache-2.0
# What top_n shares with part_top_n, which is its half before the repartition.
add_library(operators_top_n STATIC orders.c ranking.c)
set_target_properties(operators_top_n PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_link_libraries(operators_top_n PUBLIC operators_aggregate PRIVATE leat_flags)
leat_add_operator(top_n top_n.c groups.c)
leat_add_operator(part_top_n part_top_n.c)
foreach(plugin top_n part_top_n)
    target_link_libraries(${plugin} PRIVATE operators_top_n)
endforeach()
if(LEAT_TESTS)
    leat_add_script_test(top_n LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_top_n.py")
endif()
