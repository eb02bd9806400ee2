# SPDX-License-Identifier: Apache-2.0
find_package(OpenSSL 3.0 QUIET)
if(NOT OpenSSL_FOUND)
    message(STATUS "Outlet redis is left out: no OpenSSL 3.0 (scripts/setup installs it)")
    return()
endif()
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME redis) # the package leat-redis
leat_add_operator(redis redis.c wire.c)
target_link_libraries(redis PRIVATE outlets_network Hiredis::Hiredis OpenSSL::SSL)
if(LEAT_TESTS)
    leat_add_test(redis TIMED LABEL database SOURCES redis.c wire.c ../testing_trial.c
        LINK leat_testing outlets_network Hiredis::Hiredis OpenSSL::SSL)
    leat_needs_databases(redis)
endif()
