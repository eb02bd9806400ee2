# SPDX-License-Identifier: Apache-2.0
# Formats and the schema registry.
set(here "${CMAKE_CURRENT_SOURCE_DIR}")
add_executable(codec_probe codec_probe.c)
target_link_libraries(codec_probe PRIVATE leat_flags leat_codec)
set_target_properties(codec_probe PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")

# scripts/setup installs the other implementations that judge Leat's.
set(peers "${PROJECT_SOURCE_DIR}/build/tools/peers/bin/python3" -B)
foreach(format avro protobuf)
    leat_add_script_test(formats_${format} LABEL unit COMMAND ${peers} "${here}/${format}_properties.py" 1 40)
    leat_add_script_test(formats_${format}_long LABEL unit prove
        COMMAND ${peers} "${here}/${format}_properties.py" 1000 3000)
endforeach()
