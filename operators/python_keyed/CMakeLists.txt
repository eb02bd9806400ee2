# SPDX-License-Identifier: Apache-2.0
if(NOT TARGET operators_python)
    return()
endif()
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME python) # the package leat-python
leat_add_operator(python_keyed python_keyed.c)
target_link_libraries(python_keyed PRIVATE operators_python)
if(LEAT_TESTS)
    leat_add_script_test(python_keyed LABEL operator COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_python_keyed.py" State Timers)
    leat_add_script_test(python_keyed_kills LABEL operator prove COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_python_keyed.py" Kills)
endif()
