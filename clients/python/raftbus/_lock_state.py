# SPDX-License-Identifier: MPL-2.0
"""The modes of a lock, and the rule that decides who may hold it (docs/clients/coordination.md).

Owns: the form of a mode and of the marker. Must not know: requests.
"""

import math
import re
from dataclasses import dataclass

EXCLUSIVE, SHARED, FAIR_MUTEX = "exclusive", "shared", "limit=1"
LIMIT_MAX = 1_000_000
MARKER = re.compile(rb"queue (shared|limit=[1-9][0-9]*) ttl_ms=([1-9][0-9]*)")


@dataclass(frozen=True)
class Mode:
    """How a contender wants to hold a lock. At most `limit` holders of one mode hold it together."""
    name: str = EXCLUSIVE
    limit: float = 1

    @staticmethod
    def chosen(limit: int | None, shared: bool) -> "Mode":
        if not isinstance(shared, bool):
            raise TypeError(f"shared must be True or False, not {shared!r}")
        if limit is None:
            return Mode(SHARED, math.inf) if shared else Mode()
        if shared:
            raise TypeError("shared excludes limit: pass shared=True for a reader, or limit for a semaphore")
        if isinstance(limit, bool) or not isinstance(limit, int):
            raise TypeError(f"limit must be an integer, not {limit!r}")
        if not 1 <= limit <= LIMIT_MAX:
            raise ValueError(f"limit must be from 1 to {LIMIT_MAX}, not {limit}")
        return Mode(f"limit={limit:d}", limit)


@dataclass(frozen=True)
class Marker:
    """The value with which the holders of a queue occupy the lock's key."""
    mode: str
    ttl_ms: int

    @staticmethod
    def parse(value: bytes | None) -> "Marker | None":
        match = MARKER.fullmatch(value or b"")
        return Marker(match[1].decode(), int(match[2])) if match else None

    def __bytes__(self) -> bytes:
        return f"queue {self.mode} ttl_ms={self.ttl_ms}".encode()


@dataclass(frozen=True)
class LockState:
    """What one contender has read at `revision`. The default, with the revision 0, assumes a lock without keys."""
    revision: int = 0
    value: bytes | None = None  # of the lock's key
    holders: int = 0  # without the holder of a plain lock
    predecessor: bytes | None = None  # the key of the last waiter before the contender

    @property
    def marker(self) -> Marker | None:
        return Marker.parse(self.value)

    def has_queue(self) -> bool:
        return bool(self.predecessor or self.holders or self.marker)

    def disagreeing_mode(self, mode: Mode) -> str | None:
        """The mode of the holders, if it must not be used together with `mode`."""
        if not self.holders or not self.marker or mode.name in (EXCLUSIVE, self.marker.mode):
            return None
        return None if {mode.name, self.marker.mode} == {SHARED, FAIR_MUTEX} else self.marker.mode

    def surplus_holders(self, mode: Mode) -> int:
        """The number of holders that must leave before a contender with `mode` may enter."""
        if self.marker and self.marker.mode == mode.name:
            return int(max(self.holders - mode.limit + 1, 0))
        return self.holders

    def admits(self, mode: Mode) -> bool:
        has_plain_holder = self.value is not None and not self.marker
        return not (self.predecessor or has_plain_holder or self.surplus_holders(mode))
