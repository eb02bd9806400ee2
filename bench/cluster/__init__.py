# SPDX-License-Identifier: Apache-2.0
"""Benchmarks of several nodes of Kafka, a distant one, instances that come and go, and the client's shortcuts."""
