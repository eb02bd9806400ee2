# SPDX-License-Identifier: Apache-2.0
# The scripts that judge everything else, on small trees of their own.
foreach(script prove prove_inputs check_includes check_lint gate left_out release setup)
    leat_add_script_test(script_${script} LABEL unit COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_${script}.py")
endforeach()
