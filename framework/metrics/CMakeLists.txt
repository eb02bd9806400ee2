# SPDX-License-Identifier: Apache-2.0
leat_room(metrics SOURCES meters.c metrics.c no_output.c node_report.c LINK leat_topology leat_base)
