# SPDX-License-Identifier: MPL-2.0
"""The clock with which the client judges how old its knowledge is."""

import sys
import time


def boot_time() -> float:
    """Seconds of a clock that continues while the machine is suspended, as the cluster's does."""
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    if sys.platform == "darwin":
        return time.clock_gettime(time.CLOCK_MONOTONIC)
    return time.monotonic()
