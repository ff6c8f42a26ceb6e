# SPDX-License-Identifier: MPL-2.0
"""Locks, as docs/clients/coordination.md describes them and `raftbus lock` takes them.

Owns: taking, renewing and giving back. Must not know: more of the client than its users do.
"""

import asyncio
import os
import secrets
import socket
from contextlib import aclosing, suppress
from time import monotonic
from typing import TYPE_CHECKING

from ._txn import When
from ._values import Error, failure

if TYPE_CHECKING:
    from ._client import Client

RETRY_AFTER = 0.1  # seconds


class Lock:
    """Held and renewed within `async with`, which raises LOCK_LOST at its end if it was lost.

    `token` is the fencing token: a later holder has a greater one. `guard` is the condition for a
    transaction that the lock is still held. The event `lost` is set when it may be another's.
    """

    def __init__(self, client: "Client", name: str, ttl: float, wait: float | None) -> None:
        self._client, self._key, self._ttl, self._wait = client, f"lock/{name}", ttl, wait
        self._holder = f"host={socket.gethostname()} pid={os.getpid()} id={secrets.token_hex(8)}"
        self._certain_until = 0.0
        self.token = 0
        self.guard = When.value(self._key, self._holder)
        self.lost = asyncio.Event()

    @property
    def held(self) -> bool:
        """Whether the last renewal still lasts."""
        return monotonic() < self._certain_until

    async def __aenter__(self) -> "Lock":
        if self.token:
            raise RuntimeError("a Lock is taken once: call lock() again")
        deadline = None if self._wait is None else asyncio.get_running_loop().time() + self._wait
        while (revision := await self._take()) is not None:
            try:
                async with asyncio.timeout_at(deadline):
                    await self._until_free(revision)
            except TimeoutError:
                raise Error(failure("LOCK_HELD", f"{self._key} has another holder")) from None
        if not self.held:
            raise Error(failure("LOCK_LOST", f"taking {self._key} took longer than it lasts"))
        self._keeper = asyncio.create_task(self._keep())
        return self

    async def __aexit__(self, kind: object, *_: object) -> None:
        held, self._certain_until = self.held, 0.0
        self._keeper.cancel()
        try:
            await self._client.delete(self._key, if_value=self._holder)
        except Error as error:  # a key that is left behind expires
            held = held and error.code != "CONDITION_FAILED"
        if not held and kind is None:
            raise Error(failure("LOCK_LOST", f"{self._key} was lost while in use", "unknown"))

    async def _write(self, if_revision: int | None = None, if_value: str | None = None) -> int:
        sent = monotonic()
        revision = await self._client.set(self._key, self._holder, ttl=self._ttl,
                                          if_revision=if_revision, if_value=if_value)
        self._certain_until = sent + self._ttl
        return revision

    async def _take(self) -> int | None:
        """None if it has worked, or else the revision of the other holder's key."""
        try:
            self.token = await self._write(if_revision=0)
            return None
        except Error as error:
            if error.code != "CONDITION_FAILED":
                raise
            return int(error.reply["revision"])

    async def _until_free(self, revision: int) -> None:
        try:
            async with aclosing(self._client.watch(self._key, after=revision)) as changes:
                async for change in changes:
                    if change.event != "set":
                        return
        except Error as error:
            if error.code not in ("COMPACTED", "BAD_REVISION"):
                raise
            await asyncio.sleep(RETRY_AFTER)

    async def _keep(self) -> None:
        with suppress(TimeoutError):
            while (left := self._certain_until - monotonic()) > 0:
                try:
                    async with asyncio.timeout(left):
                        await asyncio.sleep(max(left - self._ttl * 2 / 3, self._ttl / 30))
                        await self._write(if_value=self._holder)
                except Error as error:
                    if error.code in ("CONDITION_FAILED", "CLOSED"):
                        break
        self._certain_until = 0.0
        self.lost.set()
