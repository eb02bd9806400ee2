# SPDX-License-Identifier: Apache-2.0
find_package(ZLIB REQUIRED)
set(sources bucket.c content.c files.c folder.c layout.c)
leat_add_operator(files ${sources})
target_link_libraries(files PRIVATE outlets_web ZLIB::ZLIB)
if(LEAT_TESTS)
    leat_add_test(files LABEL operator SOURCES ${sources} testing_s3.c testing_store.c
        LINK outlets_testing leat_testing outlets_web ZLIB::ZLIB MicroHttpd::MicroHttpd)
    target_link_options(test_files PRIVATE -Wl,--wrap=fsync,--wrap=link)
    leat_add_script_test(files_job LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_job.py")
endif()
