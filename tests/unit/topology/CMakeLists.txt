# SPDX-License-Identifier: Apache-2.0
leat_add_test(by_hash LINK leat_topology)
foreach(part config config_set config_text graph graph_outlets)
    leat_add_test(${part} LINK test_support leat_topology)
endforeach()
leat_add_test(config_errors SOURCES ../support/case_file.c LINK test_support leat_topology)
leat_add_test(config_secrets LINK test_support leat_topology)
leat_add_test(config_schema LINK test_support leat_topology)
