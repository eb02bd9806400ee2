# SPDX-License-Identifier: Apache-2.0
# Tests of the record library.
leat_add_test(partitioner LINK leat_base RdKafka::RdKafka)
