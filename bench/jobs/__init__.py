# SPDX-License-Identifier: Apache-2.0
"""Ordinary jobs on payments, with `topology run` and `topology try`."""
