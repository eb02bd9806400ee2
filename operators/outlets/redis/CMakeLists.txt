# SPDX-License-Identifier: Apache-2.0
find_package(OpenSSL 3.0 QUIET)
if(NOT OpenSSL_FOUND)
    message(STATUS "Sink redis is left out: no OpenSSL 3.0 (scripts/setup installs it)")
    return()
endif()
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME redis) # the package leat-redis
leat_add_operator(redis redis.c script.c wire.c)
target_link_libraries(redis PRIVATE outlets_network outlets_sql Hiredis::Hiredis OpenSSL::SSL)
if(LEAT_TESTS)
    leat_add_test(redis TIMED LABEL database SOURCES redis.c script.c wire.c
        LINK outlets_testing leat_testing outlets_network outlets_sql Hiredis::Hiredis OpenSSL::SSL)
    leat_needs_databases(redis)
    # The suite that starts its own servers, on the versions that scripts/setup --tests installs.
    foreach(server redis-6.2/bin/redis-server redis-8/bin/redis-server valkey/bin/valkey-server)
        string(REGEX MATCH "^[^/]+" version ${server})
        leat_add_script_test(redis_on_${version} LABEL database prove
            COMMAND ${CMAKE_COMMAND} -E env "LEAT_REDIS_SERVER=${PROJECT_SOURCE_DIR}/build/tools/${server}"
                $<TARGET_FILE:test_redis> --filter "own_server/*")
    endforeach()
endif()
