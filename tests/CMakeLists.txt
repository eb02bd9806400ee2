# SPDX-License-Identifier: Apache-2.0
set(test_kinds unit engine serve history simulation power sweep model kafka databases crash abi releases headers fuzz stress files formats examples package)
if(LEAT_SANITIZE STREQUAL "thread")
    set(test_kinds stress history crash) # Criterion's programs die under it
endif()
foreach(kind ${test_kinds})
    if(EXISTS "${CMAKE_CURRENT_SOURCE_DIR}/${kind}/CMakeLists.txt")
        add_subdirectory(${kind})
    endif()
endforeach()
