# SPDX-License-Identifier: Apache-2.0
# Operators of the crash tests, built as an operator outside the tree would be, and never installed
# (leat_add_operator installs, here).
foreach(operator append transfer timers)
    add_library(crash_${operator} MODULE ${operator}.c)
    target_link_libraries(crash_${operator} PRIVATE leat::operator leat_flags)
    set_target_properties(crash_${operator} PROPERTIES PREFIX "" SUFFIX ".so" OUTPUT_NAME ${operator}
        C_VISIBILITY_PRESET hidden LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests/crash_operators")
endforeach()

# Outlets that are wrong on purpose: they write whatever the position is. outlets.py --control must find it.
# leat_add_wrong_outlet(NAME FILE RIGHT WRONG): NAME_not_compared, in whose FILE the text RIGHT is WRONG.
find_package(MariaDB QUIET) # a target that was found is known in its own folder only
find_package(PostgreSQL QUIET)
find_package(Hiredis QUIET)
find_package(OpenSSL QUIET)
function(leat_add_wrong_outlet outlet file right wrong)
    if(NOT TARGET ${outlet})
        return()
    endif()
    set(file "${PROJECT_SOURCE_DIR}/operators/outlets/${file}")
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${file}")
    file(READ "${file}" text)
    string(REPLACE "${right}" "${wrong}" changed "${text}")
    if(changed STREQUAL text)
        message(FATAL_ERROR "${file} compares the position in another way: make that wrong here, too")
    endif()
    set(copy "${CMAKE_CURRENT_BINARY_DIR}/${outlet}_not_compared.c")
    file(CONFIGURE OUTPUT "${copy}" CONTENT "${changed}" @ONLY)
    get_target_property(sources ${outlet} SOURCES)
    get_target_property(folder ${outlet} SOURCE_DIR)
    get_target_property(libraries ${outlet} LINK_LIBRARIES)
    list(TRANSFORM sources PREPEND "${folder}/")
    list(REMOVE_ITEM sources "${file}")
    add_library(${outlet}_not_compared MODULE "${copy}")
    leat_add_sources(${outlet}_not_compared ${sources})
    target_include_directories(${outlet}_not_compared PRIVATE "${folder}" "${PROJECT_SOURCE_DIR}/operators")
    target_link_libraries(${outlet}_not_compared PRIVATE ${libraries})
    set_target_properties(${outlet}_not_compared PROPERTIES PREFIX "" SUFFIX ".so" C_VISIBILITY_PRESET hidden
        LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests/crash_operators")
endfunction()
foreach(outlet sqlite postgresql mysql)
    leat_add_wrong_outlet(${outlet} sql/position.c "next_offset = ?7 AND last_hash = ?8"
        "(next_offset = ?7 OR last_hash = ?8 OR next_offset >= 0)")
endforeach()
leat_add_wrong_outlet(redis redis/script.c "if from ~= '-2' then\\n" "if false then\\n")

add_library(by_offset MODULE by_offset.c) # The control of reach.py.
target_link_libraries(by_offset PRIVATE leat::operator leat_flags ${CMAKE_DL_LIBS})
set_target_properties(by_offset PROPERTIES PREFIX "" SUFFIX ".so" C_VISIBILITY_PRESET hidden
    LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests/crash_operators")
