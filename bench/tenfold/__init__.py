# SPDX-License-Identifier: Apache-2.0
"""Finds the costs that grow faster than their input."""
