# SPDX-License-Identifier: Apache-2.0
"""Benchmarks of the sinks that write over HTTP or to files."""
