# SPDX-License-Identifier: Apache-2.0
# The files that `produce` reads and `consume` writes.
if(NOT TARGET topology)
    return()
endif()
set(here "${CMAKE_CURRENT_SOURCE_DIR}")
leat_add_script_test(files_formats LABEL unit COMMAND "${here}/formats.py")
leat_add_script_test(files_properties LABEL unit COMMAND "${here}/properties.py" 1 25)
leat_add_script_test(files_properties_long LABEL unit prove TIMEOUT 1500 COMMAND "${here}/properties.py" 1000 1000)
leat_add_script_test(files_limits LABEL unit prove COMMAND "${here}/limits.py")
leat_add_script_test(resume LABEL engine COMMAND "${here}/resume.py")
leat_add_script_test(resume_kills LABEL engine prove TIMEOUT 600 COMMAND "${here}/resume_kills.py" Embedded)
leat_add_script_test(resume_kills_kafka LABEL kafka prove TIMEOUT 900 COMMAND "${here}/resume_kills.py" OnKafka)
