# SPDX-License-Identifier: Apache-2.0
# The model of the protocol: the quick variants, and all. It reads no C, so the gate leaves it out.
leat_add_script_test(model_quick LABEL model prove TIMEOUT 900
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/check-model" --quick)
leat_add_script_test(model LABEL model prove TIMEOUT 3600
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/check-model")
set_tests_properties(model PROPERTIES PROCESSORS 2)
# That of sinks that write into databases: small in the gate, and larger in scripts/prove.
leat_add_script_test(model_outlets LABEL unit COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/outlets.py" 2 2)
leat_add_script_test(model_outlets_full LABEL slow prove TIMEOUT 900
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/outlets.py" 3 3)
