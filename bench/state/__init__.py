# SPDX-License-Identifier: Apache-2.0
"""Benchmarks of large state, and of reading state over HTTP."""
