# SPDX-License-Identifier: Apache-2.0
# `topology declare`. tests/live has its test with a real Debezium.
set(peers "${PROJECT_SOURCE_DIR}/build/tools/peers/bin/python3" -B)
leat_add_script_test(declare_files LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/files.py")
leat_add_script_test(declare_topics LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/topics.py")
leat_add_script_test(declare_public_files LABEL engine prove TIMEOUT 900
    COMMAND ${peers} "${CMAKE_CURRENT_SOURCE_DIR}/public_files.py" "${PROJECT_SOURCE_DIR}/build/tools/data-sets")
