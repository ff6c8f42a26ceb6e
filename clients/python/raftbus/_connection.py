# SPDX-License-Identifier: MPL-2.0
"""The part of a client that belongs to one event loop of one process.

Owns: the nodes, the session, and cleanup that outlives a cancelled call. Must not know: operations.
"""

import asyncio
import contextlib
import os
from collections.abc import Coroutine
from typing import Any, TypeVar

from ._calls import Calls
from ._nodes import Nodes

T = TypeVar("T")

CLEANUP_TIMEOUT = 1.0  # seconds that close() waits for locks and leases to be given back

# The sockets of these connections belong to a parent process. Closing them, or letting the garbage
# collector do it, would remove them from the epoll instance that the parent still uses.
_inherited: list["Connection"] = []


class Connection:
    """Must be created on the event loop that will use it."""

    def __init__(self, nodes: Nodes) -> None:
        self.nodes = nodes
        self.calls = Calls(nodes)
        self._loop, self._pid = asyncio.get_running_loop(), os.getpid()
        self._cleanups: set[asyncio.Task[Any]] = set()

    def is_current(self) -> bool:
        return self._loop is asyncio.get_running_loop() and self._pid == os.getpid()

    def is_in_use(self) -> bool:
        return self._pid == os.getpid() and self._loop.is_running()

    def clean_up(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Runs `work` in a task that continues when its caller is cancelled."""
        task = self._loop.create_task(work)
        self._cleanups.add(task)
        task.add_done_callback(self._cleanups.discard)
        return task

    async def close(self) -> None:
        try:
            if self._cleanups:
                await asyncio.wait(self._cleanups, timeout=CLEANUP_TIMEOUT)
        finally:
            self.nodes.close()

    def discard(self) -> None:
        """Closes the sockets without waiting. Any thread may call this."""
        if self._pid != os.getpid():
            _inherited.append(self)
            return
        with contextlib.suppress(RuntimeError):  # a closed loop cannot wake its unfinished tasks
            if self._loop.is_closed():
                self.nodes.close()
            else:
                self._loop.call_soon_threadsafe(self.nodes.close)
