# SPDX-License-Identifier: Apache-2.0
# Power losses: see power_log.h. What links leat_power has its file calls replaced.
add_library(leat_power STATIC power_log.c power_calls.c power_image.c)
target_include_directories(leat_power PUBLIC "${CMAKE_CURRENT_SOURCE_DIR}")
target_link_libraries(leat_power PRIVATE leat_flags PUBLIC leat_base)

add_library(power_life OBJECT content.c store_life.c task_store.c)
target_link_libraries(power_life PRIVATE leat_flags leat_power leat_state)
foreach(part log store)
    leat_add_test(power_${part} LABEL power LINK power_life test_support leat_power leat_state)
endforeach()

add_executable(power_images power_images.c power_options.c verdict.c)
target_link_libraries(power_images PRIVATE power_life leat_flags leat_power leat_state)
set_target_properties(power_images PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")

add_executable(power_engine power_engine.c power_options.c engine_life.c)
target_link_libraries(power_engine PRIVATE leat_flags leat_power leat_engine)
target_compile_definitions(power_engine PRIVATE LEAT_BINARY_DIR="${CMAKE_BINARY_DIR}")
set_target_properties(power_engine PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
add_dependencies(power_engine aggregate)

function(power_test name program)
    add_test(NAME power_${name} COMMAND ${program} ${ARGN})
    set_tests_properties(power_${name} PROPERTIES LABELS power TIMEOUT 900 ENVIRONMENT "${LEAT_FORKING_ENVIRONMENT}")
endfunction()
set(images 1000)
if(LEAT_SANITIZE) # the shadow of a map of 16 GiB costs more than the image
    set(images 200)
endif()
power_test(durable power_images --mode durable --images ${images})
power_test(fast power_images --mode fast --images ${images})
power_test(switching power_images --mode switching --images 200)
power_test(short power_images --mode short --images 150)
power_test(engine power_engine --images 60)
# Canaries: what must go wrong without the boot marker, and on a disk that does not sync.
power_test(canary_marker power_images --mode fast --images 150 --trust-boot --expect-wrong 4)
power_test(canary_disk power_images --mode durable --images 150 --lying --expect-wrong 4)
power_test(canary_engine power_engine --mode fast --images 600 --trust-boot --expect-wrong 5)
