# SPDX-License-Identifier: MPL-2.0
"""The requests of one contender for a lock (docs/clients/coordination.md).

Owns: the lock's keys, and the contender's place in the queue. Must not know: which step comes next,
or when a holder renews.
"""

import asyncio
import os
import secrets
import socket
from contextlib import aclosing, suppress
from typing import Any

from ._arguments import QUEUE_SEPARATOR, to_ms
from ._lock_state import EXCLUSIVE, SHARED, LockState, Marker, Mode
from ._operations import Operations
from ._txn import Op, Txn, When
from ._values import Error, Fields, failure
from ._watch import HISTORY_GONE

RETRY_AFTER = 0.1  # seconds
MARKER_TTLS = 2  # A holder renews its own key after the marker, and that key must still expire first.
COURTESY_TIMEOUT = 2.0  # seconds by which a request may delay the report of a failure
HOLDER_BYTES_MAX = 200  # in a message


class Contender:
    """One identity, from its first request to its release. It is never used for a second acquisition.

    It has a waiter's key exactly while `_place` is set, unless that key has expired unnoticed. The task
    `_keeping` renews that key. After the admission, `_marker` is set unless the mode is exclusive.
    """

    def __init__(self, client: Operations, key: bytes, mode: Mode, suffix: bytes) -> None:
        """`suffix` follows the unique part of the contender's value."""
        identity = secrets.token_hex(8).encode()
        self._client, self._key, self._mode = client, key, mode
        self._queue = key + QUEUE_SEPARATOR
        self._holders, self._waiters = self._queue + b"holder/", self._queue + b"waiter/"
        self.pid = os.getpid()
        unique = f"host={socket.gethostname()} pid={self.pid} id=".encode() + identity + suffix
        self._entry = f"{mode.name} ".encode() + unique  # the value of its keys in the queue
        self._is_plain = mode.name == EXCLUSIVE
        self._held_key, self._held_value = (key, unique) if self._is_plain else (self._holders + identity, self._entry)
        self._place: bytes | None = None
        self._keeping: asyncio.Task[None] | None = None
        self._marker: Marker | None = None
        self.token = 0  # the revision of the admission

    @property
    def guard(self) -> When:
        return When.value(self._held_key, self._held_value)

    def must_enqueue(self, state: LockState) -> bool:
        return not self._place and (not self._is_plain or state.has_queue())

    async def enter(self, seen: LockState, ttl: float) -> LockState:
        """Asks for the admission that `seen` allows. A success sets `token`."""
        assert not self.token and seen.admits(self._mode)
        if self._is_plain and not seen.revision:
            return await self._enter_plainly(ttl)
        admission, marker = self._admission(seen, ttl)
        limited = seen.holders and self._mode.name != SHARED
        if limited:  # No condition says "fewer than", but the count never exceeds the limit.
            admission = Txn(When.count(self._holders, int(self._mode.limit))).otherwise(Op.txn(admission))
        state, result = await self._read_before(Op.txn(admission))
        if limited:
            result = result.results and result.results[0]
        if result:
            self.token, self._marker = result.revision, marker
            self._forget_place()
        return state

    async def enqueue(self, ttl: float) -> LockState:
        assert not self._place
        state, written = await self._read_before(Op.set_sequential(self._waiters, self._entry, ttl=ttl))
        self._place = written.key
        self._keeping = asyncio.create_task(self._keep_place(written.key, ttl))
        return state

    async def wait(self, state: LockState) -> None:
        """Waits until the keys that `state` shows in the way are gone, or the contender's place is lost."""
        deletions = asyncio.create_task(self._until_deleted(state))
        try:
            await asyncio.wait(filter(None, [deletions, self._keeping]), return_when=asyncio.FIRST_COMPLETED)
        finally:
            deletions.cancel()
        if deletions.done():
            deletions.result()
        else:
            self._forget_place()

    async def read(self) -> LockState:
        """The lock's state. A contender that has no reason to expect a queue assumes a lock without keys."""
        if self._place or (self._is_plain and await self._finds_queue()):
            return (await self._read_before())[0]
        return LockState()

    async def leave(self) -> None:
        """Leaves the queue. A key that cannot be deleted expires."""
        if place := self._place:
            self._forget_place()
            with suppress(Error):
                await self._client.delete(place, if_value=self._entry)

    async def renew(self, ttl: float) -> int:
        """Raises CONDITION_FAILED if the lock is lost."""
        while marker := self._marker:
            try:
                await self._client._renew_key(self._key, bytes(marker), marker.ttl_ms / 1000)
                break
            except Error as error:
                if error.code != "CONDITION_FAILED":
                    raise
                item = await self._client.get(self._key)  # another holder may have raised the TTL
                if not (current := Marker.parse(item.value if item else None)):
                    raise
                self._marker = current
        return await self._client._renew_key(self._held_key, self._held_value, ttl)

    async def release(self) -> None:
        """Raises CONDITION_FAILED if the lock was not held."""
        if self._is_plain:
            await self._client.delete(self._key, if_value=self._held_value)
            return
        is_marker = When.compare(self._key, "value", ">", "queue "), When.compare(self._key, "value", "<", "queue!")
        if_last = Txn(When.count(self._holders, 1)).then(Op.delete(self._key))
        own = Op.delete(self._held_key)
        if not await self._client.txn(Txn(self.guard, *is_marker).then(own, Op.txn(if_last)).otherwise(own)):
            raise Error(failure("CONDITION_FAILED", "the holder's key or the marker is gone"))

    async def describe_obstacle(self) -> str:
        """The predicate of a sentence about the lock, which names a holder or the first waiter."""
        with suppress(Error):
            item = await self._client.get(self._key, timeout=COURTESY_TIMEOUT)
            if not item or Marker.parse(item.value):
                items = [item async for item in self._client.scan(self._queue, limit=1, timeout=COURTESY_TIMEOUT)]
                item = items[0] if items else None
            if item:
                verb = "is awaited by" if item.key.startswith(self._waiters) else "is held by"
                return f"{verb} {item.value[:HOLDER_BYTES_MAX].decode(errors='backslashreplace')}"
        return "had another holder"

    async def _finds_queue(self) -> bool:
        """A stale result only lets a plain lock overtake a new waiter, so a local read is enough."""
        keys = self._client.scan(self._queue, limit=1, keys_only=True, consistency="local")
        return bool([item async for item in keys])

    async def _enter_plainly(self, ttl: float) -> LockState:
        try:
            self.token = await self._client.set(self._key, self._held_value, ttl=ttl, if_absent=True)
            return LockState()
        except Error as error:
            if error.code != "CONDITION_FAILED":
                raise
        if not (item := await self._client.get(self._key)):
            return await self.read()
        if Marker.parse(item.value):
            return (await self._read_before())[0]
        return LockState(item.revision, value=b"")  # Any other holder counts as a plain lock.

    def _earlier_waiters(self) -> Fields:
        return {"start": self._waiters, "end": self._place or self._waiters + b"\xff"}

    def _admission(self, seen: LockState, ttl: float) -> tuple[Txn, Marker | None]:
        conditions = [When.present(self._key, False) if seen.value is None else When.value(self._key, seen.value),
                      When.compare_range(**self._earlier_waiters(), target="revision", relation="=", operand=0)]
        steps = [Op.set(self._held_key, self._held_value, ttl=ttl)]
        if not seen.holders:
            conditions.append(When.count(self._holders, 0))
        if self._place:
            conditions.append(When.value(self._place, self._entry))
            steps.append(Op.delete(self._place))
        marker = None
        if not self._is_plain:
            joined_ms = seen.marker.ttl_ms if seen.holders and seen.marker else 0
            marker = Marker(self._mode.name, max(MARKER_TTLS * (to_ms(ttl) or 0), joined_ms))
            steps.append(Op.set(self._key, bytes(marker), ttl=marker.ttl_ms / 1000))
        return Txn(*conditions).then(*steps), marker

    async def _read_before(self, *step: Op) -> tuple[LockState, Any]:
        """Reads the lock's state, and takes the step at the same revision. Also returns the step's result."""
        reads = [Op.get(self._key), Op.count(self._holders),
                 Op.scan(**self._earlier_waiters(), limit=1, reverse=True, keys_only=True)]
        if place := self._place:
            reads.append(Op.get(place))
        reply = await self._client.txn(Txn().then(*reads, *step))
        results: list[Any] = reply.results
        item, holders, earlier = results[:3]
        if place and not (results[3] and results[3].value == self._entry):
            self._forget_place()
            return await self.read(), results[-1]
        predecessor = earlier.items[0].key if earlier.items else None
        return LockState(reply.revision, item.value if item else None, holders.count, predecessor), results[-1]

    async def _until_deleted(self, state: LockState) -> None:
        keys: Fields = {"key": state.predecessor or self._key}
        missing = 1
        if not state.predecessor and (surplus := state.surplus_holders(self._mode)):
            keys, missing = {"prefix": self._holders}, surplus
        try:
            async with aclosing(self._client.watch(**keys, after=state.revision, only="delete")) as deletions:
                for _ in range(missing):
                    await anext(deletions)
        except Error as error:
            if error.code not in HISTORY_GONE:
                raise
            await asyncio.sleep(RETRY_AFTER)

    async def _keep_place(self, place: bytes, ttl: float) -> None:
        """Returns when the key is gone."""
        pause = ttl / 3
        while True:
            await asyncio.sleep(pause)
            try:
                await self._client._renew_key(place, self._entry, ttl)
                pause = ttl / 3
            except Error as error:
                if error.code in ("CONDITION_FAILED", "CLOSED"):
                    return
                pause = ttl / 30

    def _forget_place(self) -> None:
        if self._keeping:
            self._keeping.cancel()
        self._place = self._keeping = None
