# SPDX-License-Identifier: Apache-2.0
leat_add_test(driver_batches LINK leat_testing)
