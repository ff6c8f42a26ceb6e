# SPDX-License-Identifier: MPL-2.0
"""The limit on requests in flight.

Owns: their numbers, and whose turn it is. Must not know: what they are.
"""

import asyncio
from collections import deque
from dataclasses import dataclass
from time import monotonic

from ._link import wake

SPAN = 1024  # a session remembers the outcomes of this many numbers
BYTES_MAX = 8 << 20
FIRST_PAGE_BYTES = BYTES_MAX // 16  # the assumed size of a page before one has arrived
STANDING_WAIT, SHEDDING_LASTS = 0.5, 2.0  # seconds


@dataclass(slots=True)
class Place:
    """One request in a window."""
    size: int
    began: float
    deadline: float
    number: int = 0  # It is 0 unless the request was admitted.
    turn: asyncio.Future[None] | None = None  # It is set while the request waits.


class Window:
    """Numbers requests in order, as long as their numbers stay near the oldest unfinished one.

    A request that has waited too long is refused, and gets no number. Once requests miss their
    deadlines, a long queue adds only latency, so requests with a similar timeout wait only briefly.
    """

    def __init__(self, reply_bytes: int = 0) -> None:
        self.reply_bytes = reply_bytes  # the expected size of a reply, which counts with its request
        self._waiting: deque[Place] = deque()
        self._unfinished: set[int] = set()
        self._oldest = 1
        self._newest = self._bytes = 0
        self._shed_timeout = self._shed_until = 0.0
        self.latency = 0.0  # the seconds that the last successful request took after its turn

    def enter(self, place: Place) -> None:
        """Sets the place's number, or else its turn. `leave` has to follow."""
        if self._has_room():
            self._admit(place)
        else:
            place.turn = asyncio.Future()
            self._waiting.append(place)

    def leave(self, place: Place) -> None:
        place.turn = None
        if place.number:
            self._bytes -= place.size
            self._unfinished.remove(place.number)
        while self._oldest <= self._newest and self._oldest not in self._unfinished:
            self._oldest += 1
        while self._waiting and (self._has_room() or not self._waiting[0].turn):
            first = self._waiting.popleft()
            if first.turn and not self._refuses(first):
                self._admit(first)
            wake(first.turn)

    def missed(self, place: Place) -> None:
        """Notes that the backlog was too long for this request."""
        self._shed_timeout = 1.25 * (place.deadline - place.began)
        self._shed_until = monotonic() + SHEDDING_LASTS

    def _refuses(self, place: Place) -> bool:
        now, timeout = monotonic(), place.deadline - place.began
        late = place.deadline - now < min(2 * self.latency, timeout / 4)
        shed = now < self._shed_until and timeout <= self._shed_timeout and now - place.began > STANDING_WAIT
        if late or shed:
            self.missed(place)
        return late or shed

    def _has_room(self) -> bool:
        return self._newest + 1 - self._oldest < SPAN and self._bytes < BYTES_MAX

    def _admit(self, place: Place) -> None:
        place.number = self._newest = self._newest + 1
        self._unfinished.add(place.number)
        place.size += self.reply_bytes
        self._bytes += place.size
