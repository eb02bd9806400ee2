# SPDX-License-Identifier: Apache-2.0
# What the shipped operators share.
add_library(operators_base STATIC decimal.c expiry.c fields.c joined.c key_times.c matching.c outline.c plain_number.c rewrite.c stored.c unchanged.c)
set_target_properties(operators_base PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_include_directories(operators_base PUBLIC "${PROJECT_SOURCE_DIR}/operators")
target_link_libraries(operators_base PUBLIC leat::json PRIVATE leat_flags)
if(LEAT_TESTS)
    leat_add_test(decimal LABEL operator LINK operators_base)
    leat_add_test(stored LABEL operator LINK operators_base)
    leat_add_script_test(expiry LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_expiry.py")
    leat_add_script_test(expiry_of_a_million_keys LABEL prove TIMEOUT 1800
        COMMAND env KEYS=1000000 "${CMAKE_CURRENT_SOURCE_DIR}/test_expiry.py" Size)
    add_executable(test_fields_probe test_fields_probe.c)
    target_link_libraries(test_fields_probe PRIVATE leat_flags operators_base)
    set_target_properties(test_fields_probe PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
    leat_add_script_test(fields LABEL unit
        COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_fields.py" $<TARGET_FILE:test_fields_probe>)
endif()
