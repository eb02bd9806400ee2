# SPDX-License-Identifier: Apache-2.0
# What the outlets for SQL databases share.
add_library(outlets_sql STATIC changes.c ignored.c keys.c position.c primary_key.c query.c statements.c times.c upsert.c upsert_text.c usage.c)
set_target_properties(outlets_sql PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_include_directories(outlets_sql PUBLIC "${PROJECT_SOURCE_DIR}/operators")
target_link_libraries(outlets_sql PUBLIC operators_base PRIVATE leat_flags)
if(LEAT_TESTS)
    leat_add_test(query LABEL operator LINK outlets_sql)
endif()
