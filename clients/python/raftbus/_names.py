# SPDX-License-Identifier: MPL-2.0
"""Resolves the host names of endpoints.

libzmq would try only one address of a name, and would block all connections during the lookup.
Owns: the threads that resolve, and the last answer. Must not know: connections.
"""

import asyncio
import re
import socket
from collections.abc import Callable
from contextlib import suppress

from ._threads import native_getaddrinfo, start_native_thread

LOOKUP_PATIENCE = 1.0  # seconds until the previous answer is used

_NAMED = re.compile(r"tcp://(?![\d.]+:)([\w.-]+):(\d+)")


def has_name(endpoint: str) -> bool:
    return _NAMED.fullmatch(endpoint) is not None


class HostName:
    """The addresses of one endpoint. It keeps its last answer while lookups fail, and runs one lookup at a time."""

    def __init__(self, endpoint: str) -> None:
        self._endpoint = endpoint
        self._known: list[str] = []
        self._lookup: asyncio.Future[None] | None = None

    async def addresses(self) -> list[str]:
        """Looks the name up. The list is empty only if no lookup has ever succeeded."""
        if not self._lookup:
            loop = asyncio.get_running_loop()
            self._lookup = loop.create_future()
            _look_up(self._endpoint, loop, self._on_answer)
        await asyncio.wait([self._lookup], timeout=LOOKUP_PATIENCE if self._known else None)
        return list(self._known)

    def _on_answer(self, found: list[str]) -> None:
        assert self._lookup
        self._lookup.set_result(None)
        self._known, self._lookup = found or self._known, None


def _look_up(endpoint: str, loop: asyncio.AbstractEventLoop, done: Callable[[list[str]], None]) -> None:
    """Calls `done` on the loop with the numeric endpoints, IPv4 first. The list is empty if the lookup fails."""
    host, _, port = endpoint.removeprefix("tcp://").partition(":")
    getaddrinfo = native_getaddrinfo()

    def work() -> None:
        ipv4, ipv6 = [], []
        with suppress(OSError):
            for family, *_, address in getaddrinfo(host.encode(), None, type=socket.SOCK_STREAM):
                if family == socket.AF_INET:
                    ipv4.append(f"tcp://{address[0]}:{port}")
                elif family == socket.AF_INET6:
                    scope = f"%{address[3]}" if address[3] else ""
                    ipv6.append(f"tcp://[{address[0]}{scope}]:{port}")
        with suppress(RuntimeError):  # The loop is closed.
            loop.call_soon_threadsafe(done, list(dict.fromkeys(ipv4 + ipv6)))

    # The loop's own executor would delay the program's exit until a silent name server times out.
    try:
        start_native_thread(work)
    except RuntimeError:  # The system cannot start another thread.
        loop.call_soon(done, [])
