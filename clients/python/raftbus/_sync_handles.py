# SPDX-License-Identifier: MPL-2.0
"""The streams, locks and leases of SyncClient.

Owns: their blocking form. Must not know: the protocol.
"""

import asyncio
import functools
import inspect
import os
from collections import deque
from collections.abc import AsyncGenerator, Callable, Generator, Iterable
from contextlib import suppress
from types import TracebackType
from typing import Any, Generic, ParamSpec, Self, TypeVar

from ._arguments import Duration, to_seconds
from ._lease import Lease
from ._lock import Lock
from ._loop_thread import Runner
from ._renewal import Claim
from ._txn import When
from ._values import Error, failure

P = ParamSpec("P")
T = TypeVar("T")
C = TypeVar("C", bound=Claim)


class Stream(Generator[T, None, None]):
    """The elements of a scan, a watch or a backup. Any thread may close() it, which ends the loop
    of a thread that waits for the next element. The end of a `with` block closes it.

    A call into the event loop's thread costs far more than an element, so each call fetches a batch:
    `batch_of` runs on the loop, and returns the elements for one of the `items`, without waiting."""

    def __init__(self, runner: Runner, items: AsyncGenerator[Any, None], pid: int = 0,
                 batch_of: Callable[[Any], Iterable[T]] = lambda item: [item]) -> None:
        self._runner, self._batch_of = runner, batch_of
        self._items: AsyncGenerator[Any, None] | None = items  # the loop closes it once it is dropped
        self._fetched: deque[T] = deque()  # the rest of the last batch
        self._pid = pid  # of the process in which the stream has begun, or 0
        self._readers: set[asyncio.Task[Any] | None] = set()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def send(self, _: None, /) -> T:
        if self._items is None:
            raise StopIteration
        self._pid = self._pid or os.getpid()
        if self._pid != os.getpid():
            raise Error(failure("CLOSED", "the stream belongs to the parent process"))
        try:
            while not self._fetched:
                self._fetched.extend(self._runner.thread().run(self._next_batch))
            return self._fetched.popleft()
        except BaseException as error:
            closed = self._items is None and isinstance(error, Error)
            self.close()  # an interrupted read may have consumed an element
            if closed or isinstance(error, StopAsyncIteration):
                raise StopIteration from None
            raise

    def throw(self, kind: type[BaseException] | BaseException, value: object = None,
              traceback: TracebackType | None = None, /) -> T:
        self.close()
        raise value if isinstance(value, BaseException) else kind

    def close(self) -> None:
        if self._pid in (0, os.getpid()):
            items, self._items = self._items, None
            self._runner.post(lambda: asyncio.create_task(self._end(items)))

    async def _next_batch(self) -> Iterable[T]:
        if (items := self._items) is None:
            raise StopAsyncIteration
        self._readers.add(reader := asyncio.current_task())
        try:
            return self._batch_of(await anext(items))
        finally:
            self._readers.discard(reader)

    async def _end(self, items: AsyncGenerator[Any, None] | None) -> None:
        if readers := list(filter(None, self._readers)):
            for reader in readers:
                reader.cancel()
            await asyncio.wait(readers)
        if items is not None:
            await items.aclose()


class LossEvent:
    """Set when a lock or lease may have been lost. It is read like a threading.Event."""

    def __init__(self, runner: Runner, claim: Claim) -> None:
        self._runner, self._claim = runner, claim

    def is_set(self) -> bool:
        return self._claim.lost.is_set() or self._claim._inherited()

    def wait(self, timeout: Duration | None = None) -> bool:
        """Returns True at the loss; False after `timeout`, or once the claim is given back."""
        seconds = None if timeout is None else to_seconds("timeout", timeout)
        with suppress(TimeoutError, Error):  # Error: the client is closed
            if not self.is_set():
                self._runner.thread().run(
                    lambda: asyncio.wait_for(self._claim._ended.wait(), seconds))
        return self.is_set()


class _SyncClaim(Generic[C]):
    def __init__(self, runner: Runner, create: Callable[[], C]) -> None:
        self._runner, self._create = runner, create
        self._claim = create()
        self.lost = LossEvent(runner, self._claim)

    def __bool__(self) -> bool:
        return bool(self._claim)

    def __call__(self, function: Callable[P, T]) -> Callable[P, T]:
        """As a decorator: each call of `function` runs in a `with` block with a new claim."""
        if (inspect.iscoroutinefunction(function) or inspect.isgeneratorfunction(function)
                or inspect.isasyncgenfunction(function)):
            raise TypeError("the body of a generator or coroutine runs after its call has returned, so a "
                            "decorator cannot cover it: use a `with` block in the body")

        @functools.wraps(function)
        def call(*args: P.args, **kwargs: P.kwargs) -> T:
            with _SyncClaim(self._runner, self._create):
                return function(*args, **kwargs)
        return call

    def _begin(self) -> None:
        self._runner.thread().run(self._claim._begin, undo=self._claim._abandon)

    def __enter__(self) -> Self:
        self._begin()
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self._runner.thread().run(lambda: self._claim._end(report_loss=kind is None))


class SyncLock(_SyncClaim[Lock]):
    """A Lock for `with`, or for acquire() and release(). The client's thread renews it."""

    @property
    def held(self) -> bool:
        """Whether the last renewal still lasts."""
        return self._claim.held

    @property
    def token(self) -> int:
        """The fencing token: a later holder has a greater one."""
        return self._claim.token

    @property
    def guard(self) -> When:
        """The condition for a transaction that the lock is still held."""
        return self._claim.guard

    def acquire(self) -> Self:
        """Takes the lock, and renews it until release(). Raises LOCK_HELD after `wait`."""
        return self.__enter__()

    def release(self) -> None:
        """Gives the lock back. Raises LOCK_LOST if it was lost before."""
        self.__exit__(None)


class SyncLease(_SyncClaim[Lease]):
    """A Lease for `with`, or for grant() and revoke(). The client's thread renews it."""

    @property
    def alive(self) -> bool:
        """Whether the last renewal still lasts."""
        return self._claim.alive

    @property
    def id(self) -> int:
        """The id of the lease; 0 before it is granted."""
        return self._claim.id

    @property
    def guard(self) -> When:
        """The condition for a transaction that the lease is still alive."""
        return self._claim.guard

    def grant(self) -> Self:
        """Obtains the lease, and renews it until revoke()."""
        return self.__enter__()

    def revoke(self) -> None:
        """Ends the lease and deletes its keys. Raises LEASE_EXPIRED if it was lost before."""
        self.__exit__(None)
