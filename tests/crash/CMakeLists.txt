# SPDX-License-Identifier: Apache-2.0
# The real binary under SIGKILL, SIGSTOP, cut cables and single faults. `tests/crash/crash.py --help` for more
# of it. The gate has a few kills with fixed seeds, and scripts/prove all that has the label `prove`.
if(NOT TARGET topology)
    return()
endif()
add_subdirectory(operators)
set(crash "${CMAKE_CURRENT_SOURCE_DIR}/crash.py")
set(outlets "${CMAKE_CURRENT_SOURCE_DIR}/outlets.py")
set(faults "${CMAKE_CURRENT_SOURCE_DIR}/faults.py")

leat_add_script_test(crash_oracle LABEL unit COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_oracle.py")
leat_add_script_test(similar_keys LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/similar_keys.py")
leat_add_script_test(drain_windows LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/drain.py")
leat_add_script_test(drain_windows_live LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/drain.py" --live)
leat_add_script_test(kills_local LABEL kills COMMAND ${crash} --seed 1 --session 2 --kills 20 --zombies 2 --parallel 2)
leat_add_script_test(kills_databases LABEL kills COMMAND ${outlets} --seed 1 --session 2 --kills 8 --zombies 2 --parallel 2)
leat_add_script_test(kills_files LABEL kills COMMAND ${outlets} --database files --seed 1 --session 2 --kills 4 --zombies 1)
leat_add_script_test(drain_windows_killed LABEL crash prove TIMEOUT 600
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/drain.py" --records 400000 --kills 30)
leat_add_script_test(watermarks LABEL crash TIMEOUT 300 COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/watermarks.py")
leat_add_script_test(watermarks_killed LABEL crash prove TIMEOUT 600
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/watermarks.py" --kills 20)
leat_add_script_test(joins_killed LABEL crash prove TIMEOUT 600 COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/joins.py")
set(jobs "${CMAKE_CURRENT_SOURCE_DIR}/jobs.py")
leat_add_script_test(kills_jobs LABEL kills COMMAND ${jobs} --records 600 --kills 2 --instances a --session 2)
leat_add_script_test(jobs_local LABEL crash prove TIMEOUT 600 COMMAND ${jobs})
leat_add_script_test(crash_local LABEL crash prove TIMEOUT 1200
    COMMAND ${crash} --kills 500 --zombies 26 --parallel 4)
leat_add_script_test(crash_kafka LABEL crash prove TIMEOUT 1200
    COMMAND ${crash} --broker kafka --kills 46 --zombies 7 --cuts 8 --broker-kills 2 --parallel 2)
leat_add_script_test(crash_standby_local LABEL crash prove TIMEOUT 1200
    COMMAND ${crash} --standby --kills 150 --zombies 12 --parallel 4)
leat_add_script_test(crash_standby_kafka LABEL crash prove TIMEOUT 1200
    COMMAND ${crash} --standby --broker kafka --kills 24 --zombies 4 --cuts 4 --broker-kills 1 --parallel 2)
leat_add_script_test(crash_cluster LABEL crash prove TIMEOUT 600
    COMMAND ${crash} --broker cluster --topology count --kills 5 --broker-kills 2)
leat_add_script_test(crash_distant_cluster LABEL crash prove TIMEOUT 1500
    COMMAND ${crash} --broker cluster --topology regroup --instances 3 --delay 20 --session 6 --kills 10 --cuts 4)
leat_add_script_test(faults_local LABEL crash prove TIMEOUT 600 COMMAND ${faults} all)
leat_add_script_test(faults_kafka LABEL crash prove TIMEOUT 900 COMMAND ${faults} --broker kafka all)
leat_add_script_test(deliveries LABEL crash prove TIMEOUT 300
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/deliveries.py")
set(outlet_faults "${CMAKE_CURRENT_SOURCE_DIR}/outlet_faults.py")
leat_add_script_test(outlets_local LABEL crash prove TIMEOUT 1200
    COMMAND ${outlets} --kills 48 --zombies 12 --outages 12 --restores 4 --parallel 2)
leat_add_script_test(outlets_kafka LABEL crash prove TIMEOUT 1200
    COMMAND ${outlets} --broker kafka --kills 28 --zombies 8 --cuts 2 --broker-kills 1 --outages 8 --restores 4)
foreach(broker local kafka)
    leat_add_script_test(outlets_parquet_${broker} LABEL crash prove TIMEOUT 900
        COMMAND "${PROJECT_SOURCE_DIR}/build/tools/peers/bin/python3" ${outlets} --database parquet --broker ${broker} --kills 20 --zombies 2)
endforeach()
leat_add_script_test(outlets_control LABEL crash prove TIMEOUT 600
    COMMAND ${outlets} --control --kills 8 --zombies 24 --restores 4)
leat_add_script_test(outlet_faults_local LABEL crash prove TIMEOUT 600 COMMAND ${outlet_faults} all)
leat_add_script_test(outlet_faults_kafka LABEL crash prove TIMEOUT 900 COMMAND ${outlet_faults} --broker kafka all)
set(nexmark "${PROJECT_SOURCE_DIR}/bench/nexmark.py")
leat_add_script_test(nexmark_killed_local LABEL crash prove TIMEOUT 1800
    COMMAND ${nexmark} --kills 10 --events 200000)
