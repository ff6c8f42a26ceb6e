# SPDX-License-Identifier: MPL-2.0
"""Reports outages through `logging`, because calls and watches wait through them silently.

Owns: when an outage is reported. Must not know: what an outage is.
"""

import asyncio
from collections.abc import Callable
from time import monotonic

from ._log import warn

CHECK_INTERVAL = 1.0  # seconds
FAILED_CHECKS = 3  # in a row; an ordinary election is shorter


class OutageLog:
    """Logs one warning when an outage has lasted for some time, and one when that outage ends.

    `problem` returns the cause of the current outage, or None. It is called on the event loop until
    close().
    """

    def __init__(self, problem: Callable[[], str | None]) -> None:
        self._problem = problem
        self._failed_checks = 0
        self._last_success = monotonic()
        self._check_later()

    def close(self) -> None:
        self._timer.cancel()

    def _check_later(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(CHECK_INTERVAL, self._check)

    def _check(self) -> None:
        self._check_later()
        if problem := self._problem():
            self._failed_checks += 1
            if self._failed_checks == FAILED_CHECKS:
                warn(f"The raftbus cluster is unavailable, and the client keeps trying: {problem}")
            return
        if self._failed_checks >= FAILED_CHECKS:
            warn(f"The raftbus cluster is available again after about {monotonic() - self._last_success:.0f} s")
        self._failed_checks, self._last_success = 0, monotonic()
