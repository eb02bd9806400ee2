# SPDX-License-Identifier: Apache-2.0
# For those who run Leat: bin/topology, lib/leat/operators/, the unit, man page, completion, alert rules. For
# those who write operators, component `development`: include/leat/, lib/cmake/leat/, leat.pc, new-operator,
# the manual and the examples.
include(CMakePackageConfigHelpers)

if(TARGET topology)
    install(TARGETS topology RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
    set(reference "${CMAKE_BINARY_DIR}/reference")
    set(LEAT_ZSH_COMPLETION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions CACHE STRING "Where zsh looks for completions")
    install(FILES "${reference}/topology.1.gz" DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
    install(FILES "${reference}/topology.bash" RENAME topology
        DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
    install(FILES "${reference}/_topology" DESTINATION ${LEAT_ZSH_COMPLETION})
    install(FILES "${reference}/topology.fish" DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
    configure_file(cmake/package/leat@.service.in leat@.service @ONLY)
    install(FILES "${CMAKE_CURRENT_BINARY_DIR}/leat@.service" DESTINATION lib/systemd/system)
    install(FILES cmake/package/sysusers.conf RENAME leat.conf DESTINATION lib/sysusers.d)
    install(FILES examples/monitoring/leat.rules.yml examples/monitoring/leat.grafana.json
        DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
endif()

set(leat_cmake_dir ${CMAKE_INSTALL_LIBDIR}/cmake/leat)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME development)
install(DIRECTORY include/leat DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(TARGETS leat_operator leat_json EXPORT leat-targets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR})
if(leat_whole_plugin) # Another version of GCC would refuse the intermediate code in these archives.
    foreach(archive libleat_json.a libleat_testing.a)
        install(CODE "
            cmake_path(APPEND CMAKE_INSTALL_PREFIX \"${CMAKE_INSTALL_LIBDIR}\" ${archive} OUTPUT_VARIABLE archive)
            execute_process(COMMAND_ERROR_IS_FATAL ANY
                COMMAND \"${CMAKE_OBJCOPY}\" --remove-section=.gnu.lto_* \"\$ENV{DESTDIR}\${archive}\")")
    endforeach()
endif()
install(EXPORT leat-targets NAMESPACE leat:: DESTINATION ${leat_cmake_dir})
install(FILES cmake/LeatOperator.cmake DESTINATION ${leat_cmake_dir})
configure_package_config_file(cmake/leat-config.cmake.in install/leat-config.cmake
    INSTALL_DESTINATION ${leat_cmake_dir} PATH_VARS CMAKE_INSTALL_BINDIR)
# A project that asks for an earlier release builds with this one.
write_basic_package_version_file(leat-config-version.cmake COMPATIBILITY AnyNewerVersion
    ARCH_INDEPENDENT)
install(FILES "${CMAKE_CURRENT_BINARY_DIR}/install/leat-config.cmake"
    "${CMAKE_CURRENT_BINARY_DIR}/leat-config-version.cmake" DESTINATION ${leat_cmake_dir})
cmake_path(APPEND leat_pc_includedir "\${prefix}" "${CMAKE_INSTALL_INCLUDEDIR}")
cmake_path(APPEND leat_pc_libdir "\${prefix}" "${CMAKE_INSTALL_LIBDIR}")
set(leat_pc_files leat.pc)
if(TARGET leat_testing_bundle)
    list(APPEND leat_pc_files leat-testing.pc)
endif()
if(LEAT_RUNTIME) # The portable archive brings LMDB, jansson and PCRE2.
    set(leat_pc_runtime "-L\${libdir}/leat/runtime/lib -Wl,-rpath,\${libdir}/leat/runtime/lib")
endif()
# The system looks in its own folder of libraries, such as lib64, and the manual names lib/pkgconfig.
set(leat_pc_folders lib/pkgconfig ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
list(REMOVE_DUPLICATES leat_pc_folders)
foreach(folder ${leat_pc_folders})
    # The paths begin at the file itself, so that they are also right after `cmake --install --prefix`.
    cmake_path(ABSOLUTE_PATH folder BASE_DIRECTORY "${CMAKE_INSTALL_PREFIX}" OUTPUT_VARIABLE full_folder)
    cmake_path(RELATIVE_PATH CMAKE_INSTALL_PREFIX BASE_DIRECTORY "${full_folder}" OUTPUT_VARIABLE leat_pc_to_prefix)
    foreach(file ${leat_pc_files})
        configure_file(cmake/${file}.in install/${folder}/${file} @ONLY)
        install(FILES "${CMAKE_CURRENT_BINARY_DIR}/install/${folder}/${file}" DESTINATION ${folder})
    endforeach()
endforeach()
install(PROGRAMS scripts/new-operator DESTINATION ${CMAKE_INSTALL_DATADIR}/leat)
install(DIRECTORY scripts/new-operator.d DESTINATION ${CMAKE_INSTALL_DATADIR}/leat)

# The manual keeps the layout of the source tree, so that its links work.
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR})
file(GLOB_RECURSE pages RELATIVE "${PROJECT_SOURCE_DIR}" operators/README.md)
foreach(page ${pages} framework/record/README.md CHANGELOG.md SECURITY.md)
    cmake_path(GET page PARENT_PATH folder)
    install(FILES ${page} DESTINATION ${CMAKE_INSTALL_DOCDIR}/${folder})
endforeach()
install(DIRECTORY examples DESTINATION ${CMAKE_INSTALL_DOCDIR}
    REGEX "/examples/[^/]+/(build|lake|target|venv|__pycache__|[^/]*[.](data|state))$" EXCLUDE)
cmake_path(RELATIVE_PATH CMAKE_INSTALL_FULL_INCLUDEDIR BASE_DIRECTORY "${CMAKE_INSTALL_FULL_DOCDIR}/include"
    OUTPUT_VARIABLE headers)
file(CREATE_LINK "${headers}/leat" "${CMAKE_CURRENT_BINARY_DIR}/headers-link" SYMBOLIC)
install(FILES "${CMAKE_CURRENT_BINARY_DIR}/headers-link" RENAME leat DESTINATION ${CMAKE_INSTALL_DOCDIR}/include)
