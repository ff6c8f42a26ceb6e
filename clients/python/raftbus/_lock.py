# SPDX-License-Identifier: MPL-2.0
"""Locks, as docs/clients/coordination.md describes them and `raftbus lock` takes them.

Owns: waiting for a lock, and the requests on its key. Must not know: when it is renewed.
"""

import asyncio
import os
import secrets
import socket
from contextlib import aclosing, suppress

from ._arguments import Duration, lock_key, to_seconds
from ._operations import Operations
from ._renewal import Claim, boot_time
from ._timeline import Timeline
from ._txn import When
from ._values import Data, Error, failure
from ._watch import HISTORY_GONE

RETRY_AFTER = 0.1  # seconds
DEFAULT_TTL_MIN = 10.0  # seconds
# A renewal is due after a third of the TTL, so the rest covers two failovers.
FAILOVERS_PER_TTL = 3
HOLDER_TIMEOUT = 2.0  # seconds by which reading the holder's name may delay LOCK_HELD
HOLDER_BYTES_MAX = 200  # in a message


class Lock(Claim):
    """Held and renewed within `async with`, or between acquire() and release().

    `token` is the fencing token: a later holder has a greater one. The event `lost` is set when the
    lock may have another holder, which includes every restore or recovery of the cluster.
    """

    _GONE, _LOST = "CONDITION_FAILED", "LOCK_LOST"

    def __init__(self, client: Operations, name: Data, ttl: Duration | None,
                 wait: Duration | None) -> None:
        super().__init__(client, DEFAULT_TTL_MIN if ttl is None else ttl)
        self._has_default_ttl = ttl is None
        self._timeline: Timeline | None = None
        self._timeline_number = 0  # at which the lock was taken
        if isinstance(wait, bool):
            wait = None if wait else 0
        self._key = lock_key(name)
        self._wait = None if wait is None else to_seconds("wait", wait)
        self._choose_holder()
        self.token = 0

    @property
    def held(self) -> bool:
        """Whether the last renewal still lasts."""
        return self._valid()

    @property
    def guard(self) -> When:
        """The condition for a transaction that the lock is still held."""
        return When.value(self._key, self._holder)

    async def acquire(self) -> "Lock":
        """Takes the lock, and renews it until release(). Raises LOCK_HELD after `wait`."""
        await self._begin()
        return self

    async def release(self) -> None:
        """Gives the lock back. Raises LOCK_LOST if it was lost before."""
        await self._end(report_loss=True)

    async def __aenter__(self) -> "Lock":
        return await self.acquire()

    async def __aexit__(self, kind: object, *_: object) -> None:
        await self._end(report_loss=kind is None)

    def _name(self) -> str:
        return self._key.decode(errors="backslashreplace")

    def _choose_holder(self) -> None:
        self._holder_pid = os.getpid()
        self._holder = f"host={socket.gethostname()} pid={os.getpid()} id={secrets.token_hex(8)}".encode()

    def _valid(self) -> bool:
        return self._timeline is not None and self._timeline.number == self._timeline_number and super()._valid()

    async def _take(self) -> None:
        if self._holder_pid != os.getpid():  # the children of a fork must not share a holder
            self._choose_holder()
        deadline = None if self._wait is None else asyncio.get_running_loop().time() + self._wait
        nodes = self._client._connect().nodes
        if self._has_default_ttl:
            if not nodes.pick():
                await self._client.status()  # a node that answers has reported its election timeout
            self._ttl = max(DEFAULT_TTL_MIN, FAILOVERS_PER_TTL * nodes.failover_wait)
        while (revision := await self._try()) is not None:
            try:
                async with asyncio.timeout_at(deadline):
                    await self._until_free(revision)
            except TimeoutError:
                raise Error(failure("LOCK_HELD", await self._describe_holder())) from None
        self._timeline, self._timeline_number = nodes.timeline, nodes.timeline.number

    async def _describe_holder(self) -> str:
        with suppress(Error):
            if item := await self._client.get(self._key, timeout=HOLDER_TIMEOUT):
                return f"{self._name()} is held by {item.value[:HOLDER_BYTES_MAX].decode(errors='backslashreplace')}"
        return f"{self._name()} had another holder"

    async def _try(self) -> int | None:
        """None if the lock was taken, or else the revision of the other holder's key."""
        client, key, holder = self._client, self._key, self._holder

        async def undo(_: object) -> None:
            await client.delete(key, if_value=holder)

        try:
            self.token = await self._attempt(client.set(key, holder, ttl=self._ttl, if_absent=True), undo)
            if boot_time() >= self._renewal_due():  # after a long wait in a queue, little of the TTL is certain
                try:
                    await self._attempt(client._renew_key(key, holder, self._ttl), undo)
                except Error:
                    self._certain_until = 0.0
            return None
        except BaseException as error:
            if isinstance(error, Error) and error.code == "CONDITION_FAILED":
                return int(error.reply["revision"])
            self._choose_holder()  # a late undo must not delete the key of the next acquire()
            raise

    async def _until_free(self, revision: int) -> None:
        try:
            async with aclosing(self._client.watch(self._key, after=revision)) as changes:
                async for change in changes:
                    if change.event != "set":
                        return
        except Error as error:
            if error.code not in HISTORY_GONE:
                raise
            await asyncio.sleep(RETRY_AFTER)

    async def _renew(self) -> None:
        await self._client._renew_key(self._key, self._holder, self._ttl)

    async def _give_back(self) -> None:
        await self._client.delete(self._key, if_value=self._holder)
