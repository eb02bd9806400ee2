# SPDX-License-Identifier: Apache-2.0
"""Nexmark beside Flink: the two systems in turns, and the chart of the results."""
