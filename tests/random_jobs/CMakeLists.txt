# SPDX-License-Identifier: Apache-2.0
# An instrumented build would get through a tenth of the jobs in the same time.
if(LEAT_SANITIZE)
    return()
endif()
set(tester "${CMAKE_CURRENT_SOURCE_DIR}/random_jobs.py")
leat_add_script_test(random_jobs LABEL random_jobs TIMEOUT 900 COMMAND "${tester}" --seeds 1..80 --parallel 6)
leat_add_script_test(random_jobs_planted LABEL random_jobs COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/planted.py")
leat_add_script_test(random_jobs_more LABEL random_jobs prove TIMEOUT 3600
    COMMAND "${tester}" --seeds 81..2080 --parallel 8 --shrink)
