# SPDX-License-Identifier: Apache-2.0
find_package(ZLIB REQUIRED)
find_package(Zstd 1.4 REQUIRED)
set(sources bucket.c compressor.c content.c files.c folder.c layout.c
    parquet/cell.c parquet/metadata.c parquet/row.c parquet/schema.c parquet/thrift.c parquet/writer.c)
leat_add_operator(files ${sources})
target_link_libraries(files PRIVATE outlets_web ZLIB::ZLIB Zstd::Zstd)
if(LEAT_TESTS)
    leat_add_test(files LABEL operator SOURCES ${sources} testing_s3.c testing_store.c
        LINK outlets_web_testing ZLIB::ZLIB Zstd::Zstd MicroHttpd::MicroHttpd)
    target_link_options(test_files PRIVATE -Wl,--wrap=fsync,--wrap=link)
    leat_add_script_test(files_job LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_job.py")
    set(peers "${PROJECT_SOURCE_DIR}/build/tools/peers/bin/python3" -B)
    leat_add_script_test(files_parquet LABEL engine COMMAND ${peers} "${CMAKE_CURRENT_SOURCE_DIR}/test_parquet.py")
    leat_add_script_test(files_parquet_readers LABEL engine prove TIMEOUT 900
        COMMAND ${peers} "${CMAKE_CURRENT_SOURCE_DIR}/test_parquet_readers.py")
endif()
