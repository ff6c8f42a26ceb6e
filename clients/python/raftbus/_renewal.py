# SPDX-License-Identifier: MPL-2.0
"""What locks and leases have in common: a claim with a time to live that is renewed.

Owns: the claim's life cycle and the renewal loop. Must not know: the requests involved.
"""

import asyncio
import enum
import os
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from typing import Any, ClassVar, TypeVar

from ._arguments import Duration, to_seconds
from ._clock import boot_time
from ._operations import Operations
from ._values import Error, failure

T = TypeVar("T")

CLOCK_CHECK_INTERVAL = 0.25  # seconds; the event loop's timers stop during a suspend
UNDO_TIMEOUT = 0.25  # seconds by which giving a claim back may delay a cancellation


class _State(enum.Enum):
    NEW = enum.auto()
    TAKING = enum.auto()
    TAKEN = enum.auto()  # the claim may have been lost since
    GIVEN_BACK = enum.auto()


class Claim(ABC):
    """The base of Lock and Lease. The event `lost` is set when the claim may have expired."""

    _GONE: ClassVar[str]  # the code with which a node refuses a claim that no longer exists
    _LOST: ClassVar[str]  # the code with which the client reports a lost claim

    def __init__(self, client: Operations, ttl: Duration) -> None:
        self._client, self._ttl = client, to_seconds("ttl", ttl)
        self._state = _State.NEW
        self._pid = 0  # of the process that renews the claim
        # The time to live counts from before a request was sent, so the client gives up first.
        self._certain_until = 0.0
        self._ended = asyncio.Event()  # the claim was lost or given back
        self.lost = asyncio.Event()

    def __bool__(self) -> bool:
        """Refuses `if client.lock(name):`, which takes no lock."""
        if self._state is _State.NEW:
            raise TypeError(f"this {type(self).__name__} has not been taken: use it in a `with` block")
        return True

    @abstractmethod
    def _name(self) -> str:
        """The claim's name in messages."""

    @abstractmethod
    async def _take(self) -> None:
        """Obtains the claim through _attempt()."""

    @abstractmethod
    async def _renew(self) -> None: ...

    @abstractmethod
    async def _give_back(self) -> None: ...

    def _inherited(self) -> bool:
        return self._pid not in (0, os.getpid())

    def _valid(self) -> bool:
        return boot_time() < self._certain_until and not self._inherited()

    def _renewal_due(self) -> float:
        return self._certain_until - self._ttl * 2 / 3

    async def _begin(self) -> None:
        if self._state is not _State.NEW:
            kind = type(self).__name__
            raise RuntimeError(f"a {kind} is used once: call {kind.lower()}() again")
        self._state = _State.TAKING
        try:
            await self._take()
        except BaseException:
            self._state = _State.NEW
            raise
        self._state, self._pid = _State.TAKEN, os.getpid()
        self._renewal = asyncio.create_task(self._keep_renewing())
        self._renewal.add_done_callback(self._on_renewal_ended)
        if not self._valid():
            await self._end(report_loss=False)
            raise Error(failure(self._LOST, f"taking {self._name()} took longer than its ttl"))

    async def _attempt(self, request: Coroutine[Any, Any, T],
                       undo: Callable[[T | None], Awaitable[object]]) -> T:
        """Sends the request that takes the claim. If the caller cannot learn of a success, `undo`
        is called with the request's result, or with None if the outcome is unknown."""
        sent, attempt = boot_time(), asyncio.create_task(request)
        try:
            await asyncio.wait([attempt])  # asyncio.shield would log a failure that follows a cancellation
            result = attempt.result()
        except (asyncio.CancelledError, Error) as error:
            if not isinstance(error, Error) or error.executed == "unknown":
                undoing = self._client._connect().clean_up(_undo(attempt, undo))
                await asyncio.wait([undoing], timeout=UNDO_TIMEOUT)
            raise
        self._certain_until = sent + self._ttl
        return result

    async def _end(self, report_loss: bool) -> None:
        if self._state is _State.GIVEN_BACK:
            return
        if self._state is not _State.TAKEN:
            raise RuntimeError(f"this {type(self).__name__} has not been taken")
        intact = self._valid()
        if self._inherited():  # the parent process still uses the claim
            self._state = _State.GIVEN_BACK
        elif not await asyncio.shield(self._abandon()):
            intact = False
        if report_loss and not intact:
            raise Error(failure(self._LOST, f"{self._name()} was lost while in use", "unknown"))

    def _abandon(self) -> asyncio.Task[bool]:
        """Starts to give the claim back. The result is False if the claim no longer existed. A request
        that has waited beyond the time to live proves no loss, because the renewals end here."""
        async def give_back() -> bool:
            try:
                await self._give_back()
            except Error as error:  # a claim that is left behind expires
                return error.code != self._GONE or boot_time() >= certain_until
            return True

        certain_until = self._certain_until
        self._state, self._certain_until = _State.GIVEN_BACK, 0.0
        self._renewal.cancel()
        return self._client._connect().clean_up(give_back())

    async def _keep_renewing(self) -> None:
        while self._valid():
            renewal = asyncio.create_task(self._renew_when_due())
            try:
                while self._valid() and not renewal.done():
                    await asyncio.wait([renewal], timeout=_until(self._certain_until))
            finally:
                renewal.cancel()

    async def _renew_when_due(self) -> None:
        """Renews after a third of the time to live, or after a short pause following a failure."""
        due = max(self._renewal_due(), boot_time() + self._ttl / 30)
        while boot_time() < due:
            await asyncio.sleep(_until(due))
        sent = boot_time()
        try:
            if self._valid():
                await self._renew()
            if self._valid():  # a claim that has lapsed never becomes valid again
                self._certain_until = sent + self._ttl
        except Error as error:
            if error.code in (self._GONE, "CLOSED"):
                self._certain_until = 0.0

    def _on_renewal_ended(self, _: object) -> None:
        self._certain_until = 0.0
        if self._state is _State.TAKEN:
            self.lost.set()
        self._ended.set()


def _until(moment: float) -> float:
    return min(moment - boot_time(), CLOCK_CHECK_INTERVAL)


async def _undo(attempt: asyncio.Task[T],
                undo: Callable[[T | None], Awaitable[object]]) -> None:
    await asyncio.wait([attempt])
    error = asyncio.CancelledError() if attempt.cancelled() else attempt.exception()
    if not (isinstance(error, Error) and error.executed == "no"):
        with suppress(Error):  # a claim that is left behind expires
            await undo(None if error else attempt.result())
