# SPDX-License-Identifier: Apache-2.0
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME mysql) # the package leat-mysql
set(sources mysql.c records.c session.c values.c)
leat_add_operator(mysql ${sources})
target_link_libraries(mysql PRIVATE outlets_sql outlets_network MariaDB::MariaDB)
if(LEAT_TESTS)
    leat_add_test(mysql TIMED LABEL database SOURCES ${sources}
        LINK outlets_testing leat_testing outlets_sql outlets_network MariaDB::MariaDB)
    leat_needs_databases(mysql)
endif()
