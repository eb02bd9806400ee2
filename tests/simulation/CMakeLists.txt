# SPDX-License-Identifier: Apache-2.0
# The deterministic simulator: sim (time, fibers), sim_broker (Kafka as it is), sim_store, world (instances).
add_library(leat_simulation STATIC sim.c sim_stack.c sim_log.c sim_log_change.c sim_transaction.c sim_group.c
    sim_member.c sim_consumer.c sim_producer.c sim_producer_end.c sim_broker.c sim_rows.c sim_disk.c sim_store.c
    sim_outlet.c world.c ../../operators/join_streams/blocks.c ../../operators/join_streams/index.c)
# The join's files are those of a plugin, so base/ must name the operators' folder, not the framework's.
set_source_files_properties(../../operators/join_streams/blocks.c ../../operators/join_streams/index.c
    PROPERTIES INCLUDE_DIRECTORIES "${PROJECT_SOURCE_DIR}/operators")
# Jumps between stacks look like an overflow to the checks of FORTIFY.
set_source_files_properties(sim_stack.c PROPERTIES COMPILE_OPTIONS -U_FORTIFY_SOURCE)
target_include_directories(leat_simulation PUBLIC "${CMAKE_CURRENT_SOURCE_DIR}"
    "${PROJECT_SOURCE_DIR}/framework" "${PROJECT_SOURCE_DIR}/include" "${PROJECT_SOURCE_DIR}/operators")
target_link_libraries(leat_simulation PRIVATE leat_flags PUBLIC leat_broker leat_base)

leat_add_test(sim_broker LABEL simulation LINK leat_simulation)
if(TARGET leat_state)
    leat_add_test(sim_store LABEL simulation LINK leat_simulation leat_state)
endif()
if(TARGET leat_testing)
    leat_add_test(sim_outlet LABEL simulation LINK leat_simulation leat_testing)
endif()
leat_add_test(sim_loop LABEL simulation SOURCES loop.c LINK leat_simulation)

# The engine in it. The stores are sim_store's, the broker is sim_broker's, so neither is linked.
if(TARGET leat_engine AND TARGET leat_topology AND TARGET leat_plugin AND TARGET leat_state)
    add_executable(simulate simulate.c history_writer.c rollout.c scenario.c scenario_setup.c scenario_life.c epilogue.c epilogue_reset.c sim_lmdb.c sim_registry.c sim_remote.c marks.c oracle.c judge.c judge_state.c
        judge_lookup.c judge_order.c judge_wall.c judge_windows.c chain.c chain_blocks.c chain_front.c chain_lookup.c chain_order.c
        chain_prepare.c chain_wall.c chain_windows.c scenario_windows.c scenario_intents.c scenario_outlets.c scenario_restores.c scenario_standby.c judge_outlets.c
        job.c job_case.c job_world.c drawn_job.c drawn_plan.c drawn_judge.c changed_log.c live_export.c loaded_job.c moved_job.c workers.c
        placed_job.c sim_placement.c handed_job.c sim_handover.c)
    foreach(source drawn_plugin.c lookup_plugin.c "${PROJECT_SOURCE_DIR}/examples/recipes/report.c")
        get_filename_component(name "${source}" NAME_WE)
        set(plugin simulated_${name})
        add_library(${plugin} MODULE "${source}")
        target_link_libraries(${plugin} PRIVATE leat::json leat_flags)
        set_target_properties(${plugin} PROPERTIES OUTPUT_NAME ${name} PREFIX "" SUFFIX ".so" C_VISIBILITY_PRESET hidden
            LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests/simulation_operators")
    endforeach()
    # Job cases and drawn jobs load their operators from files.
    target_compile_definitions(simulate PRIVATE JOB_CASES_DIRECTORY="${CMAKE_CURRENT_SOURCE_DIR}/jobs"
        JOB_OPERATORS_DIRECTORY="$<TARGET_FILE_DIR:aggregate>" JOB_PLUGINS_DIRECTORY="$<TARGET_FILE_DIR:simulated_drawn_plugin>")
    add_dependencies(simulate aggregate join_table join_tables sql sql_keyed part_clause part_combine part_rows
        simulated_drawn_plugin simulated_lookup_plugin simulated_report)
    target_link_libraries(simulate PRIVATE leat_flags leat_simulation)
    if(TARGET leat_broker)
        target_link_libraries(simulate PRIVATE leat_admin leat_outlet leat_engine)
    else()
        target_link_libraries(simulate PRIVATE $<TARGET_FILE:leat_engine> leat_outlet leat_task leat_topology leat_plugin
            leat_state leat_base)
        add_dependencies(simulate leat_engine)
    endif()
    set_target_properties(simulate PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
    leat_add_test(sim_standby LABEL simulation LINK leat_simulation leat_engine)
    if(NOT LEAT_SANITIZE STREQUAL "thread")
        add_test(NAME simulate COMMAND simulate --seeds 1..6)
        add_test(NAME simulate_more COMMAND simulate --seeds 7..400)
        add_test(NAME simulate_twice COMMAND simulate --twice 1..20)
        add_test(NAME simulate_rollout COMMAND simulate --seeds 24..24)
        add_test(NAME simulate_sticky COMMAND simulate --seeds 22..25 --assignment random)
        add_test(NAME simulate_bypass COMMAND simulate --seeds 2..8 --bypass on)
        # An import deletes a topic while an assignment with it is on the way.
        add_test(NAME simulate_import COMMAND simulate --seeds 207..207)
        # A store fails while a timer that needs a transaction of its own is put back.
        add_test(NAME simulate_timer COMMAND simulate --seeds 263684980..263684980 --assignment random --bypass off)
        set_tests_properties(simulate simulate_rollout simulate_import simulate_sticky simulate_bypass simulate_more simulate_twice simulate_timer
            PROPERTIES LABELS simulation TIMEOUT 900 ENVIRONMENT "ASAN_OPTIONS=abort_on_error=1:detect_leaks=1")
        leat_prove_only(simulate_more)
        set_property(TEST simulate_twice APPEND PROPERTY LABELS history)
    endif()
    if(NOT LEAT_SANITIZE AND NOT LEAT_COVERAGE)
        leat_add_script_test(mutants LABEL mutants TIMEOUT 1800
            COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/mutants")
        set_tests_properties(mutants PROPERTIES LABELS "mutants;slow" PROCESSORS 2)
    endif()
endif()
