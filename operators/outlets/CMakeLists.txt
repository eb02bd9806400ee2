# SPDX-License-Identifier: Apache-2.0
# Outlets: plugins by which sinks write into databases and services; one a folder. sql/ is what those
# for SQL databases share, network.c and password.c those that speak to a server,
# and ../http_base/ those that speak HTTP.
add_subdirectory(sql)
if(LEAT_TESTS) # What the tests of the sinks share.
    add_library(outlets_testing STATIC testing_trial.c sql/testing_cases.c)
    target_link_libraries(outlets_testing PRIVATE leat_flags leat_testing outlets_sql Criterion::Criterion)
    target_compile_options(outlets_testing PRIVATE ${LEAT_UNOPTIMISED})
endif()
add_subdirectory(sqlite)
add_library(outlets_network STATIC network.c password.c)
set_target_properties(outlets_network PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_include_directories(outlets_network PUBLIC "${PROJECT_SOURCE_DIR}/operators")
target_link_libraries(outlets_network PUBLIC operators_base PRIVATE leat_flags)
if(LEAT_RUNTIME)
    target_compile_definitions(outlets_network INTERFACE LEAT_OWN_LIBRARIES=1)
endif()
# The client libraries allocate once per process and never free, so they must stay loaded.
target_link_options(outlets_network INTERFACE -Wl,-z,nodelete)

# Who does not write into a database need not have its client: its outlet is left out.
# leat_outlet(NAME PACKAGE VERSION): the folder of one whose client CMake may find.
function(leat_outlet name package version)
    set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL ON) # the crash tests link with it, too
    find_package(${package} ${version} QUIET)
    if(${package}_FOUND)
        add_subdirectory(${name})
    else()
        message(STATUS "Sink ${name} is left out: no ${package} ${version} (scripts/setup installs it)")
    endif()
endfunction()
find_package(CURL 7.88 QUIET GLOBAL)
if(CURL_FOUND)
    add_subdirectory(../http_base ../http_base)
endif()
leat_outlet(elasticsearch CURL 7.88)
leat_outlet(files CURL 7.88)
leat_outlet(hbase CURL 7.88)
leat_outlet(http CURL 7.88)
leat_outlet(http_batch CURL 7.88)
leat_outlet(mysql MariaDB 3.3)
leat_outlet(postgresql PostgreSQL 14)
leat_outlet(redis Hiredis 0.14)
