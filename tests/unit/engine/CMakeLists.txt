# SPDX-License-Identifier: Apache-2.0
leat_add_test(open_stores SOURCES ../test_folder.c LINK leat_engine)
