# SPDX-License-Identifier: Apache-2.0
if(TARGET topology)
    leat_add_script_test(reference LABEL package COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_reference.py")
    leat_add_script_test(service LABEL package COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_service")
    leat_add_script_test(alerts LABEL package COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_alerts")
    if(NOT LEAT_SANITIZE AND NOT LEAT_COVERAGE)
        leat_add_script_test(packages LABEL package prove TIMEOUT 600 COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_packages")
    endif()
endif()
