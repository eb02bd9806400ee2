# SPDX-License-Identifier: Apache-2.0
# One plugin a folder, and its test. base/ is what they share.
# record/ is the record library, which the framework links too. It is installed as leat::json.
add_library(leat_json STATIC
    record/json.c
    record/number.c
    record/partitioner.c
    record/path.c
    record/picks.c
    record/similar.c
    record/time.c
    record/time_format.c
    record/time_standard.c
    record/time_text.c
    record/utf8.c
    record/zone.c
    record/zone_file.c)
target_include_directories(leat_json PUBLIC "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}>")
add_library(leat::json ALIAS leat_json)
set_target_properties(leat_json PROPERTIES EXPORT_NAME json POSITION_INDEPENDENT_CODE ON
    C_VISIBILITY_PRESET hidden)
target_link_libraries(leat_json PUBLIC leat::operator PRIVATE $<BUILD_INTERFACE:leat_flags>)
add_library(operators_base STATIC base/decimal.c base/fields.c base/joined.c base/matching.c
    base/stored.c)
set_target_properties(operators_base PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_include_directories(operators_base PUBLIC base)
target_link_libraries(operators_base PUBLIC leat::json PRIVATE leat_flags)
foreach(operator split filter extract aggregate distinct join_streams join_table join_tables sql sql_keyed
        clause)
    add_subdirectory(${operator})
endforeach()
add_subdirectory(outlets)
if(LEAT_TESTS)
    leat_add_test(decimal LABEL operator LINK operators_base)
    leat_add_test(json LABEL operator LINK leat::json)
    add_subdirectory(record)
    leat_add_test(stored LABEL operator LINK operators_base)
endif()
