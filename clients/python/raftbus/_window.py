# SPDX-License-Identifier: MPL-2.0
"""The limit on requests in flight.

Owns: their numbers, and whose turn it is. Must not know: what they are.
"""

import asyncio

from ._link import wake

SPAN = 1024  # a session remembers the outcomes of this many numbers
BYTES_MAX = 8 << 20


class Window:
    """Admits requests in order, as long as their numbers stay near the oldest unfinished one."""

    def __init__(self) -> None:
        self._unfinished: dict[int, tuple[int, asyncio.Future[None]]] = {}
        self._oldest = 1
        self._newest = self._bytes = 0
        self.admitted = 0  # the numbers up to this one may be sent

    def enter(self, size: int) -> tuple[int, asyncio.Future[None]]:
        """The request's number, and what is woken at its turn. `leave` has to follow."""
        turn: asyncio.Future[None] = asyncio.Future()
        self._newest += 1
        self._unfinished[self._newest] = size, turn
        self._admit()
        return self._newest, turn

    def leave(self, number: int) -> None:
        size, _ = self._unfinished.pop(number)
        if number <= self.admitted:
            self._bytes -= size
        while self._oldest <= self._newest and self._oldest not in self._unfinished:
            self._oldest += 1
        self._admit()

    def _admit(self) -> None:
        last = min(self._newest, self._oldest + SPAN - 1)
        while self.admitted < last and self._bytes < BYTES_MAX:
            self.admitted += 1
            size, turn = self._unfinished.get(self.admitted, (0, None))
            self._bytes += size
            wake(turn)
