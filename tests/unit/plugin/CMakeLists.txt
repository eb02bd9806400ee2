# SPDX-License-Identifier: Apache-2.0
leat_add_test(plugin LINK leat_plugin)
add_dependencies(test_plugin split filter extract aggregate sqlite)
leat_add_test(parameters LINK leat_plugin)
