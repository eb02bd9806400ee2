# SPDX-License-Identifier: Apache-2.0
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME postgresql) # the package leat-postgresql
leat_add_operator(postgresql postgresql.c session.c)
target_link_libraries(postgresql PRIVATE outlets_sql outlets_network PostgreSQL::PostgreSQL)
if(LEAT_TESTS)
    foreach(name postgresql postgresql_trouble)
        leat_add_test(${name} TIMED LABEL database
            SOURCES postgresql.c session.c test_database.c ../testing_trial.c
            LINK leat_testing outlets_sql outlets_network PostgreSQL::PostgreSQL)
        leat_needs_databases(${name})
    endforeach()
endif()
