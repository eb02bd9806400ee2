# SPDX-License-Identifier: Apache-2.0
# Jobs between a real database, Debezium and Kafka. Each test starts servers of its own.
foreach(plugin visits other_visits)
    add_library(live_${plugin} MODULE visits.c)
    target_link_libraries(live_${plugin} PRIVATE leat::json leat_flags)
    set_target_properties(live_${plugin} PROPERTIES PREFIX "" OUTPUT_NAME ${plugin} SUFFIX ".so"
        C_VISIBILITY_PRESET hidden LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests/live_operators")
endforeach()
target_compile_definitions(live_other_visits PRIVATE OTHER_STRUCT)

leat_add_script_test(live LABEL live prove TIMEOUT 1200 COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/live.py")
leat_add_script_test(live_mariadb LABEL live prove TIMEOUT 1200 COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/live.py" --database mariadb)
leat_add_script_test(live_declared LABEL live prove TIMEOUT 900 COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/declared.py")
leat_add_script_test(live_scaling LABEL live prove TIMEOUT 1500 COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/scaling.py")
