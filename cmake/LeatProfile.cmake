# SPDX-License-Identifier: Apache-2.0
# Profile-guided optimisation, for which scripts/package builds twice. GCC writes the profile of an object file
# beside that file, and looks for it there.

set(leat_whole_plugin "")
if(NOT LEAT_PROFILE)
    return()
endif()
if(NOT CMAKE_C_COMPILER_ID STREQUAL "GNU")
    message(WARNING "LEAT_PROFILE needs GCC, so this build uses no profile")
elseif(LEAT_PROFILE STREQUAL "generate")
    target_compile_options(leat_flags INTERFACE -fprofile-generate)
    target_link_options(leat_flags INTERFACE -fprofile-generate)
elseif(LEAT_PROFILE STREQUAL "use")
    # Code that the training does not reach, such as the Kafka client, is still optimised for speed.
    # Threads share the counters without a lock, so the counts need a correction.
    target_compile_options(leat_flags INTERFACE
        -fprofile-use -fprofile-partial-training -fprofile-correction -Wno-missing-profile)
    # Each plugin compiles the shared libraries again when it is linked, which is too slow for other builds.
    set(leat_whole_plugin -flto=auto)
else()
    message(FATAL_ERROR "LEAT_PROFILE is generate, use or empty, not ${LEAT_PROFILE}")
endif()
