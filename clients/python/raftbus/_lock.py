# SPDX-License-Identifier: MPL-2.0
"""Locks, as docs/clients/coordination.md describes them and `raftbus lock` takes them.

Owns: the order of a contender's steps. Must not know: their requests, or when a lock is renewed.
"""

import asyncio
import math
import os

from ._arguments import Duration, lock_key, to_seconds
from ._clock import boot_time
from ._contender import COURTESY_TIMEOUT, Contender
from ._lock_state import Mode
from ._operations import Operations
from ._renewal import UNDO_TIMEOUT, Claim
from ._timeline import Timeline
from ._txn import When
from ._values import Data, Error, failure

DEFAULT_TTL_MIN = 10.0  # seconds
# A renewal is due after a third of the TTL, so the rest covers two failovers.
FAILOVERS_PER_TTL = 3
ATTEMPTS_BEFORE_QUEUE = 2  # Among brief holders, a contender without a place could lose every race.


class Lock(Claim):
    """Held and renewed within `async with`, or between acquire() and release().

    `token` is the fencing token: a later holder has a greater one. The event `lost` is set when the
    lock may have another holder, which includes every restore or recovery of the cluster.
    """

    _GONE, _LOST = "CONDITION_FAILED", "LOCK_LOST"

    def __init__(self, client: Operations, name: Data, ttl: Duration | None,
                 wait: Duration | None, mode: Mode = Mode(), suffix: bytes = b"") -> None:
        """`suffix` follows the unique part of the holder's value."""
        super().__init__(client, DEFAULT_TTL_MIN if ttl is None else ttl)
        if not 0 < self._ttl < math.inf:
            raise ValueError(f"ttl must be a finite time above 0, not {ttl!r}: omit it for the default")
        self._has_default_ttl = ttl is None
        self._timeline: Timeline | None = None
        self._timeline_number = 0  # at which the lock was taken
        if isinstance(wait, bool):
            wait = None if wait else 0
        self._key, self._mode, self._suffix = lock_key(name), mode, suffix
        self._wait = None if wait is None else to_seconds("wait", wait)
        self._contender = self._new_contender()
        self.token = 0

    @property
    def held(self) -> bool:
        """Whether the last renewal still lasts."""
        return self._valid()

    @property
    def guard(self) -> When:
        """The condition for a transaction that the lock is still held."""
        return self._contender.guard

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

    def _new_contender(self) -> Contender:
        return Contender(self._client, self._key, self._mode, self._suffix)

    def _valid(self) -> bool:
        return self._timeline is not None and self._timeline.number == self._timeline_number and super()._valid()

    async def _take(self) -> None:
        if self._contender.pid != os.getpid():  # the children of a fork must not share a holder
            self._contender = self._new_contender()
        deadline = None if self._wait is None else asyncio.get_running_loop().time() + self._wait
        nodes = self._client._connect().nodes
        if self._has_default_ttl:
            if not nodes.pick():
                await self._client.status()  # a node that answers has reported its election timeout
            self._ttl = max(DEFAULT_TTL_MIN, FAILOVERS_PER_TTL * nodes.failover_wait)
        contender = self._contender
        try:
            admitted = await self._contend(contender, deadline)
        except BaseException as error:
            await self._withdraw(contender, COURTESY_TIMEOUT if isinstance(error, Error) else UNDO_TIMEOUT)
            raise
        if not admitted:
            await self._withdraw(contender, COURTESY_TIMEOUT)
            raise Error(failure("LOCK_HELD", f"{self._name()} {await contender.describe_obstacle()}"))
        self.token = contender.token
        self._timeline, self._timeline_number = nodes.timeline, nodes.timeline.number

    async def _contend(self, contender: Contender, deadline: float | None) -> bool:
        """Returns False if the deadline passes before the admission."""
        async def undo(_: object) -> None:
            await contender.leave()
            await contender.release()

        state, attempts = await contender.read(), 0
        while not contender.token:
            if other := state.disagreeing_mode(self._mode):
                raise Error(failure("BAD_REQUEST", f"{self._name()} is held with {other}, but this client asks for "
                                                   f"{self._mode.name}: give all its users the same limit"))
            late = deadline is not None and asyncio.get_running_loop().time() >= deadline
            keeps_losing = attempts >= ATTEMPTS_BEFORE_QUEUE and not late and contender.must_enqueue(state)
            if state.admits(self._mode) and not keeps_losing:
                attempts += 1
                state = await self._attempt(contender.enter(state, self._ttl), undo)
            elif late:
                return False
            elif contender.must_enqueue(state):
                state = await self._attempt(contender.enqueue(self._ttl), undo)
            else:
                try:
                    async with asyncio.timeout_at(deadline):
                        await contender.wait(state)
                except TimeoutError:
                    return False
                state = await contender.read()
        if boot_time() >= self._renewal_due():  # after a slow admission, little of the TTL is certain
            try:
                await self._attempt(contender.renew(self._ttl), undo)
            except Error:
                self._certain_until = 0.0
        return True

    async def _withdraw(self, contender: Contender, patience: float) -> None:
        self._contender = self._new_contender()  # a late undo must not delete a key of the next acquire()
        await asyncio.wait([self._client._connect().clean_up(contender.leave())], timeout=patience)

    async def _renew(self) -> None:
        await self._contender.renew(self._ttl)

    async def _give_back(self) -> None:
        await self._contender.release()
