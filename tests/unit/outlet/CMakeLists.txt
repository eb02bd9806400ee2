# SPDX-License-Identifier: Apache-2.0
leat_add_test(intents LINK test_support leat_outlet)
target_sources(test_intents PRIVATE spy.c)
target_include_directories(test_intents PRIVATE ..)
