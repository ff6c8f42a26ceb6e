# SPDX-License-Identifier: MPL-2.0
"""Tries the key of a replaced key file, while the client continues with its working key.

Owns: the links for that trial. Must not know: the links that carry requests.
"""

import asyncio
from collections.abc import Callable

from ._key_file import KeyFile
from ._link import Link
from ._settings import Key
from ._values import Fields

CHECK_INTERVAL = 1.0  # seconds


class KeyRotation:
    """Has a link to each of `endpoints` while the file has a candidate, until close().

    It calls `on_change` once a node whose status `is_trusted` has accepted the candidate.
    """

    def __init__(self, file: KeyFile, name: bytes, endpoints: Callable[[], list[str]],
                 is_trusted: Callable[[Fields], bool], on_change: Callable[[Key], None]) -> None:
        self._file, self._name = file, name
        self._endpoints, self._is_trusted, self._on_change = endpoints, is_trusted, on_change
        self._probes: list[Link] = []
        self._trial: tuple[Key | None, set[str]] = None, set()  # the key and the endpoints of the probes
        self._timer = asyncio.get_running_loop().call_soon(self._check_periodically)

    def check(self) -> bool:
        """Looks at the file now, and returns whether a new key is being tried."""
        self._file.refresh()
        key = self._file.candidate
        endpoints = {one for one in self._endpoints() if key and one.startswith("tcp://")}
        if (key, endpoints) != self._trial:
            self._end_trial()
            self._trial = key, endpoints
            self._probes = [Link(one, key, self._name, self._on_news, lambda _: False) for one in sorted(endpoints)]
        return bool(self._probes)

    def close(self) -> None:
        self._timer.cancel()
        self._end_trial()

    def _check_periodically(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(CHECK_INTERVAL, self._check_periodically)
        self.check()

    def _end_trial(self) -> None:
        for probe in self._probes:
            probe.close()
        self._probes, self._trial = [], (None, set())

    def _on_news(self, probe: Link) -> None:
        if probe.status and self._is_trusted(probe.status):
            user = probe.status.get("user", "")
            self._end_trial()
            if self._file.adopt(user):
                self._on_change(self._file.key)
        elif self._probes and all(one.tried for one in self._probes):
            self._file.report("no node has accepted the new key yet: " + ", ".join(map(_obstacle, self._probes)))


def _obstacle(probe: Link) -> str:
    why = probe.refusal.get("message", "the node belongs to another cluster") if probe.up else probe.trouble
    return f"{probe.endpoint} ({why})"
