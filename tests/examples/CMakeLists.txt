# SPDX-License-Identifier: Apache-2.0
if(NOT TARGET topology)
    return()
endif()
foreach(example word_count earthquakes jumps rentals payments orders sensors payments_hourly clickstream inventory ledger)
    leat_add_script_test(example_${example} LABEL engine
        COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/examples.py" ${example})
    leat_add_script_test(example_${example}_installed LABEL engine
        COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/examples.py" ${example} --install)
    leat_prove_only(example_${example}) # The installed one runs the same commands.
endforeach()
leat_add_script_test(example_live_totals LABEL engine prove COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/examples.py" live_totals)
leat_add_script_test(example_archive LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/archive.py")
leat_add_script_test(example_outbox LABEL database COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/outbox.py" ${LEAT_DATABASES_PORT})
leat_needs_fixture(example_outbox databases)
leat_add_script_test(example_shop LABEL database COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/shop.py" ${LEAT_DATABASES_PORT})
leat_needs_fixture(example_shop databases)
leat_add_script_test(example_jumps_kills LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/jumps.py")
if(TARGET python AND NOT LEAT_SANITIZE) # It needs PyPI, and NumPy keeps memory that the leak check would report.
    leat_add_script_test(example_scores LABEL engine prove COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/scores.py")
endif()
if(NOT LEAT_SANITIZE AND NOT LEAT_COVERAGE) # a project of one's own cannot link an instrumented test driver
    set(operators carts fraud fraud_rules long_rides order_book travel cpp_operator file_outlet rust_operator)
    foreach(example ${operators})
        leat_add_script_test(example_${example}_installed LABEL engine
            COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/examples.py" ${example} --install)
    endforeach()
    leat_prove_only(example_long_rides_installed example_rust_operator_installed example_travel_installed)
    leat_add_script_test(example_distance_installed LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/examples.py" distance --install)
    leat_add_script_test(example_visitors LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/examples.py" visitors --install)
    leat_add_script_test(document_aggregates LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/examples.py" aggregates --install)
    leat_add_script_test(example_messagepack LABEL engine prove COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/examples.py" messagepack --install)
    leat_add_script_test(document_formats-in-c LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/examples.py" formats-in-c --install)
    leat_add_script_test(new_project LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/new_project.py")
    set(documents upgrading-operators writing-operators writing-sinks)
    if(TARGET python)
        list(APPEND documents first-operator)
    endif()
    foreach(document ${documents})
        leat_add_script_test(document_${document} LABEL engine
            COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/examples.py" ${document} --install)
    endforeach()
endif()
leat_add_script_test(document_deployment LABEL engine
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/examples.py" deployment --install)
foreach(document readme getting-started try filter-and-reshape windows joins tables state-per-key databases error-handling
        testing-topologies troubleshooting from-kafka-streams formats topics-by-name another-cluster load-exactly-once
        job-in-sql sql-jobs sql-tables sql-windows moving-state)
    leat_add_script_test(document_${document} LABEL engine
        COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/examples.py" ${document})
endforeach()
leat_add_script_test(document_clickhouse LABEL engine prove TIMEOUT 600 COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/clickhouse.py")
leat_add_script_test(document_comparison LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/test_shown.py")
leat_add_script_test(document_links LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/links.py")
leat_add_script_test(document_reference LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/reference.py")
leat_add_script_test(document_commands LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/commands.py")
leat_add_script_test(document_chart LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/chart.py")
leat_add_script_test(document_operators LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/operator_examples.py")
leat_add_script_test(document_sinks LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/sink_examples.py")
leat_add_script_test(document_sinks_served LABEL database prove
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/sink_examples.py" --servers)
leat_add_script_test(document_recipes LABEL engine COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/recipes.py")
leat_add_script_test(nexmark LABEL engine TIMEOUT 300 COMMAND "${PROJECT_SOURCE_DIR}/bench/nexmark.py")
leat_add_script_test(nexmark_long LABEL engine prove TIMEOUT 300 COMMAND "${PROJECT_SOURCE_DIR}/bench/nexmark.py" --long)
leat_add_script_test(nexmark_sql LABEL engine TIMEOUT 300
    COMMAND "${PROJECT_SOURCE_DIR}/bench/nexmark.py" --sql --only q1 --only q5 --only q9 --only q17)
leat_add_script_test(nexmark_sql_all LABEL engine prove TIMEOUT 300 COMMAND "${PROJECT_SOURCE_DIR}/bench/nexmark.py" --sql)
set_property(TEST nexmark nexmark_long nexmark_sql nexmark_sql_all document_operators APPEND
    PROPERTY ENVIRONMENT "ASAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/tests/asan.supp")
