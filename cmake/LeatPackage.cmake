# SPDX-License-Identifier: Apache-2.0
# The Debian packages leat, leat-dev, leat-python and one for each outlet of a database server; scripts/package makes them.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "Leat maintainers <maintainers@leat.invalid>")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_COMPONENTS_ALL leat development)
set(CPACK_DEB_COMPONENT_INSTALL ON)

# Libraries have other versions on each Debian, so its number is a part of the package's version.
cmake_host_system_information(RESULT debian QUERY DISTRIB_VERSION_ID)
set(CPACK_DEBIAN_PACKAGE_RELEASE "1~deb${debian}")
set(leat_package_version ${PROJECT_VERSION}-${CPACK_DEBIAN_PACKAGE_RELEASE})
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)

set(CPACK_DEBIAN_LEAT_PACKAGE_NAME leat)
set(CPACK_DEBIAN_LEAT_PACKAGE_SECTION net)
set(CPACK_DEBIAN_LEAT_PACKAGE_DEPENDS tzdata)
if(NOT debian STREQUAL "12") # Later releases keep names such as US/Eastern apart, and Python needs their files.
    string(APPEND CPACK_DEBIAN_LEAT_PACKAGE_DEPENDS ", tzdata-legacy")
endif()
set(CPACK_DEBIAN_LEAT_PACKAGE_SUGGESTS
    "leat-dev, leat-mysql, leat-postgresql, leat-python, leat-redis, krb5-user, libsasl2-modules-gssapi-mit")
set(CPACK_COMPONENT_LEAT_DESCRIPTION
"The program topology runs streams of Kafka records through operators. Each
record counts exactly once in results, state and offsets, whenever the program
is killed. An embedded broker needs no server.")
set(CPACK_DEBIAN_LEAT_PACKAGE_CONTROL_EXTRA "${PROJECT_SOURCE_DIR}/cmake/package/postinst"
    "${PROJECT_SOURCE_DIR}/cmake/package/prerm")

set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_NAME leat-dev)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SECTION libdevel)
set(CPACK_COMPONENT_DEVELOPMENT_DESCRIPTION
"Headers, CMake files, testing library, manual and examples for operators of
one's own.")
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS
    "leat (= ${leat_package_version}), liblmdb-dev, libjansson-dev, libpcre2-dev")
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_RECOMMENDS "cmake, gcc, libc6-dev, make, pkgconf")

# What Debian wants to find in /usr/share/doc. No other way of installing brings it.
set(documents "${CMAKE_BINARY_DIR}/package-documents")
string(TIMESTAMP leat_package_date "%a, %d %b %Y %H:%M:%S +0000" UTC)
configure_file(CHANGELOG.md "${documents}/changelog" COPYONLY)
configure_file(cmake/package/changelog.in "${documents}/changelog.Debian" @ONLY)
execute_process(COMMAND gzip -9nf changelog changelog.Debian WORKING_DIRECTORY "${documents}"
    COMMAND_ERROR_IS_FATAL ANY)
file(CREATE_LINK leat "${documents}/link" SYMBOLIC)
install(FILES cmake/package/copyright "${documents}/changelog.gz" "${documents}/changelog.Debian.gz"
    DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT leat EXCLUDE_FROM_ALL)
install(FILES "${documents}/link" RENAME leat-dev DESTINATION ${CMAKE_INSTALL_DATADIR}/doc
    COMPONENT development EXCLUDE_FROM_ALL)

# leat_outlet_package(NAME SERVER): the package leat-NAME, of the component that the outlet's folder names.
# framework/plugin/catalogue.c tells its name to those who miss it.
macro(leat_outlet_package name server)
    if(TARGET ${name})
        string(TOUPPER ${name} component)
        list(APPEND CPACK_COMPONENTS_ALL ${name})
        set(CPACK_DEBIAN_${component}_PACKAGE_SECTION database)
        set(CPACK_DEBIAN_${component}_PACKAGE_DEPENDS "leat (= ${leat_package_version})")
        set(CPACK_COMPONENT_${component}_DESCRIPTION
            "The sink plugin ${name} writes records into ${server}, each exactly once.")
        install(FILES "${documents}/link" RENAME leat-${name} DESTINATION ${CMAKE_INSTALL_DATADIR}/doc
            COMPONENT ${name} EXCLUDE_FROM_ALL)
    endif()
endmacro()
leat_outlet_package(mysql "MariaDB or MySQL")
leat_outlet_package(postgresql PostgreSQL)
leat_outlet_package(redis Redis)

if(TARGET python)
    list(APPEND CPACK_COMPONENTS_ALL python)
    set(CPACK_DEBIAN_PYTHON_PACKAGE_SECTION python)
    set(CPACK_DEBIAN_PYTHON_PACKAGE_DEPENDS "leat (= ${leat_package_version}), python3")
    set(CPACK_DEBIAN_PYTHON_PACKAGE_RECOMMENDS python3-venv)
    set(CPACK_COMPONENT_PYTHON_DESCRIPTION "The operators python and python_keyed call functions in Python.")
    install(FILES "${documents}/link" RENAME leat-python DESTINATION ${CMAKE_INSTALL_DATADIR}/doc
        COMPONENT python EXCLUDE_FROM_ALL)
endif()
include(CPack)
