# SPDX-License-Identifier: Apache-2.0
if(TARGET topology AND NOT LEAT_SANITIZE AND NOT LEAT_COVERAGE)
    leat_add_script_test(chart LABEL chart prove TIMEOUT 900 COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/chart.py")
    leat_needs_fixture(chart kafka)
endif()
