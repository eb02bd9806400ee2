# SPDX-License-Identifier: Apache-2.0
set(page "${CMAKE_CURRENT_BINARY_DIR}/page.c")
add_custom_command(OUTPUT "${page}"
    COMMAND "${CMAKE_COMMAND}" -D "FROM=${CMAKE_CURRENT_SOURCE_DIR}/page.html" -D "TO=${page}"
        -P "${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake"
    DEPENDS page.html embed.cmake)
leat_room(serve
    SOURCES http.c job_lag.c metrics.c notify.c queries.c query_parameters.c serve.c stalls.c status.c summary.c terminal.c view.c watch.c "${page}"
    LINK leat_engine leat_task leat_metrics leat_base MicroHttpd::MicroHttpd m)
