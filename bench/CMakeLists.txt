# SPDX-License-Identifier: Apache-2.0
# Benchmarks, not part of ALL: `cmake --build build/release --target bench`, or bench/run.

function(leat_add_bench name)
    cmake_parse_arguments(B "" "" "SOURCES;LINK" ${ARGN})
    add_executable(${name} EXCLUDE_FROM_ALL ${B_SOURCES})
    target_link_libraries(${name} PRIVATE leat_flags ${B_LINK})
    list(APPEND bench_programs ${name})
    set(bench_programs ${bench_programs} PARENT_SCOPE)
endfunction()

# The yardstick: no framework code.
leat_add_bench(raw_pass_through SOURCES raw_pass_through.c raw_loop.c LINK RdKafka::RdKafka)
leat_add_bench(raw_count SOURCES raw_count.c raw_loop.c LINK RdKafka::RdKafka LMDB::LMDB)
leat_add_bench(raw_nexmark SOURCES raw_nexmark.c raw_events.c raw_loop.c LINK RdKafka::RdKafka)
leat_add_bench(raw_sqlite SOURCES raw_sqlite.c raw_outlet.c LINK RdKafka::RdKafka SQLite::SQLite3)
set(outlets postgresql mysql redis)
set(clients PostgreSQL::PostgreSQL MariaDB::MariaDB Hiredis::Hiredis)
foreach(outlet client IN ZIP_LISTS outlets clients)
    if(TARGET ${outlet})
        leat_add_bench(raw_${outlet} SOURCES raw_${outlet}.c raw_outlet.c LINK RdKafka::RdKafka ${client})
    endif()
endforeach()
find_package(OpenSSL QUIET)
find_package(ZLIB REQUIRED)
if(TARGET files AND OpenSSL_FOUND)
    leat_add_bench(raw_http SOURCES raw_http.c raw_outlet.c LINK RdKafka::RdKafka CURL::libcurl OpenSSL::Crypto ZLIB::ZLIB)
endif()

leat_add_bench(bench_load
    SOURCES load.c load_ids.c load_verify.c load_probe.c workload.c access_kafka.c access_local.c
    LINK leat_broker leat_base RdKafka::RdKafka)

add_library(count_writes MODULE EXCLUDE_FROM_ALL state/count_writes.c)
target_link_libraries(count_writes PRIVATE leat_flags)
set_target_properties(count_writes PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
add_dependencies(bench_load count_writes)

leat_add_bench(bench_requests SOURCES requests.c LINK leat_base)
leat_add_bench(bench_codec SOURCES ../tests/formats/codec_probe.c LINK leat_codec)
leat_add_bench(bench_task SOURCES task.c LINK leat_task leat_state leat_topology leat_base)

foreach(plugin count_keyed count_members count_plain expiring map_changes rules sum_in_c)
    add_library(bench_${plugin} MODULE EXCLUDE_FROM_ALL plugins/${plugin}.c)
    target_link_libraries(bench_${plugin} PRIVATE leat::operator leat_flags)
    set_target_properties(bench_${plugin} PROPERTIES PREFIX "" OUTPUT_NAME ${plugin} SUFFIX ".so"
        C_VISIBILITY_PRESET hidden LIBRARY_OUTPUT_DIRECTORY "${CMAKE_CURRENT_BINARY_DIR}")
    list(APPEND bench_programs bench_${plugin})
endforeach()

find_package(PkgConfig QUIET)
if(PkgConfig_FOUND)
    pkg_search_module(MSGPACK QUIET IMPORTED_TARGET msgpack-c msgpack)
endif()
if(MSGPACK_FOUND)
    foreach(plugin messagepack messagepack_operator)
        add_library(bench_${plugin} MODULE EXCLUDE_FROM_ALL ../examples/messagepack/messagepack.c)
        target_link_libraries(bench_${plugin} PRIVATE leat::json leat_flags PkgConfig::MSGPACK)
        set_target_properties(bench_${plugin} PROPERTIES PREFIX "" OUTPUT_NAME ${plugin} SUFFIX ".so"
            C_VISIBILITY_PRESET hidden LIBRARY_OUTPUT_DIRECTORY "${CMAKE_CURRENT_BINARY_DIR}")
        list(APPEND bench_programs bench_${plugin})
    endforeach()
    target_sources(bench_messagepack_operator PRIVATE plugins/decoder.c)
endif()

add_custom_target(bench DEPENDS ${bench_programs})
