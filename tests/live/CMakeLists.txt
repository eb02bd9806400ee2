# SPDX-License-Identifier: Apache-2.0
# A job between a real PostgreSQL, Debezium and Kafka. The test starts servers of its own.
add_library(live_visits MODULE visits.c)
target_link_libraries(live_visits PRIVATE leat::json leat_flags)
set_target_properties(live_visits PROPERTIES PREFIX "" OUTPUT_NAME visits SUFFIX ".so"
    C_VISIBILITY_PRESET hidden LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests/live_operators")

leat_add_script_test(live LABEL live prove TIMEOUT 1200 COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/live.py")
