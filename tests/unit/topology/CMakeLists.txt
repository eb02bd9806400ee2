# SPDX-License-Identifier: Apache-2.0
leat_add_test(by_hash LINK leat_topology)
