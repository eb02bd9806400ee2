# SPDX-License-Identifier: Apache-2.0
"""What keyed plugins cost, and the plugins that show it."""
