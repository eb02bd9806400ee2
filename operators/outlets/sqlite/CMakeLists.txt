# SPDX-License-Identifier: Apache-2.0
set(sources sqlite.c table.c values.c)
leat_add_operator(sqlite ${sources})
target_link_libraries(sqlite PRIVATE outlets_sql SQLite::SQLite3)
if(LEAT_TESTS)
    leat_add_test(sqlite LABEL operator SOURCES ${sources}
        LINK outlets_testing leat_testing outlets_sql SQLite::SQLite3)
endif()
