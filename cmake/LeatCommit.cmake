# SPDX-License-Identifier: Apache-2.0
# cmake -D SOURCE=DIR -D OUTPUT=FILE -P LeatCommit.cmake: writes the C file that names the commit of DIR.
# It runs at every build and leaves an unchanged file alone, so a new commit costs one object and a link.

# `git archive` puts the commit here (export-subst in .gitattributes).
set(commit "$Format:%H$")
set(modified false)
if(EXISTS "${SOURCE}/.git") # Without this, git would answer for a repository that DIR was unpacked into.
    execute_process(COMMAND git rev-parse HEAD WORKING_DIRECTORY "${SOURCE}"
        OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
    execute_process(COMMAND git --no-optional-locks status --porcelain --untracked-files=no
        WORKING_DIRECTORY "${SOURCE}" OUTPUT_VARIABLE changes ERROR_QUIET)
    if(changes)
        set(modified true)
    endif()
endif()
if(NOT commit MATCHES "^[0-9a-f]+$")
    set(commit unknown)
endif()
file(CONFIGURE OUTPUT "${OUTPUT}" CONTENT [[
#include <stdbool.h>
const char leat_build_commit[] = "@commit@";
const bool leat_build_modified = @modified@;
]] @ONLY)
