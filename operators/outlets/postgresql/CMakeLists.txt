# SPDX-License-Identifier: Apache-2.0
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME postgresql) # the package leat-postgresql
set(sources commands.c inference.c objects.c postgresql.c refusal.c session.c types.c)
leat_add_operator(postgresql ${sources})
target_link_libraries(postgresql PRIVATE outlets_sql outlets_network PostgreSQL::PostgreSQL)
if(LEAT_TESTS)
    foreach(name postgresql postgresql_trouble)
        leat_add_test(${name} TIMED LABEL database
            SOURCES ${sources} test_database.c
            LINK outlets_testing leat_testing outlets_sql outlets_network PostgreSQL::PostgreSQL)
        leat_needs_databases(${name})
    endforeach()
endif()
