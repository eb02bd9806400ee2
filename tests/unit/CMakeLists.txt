# SPDX-License-Identifier: Apache-2.0

# The rules that a machine holds.
if(NOT LEAT_SANITIZE)
    foreach(rule includes tidy format)
        leat_add_script_test(check_${rule} LABEL unit style
            COMMAND "${PROJECT_SOURCE_DIR}/scripts/check-${rule}")
    endforeach()
endif()
if(TARGET topology AND NOT LEAT_SANITIZE AND NOT LEAT_COVERAGE AND NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
    leat_add_script_test(check_hardening LABEL unit COMMAND
        "${PROJECT_SOURCE_DIR}/scripts/check-hardening" "$<TARGET_FILE:topology>"
        "$<TARGET_FILE:split>" "$<TARGET_FILE:aggregate>")
endif()

foreach(module base record broker state topology plugin engine outlet testing cli)
    add_subdirectory(${module})
endforeach()
