# SPDX-License-Identifier: Apache-2.0
leat_add_test(intents LINK test_support leat_outlet)
target_sources(test_intents PRIVATE spy.c)
foreach(part start writer delivery)
    leat_add_test(outlet_${part} LINK test_support leat_outlet)
endforeach()
