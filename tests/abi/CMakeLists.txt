# SPDX-License-Identifier: Apache-2.0
# Plugins and hosts of several ABI versions: from the released headers in tests/releases, and from today's
# header under other numbers. The table of pairings stands in test_abi.c.
set(plugins "${CMAKE_BINARY_DIR}/abi_plugins")
set(headers "${CMAKE_CURRENT_BINARY_DIR}/headers")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
    "${PROJECT_SOURCE_DIR}/include/leat/operator.h")

# abi_header(MAJOR MINOR [GROWN]): today's header under another version; GROWN adds a member to each tail.
function(abi_header major minor)
    file(READ "${PROJECT_SOURCE_DIR}/include/leat/operator.h" text)
    string(REGEX REPLACE "LEAT_ABI_MAJOR [0-9]+" "LEAT_ABI_MAJOR ${major}" text "${text}")
    string(REGEX REPLACE "LEAT_ABI_MINOR [0-9]+" "LEAT_ABI_MINOR ${minor}" text "${text}")
    if("GROWN" IN_LIST ARGN)
        foreach(type operator param port store_spec)
            string(REPLACE "} leat_${type};" "    const char *tail;\n} leat_${type};" text "${text}")
        endforeach()
    endif()
    file(CONFIGURE OUTPUT "${headers}/${major}_${minor}/leat/operator.h" CONTENT "${text}" @ONLY)
endfunction()
file(STRINGS "${PROJECT_SOURCE_DIR}/include/leat/operator.h" today REGEX "define LEAT_ABI_MINOR ")
string(REGEX MATCH "[0-9]+$" today "${today}")
math(EXPR next "${today} + 1")
abi_header(0 ${next})
abi_header(1 0)
abi_header(1 1 GROWN)

# abi_module(NAME SOURCE HEADERS DEFINITIONS...)
function(abi_module name source include)
    add_library(${name} MODULE ${source})
    target_include_directories(${name} PRIVATE "${include}")
    target_link_libraries(${name} PRIVATE leat_flags)
    target_compile_definitions(${name} PRIVATE ${ARGN})
    set_target_properties(${name} PROPERTIES PREFIX "" SUFFIX ".so"
        LIBRARY_OUTPUT_DIRECTORY "${plugins}")
endfunction()
abi_module(abi_0_1 abi_plugin.c "${PROJECT_SOURCE_DIR}/tests/releases/cdd1ed2/include" "ABI_NAME=\"abi_0_1\"")
abi_module(abi_0_2 abi_plugin.c "${PROJECT_SOURCE_DIR}/tests/releases/4d16479/include" "ABI_NAME=\"abi_0_2\"")
abi_module(abi_0_3 abi_plugin.c "${PROJECT_SOURCE_DIR}/tests/releases/9a006e8/include" "ABI_NAME=\"abi_0_3\"")
abi_module(abi_0_4 abi_plugin.c "${PROJECT_SOURCE_DIR}/tests/releases/55c1283/include" "ABI_NAME=\"abi_0_4\"")
abi_module(abi_0_5 abi_plugin.c "${PROJECT_SOURCE_DIR}/tests/releases/264f446/include" "ABI_NAME=\"abi_0_5\"")
abi_module(abi_today abi_plugin.c "${PROJECT_SOURCE_DIR}/include" "ABI_NAME=\"abi_today\"")
abi_module(abi_next abi_plugin.c "${headers}/0_${next}" "ABI_NAME=\"abi_next\"")
abi_module(abi_1_0 abi_plugin.c "${headers}/1_0" "ABI_NAME=\"abi_1_0\"")
abi_module(abi_1_1 abi_plugin.c "${headers}/1_1" "ABI_NAME=\"abi_1_1\"" ABI_GROWN)
abi_module(abi_no_entry abi_broken.c "${PROJECT_SOURCE_DIR}/include" ABI_BROKEN=1)
abi_module(abi_null abi_broken.c "${PROJECT_SOURCE_DIR}/include" ABI_BROKEN=2)
abi_module(abi_undefined abi_broken.c "${PROJECT_SOURCE_DIR}/include" ABI_BROKEN=3)

# abi_host(NAME HEADERS DEFINITIONS...): the room plugin/ built against that header, and the tests with it.
function(abi_host name include)
    get_target_property(sources leat_plugin SOURCES)
    list(TRANSFORM sources PREPEND "${PROJECT_SOURCE_DIR}/framework/plugin/")
    add_executable(test_${name} test_abi.c ${sources})
    target_include_directories(test_${name} BEFORE PRIVATE "${include}")
    target_link_libraries(test_${name} PRIVATE leat_flags leat_base Criterion::Criterion
        ${CMAKE_DL_LIBS})
    target_compile_definitions(test_${name} PRIVATE ABI_PLUGINS="${plugins}"
        LEAT_LIBDIR="${CMAKE_INSTALL_LIBDIR}" "LEAT_PACKAGED_PLUGINS=${LEAT_PACKAGED_PLUGINS}" ${ARGN})
    set_target_properties(test_${name} PROPERTIES
        RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
    add_dependencies(test_${name} abi_0_1 abi_0_2 abi_0_3 abi_0_4 abi_0_5 abi_today abi_next abi_1_0 abi_1_1 abi_no_entry
        abi_null abi_undefined)
    if(NOT LEAT_SANITIZE STREQUAL "thread")
        add_test(NAME ${name} COMMAND test_${name})
        set_tests_properties(${name} PROPERTIES LABELS abi TIMEOUT 120
            ENVIRONMENT "ASAN_OPTIONS=abort_on_error=1:detect_leaks=1")
        if(NOT LEAT_CRITERION)
            set_tests_properties(${name} PROPERTIES DISABLED TRUE)
        endif()
    endif()
endfunction()
abi_host(abi_host_today "${PROJECT_SOURCE_DIR}/include" HOST=0)
abi_host(abi_host_1_0 "${headers}/1_0" HOST=65536)
abi_host(abi_host_1_1 "${headers}/1_1" HOST=65537 HOST_GROWN)

if(TARGET topology AND NOT LEAT_SANITIZE AND NOT LEAT_COVERAGE)
    leat_add_script_test(install_tree LABEL abi COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/install_tree")
endif()
leat_add_script_test(rust_layout LABEL abi COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/rust_layout.py")
leat_add_script_test(commit LABEL abi COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/commit")
if(NOT LEAT_SANITIZE AND NOT LEAT_COVERAGE)
    leat_add_script_test(fetch_content LABEL prove TIMEOUT 900 COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/fetch_content")
endif()
