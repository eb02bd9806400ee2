# SPDX-License-Identifier: Apache-2.0
leat_add_test(store_lmdb_model SOURCES store_steps.c store_model.c LINK test_support leat_state TIMEOUT 300)
leat_add_test(sorted_load SOURCES store_model.c LINK test_support leat_state)
leat_add_test(store_lmdb LINK test_support leat_state)
leat_add_test(store_lmdb_runs LINK test_support leat_state)
leat_add_test(store_lmdb_damage LINK test_support leat_state)
leat_add_test(store_lmdb_process LINK test_support leat_state)
leat_add_test(directory LINK test_support leat_state)
