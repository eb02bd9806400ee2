# SPDX-License-Identifier: Apache-2.0
# Real databases for the tests that call leat_needs_databases (cmake/LeatTest.cmake). The four ports behind
# theirs are for test_script.
# Their directory is private, as it is in a clone below root's home.
file(MAKE_DIRECTORY "${CMAKE_BINARY_DIR}/databases")
file(CHMOD "${CMAKE_BINARY_DIR}/databases" PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
set(databases --port ${LEAT_DATABASES_PORT} --directory "${CMAKE_BINARY_DIR}/databases")

leat_add_script_test(databases_up LABEL database
    COMMAND "${PROJECT_SOURCE_DIR}/scripts/databases" up ${databases})
leat_add_script_test(databases_down LABEL database
    COMMAND "${PROJECT_SOURCE_DIR}/scripts/databases" down --remove ${databases})
set_tests_properties(databases_up PROPERTIES FIXTURES_SETUP databases)
set_tests_properties(databases_down PROPERTIES FIXTURES_CLEANUP databases)

math(EXPR databases_script_port "${LEAT_DATABASES_PORT} + 4")
leat_add_script_test(databases_script LABEL database prove
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_script" ${databases_script_port}
    "${CMAKE_BINARY_DIR}/databases_script")

set(passwords "${CMAKE_CURRENT_SOURCE_DIR}/passwords.py" ${LEAT_DATABASES_PORT})
leat_add_script_test(passwords_renewed LABEL database COMMAND ${passwords} Renewed)
leat_add_script_test(passwords_late LABEL database prove timed COMMAND ${passwords} Late)
leat_needs_fixture(passwords_renewed databases)
leat_needs_fixture(passwords_late databases)

leat_add_script_test(databases_refused_settings LABEL database
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/refused_settings.py" ${LEAT_DATABASES_PORT})
leat_needs_fixture(databases_refused_settings databases)

set(whole_rows "${CMAKE_CURRENT_SOURCE_DIR}/whole_rows.py" ${LEAT_DATABASES_PORT})
leat_add_script_test(whole_rows_sqlite LABEL engine COMMAND ${whole_rows} Sqlite)
leat_add_script_test(whole_rows_servers LABEL database prove COMMAND ${whole_rows} Postgresql Mysql)
leat_needs_fixture(whole_rows_servers databases)
