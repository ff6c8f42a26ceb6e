# SPDX-License-Identifier: MPL-2.0
"""The client for programs that block.

Owns: the thread whose event loop runs a Client. Must not know: the protocol.
"""

import asyncio
import functools
import threading
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager, contextmanager, suppress
from typing import Concatenate, ParamSpec, TypeVar

from ._client import Client
from ._lease import Lease
from ._lock import Lock
from ._settings import Endpoints, KeyPath
from ._values import Error, failure

P = ParamSpec("P")
T = TypeVar("T")


def _blocking(method: Callable[Concatenate[Client, P], Awaitable[T]]
              ) -> Callable[Concatenate["SyncClient", P], T]:
    @functools.wraps(method)
    def call(self: "SyncClient", /, *args: P.args, **kwargs: P.kwargs) -> T:
        return self._run(lambda: method(self._client, *args, **kwargs))
    return call


def _iterating(method: Callable[Concatenate[Client, P], AsyncGenerator[T, None]]
               ) -> Callable[Concatenate["SyncClient", P], Generator[T, None, None]]:
    @functools.wraps(method)
    def call(self: "SyncClient", /, *args: P.args, **kwargs: P.kwargs) -> Generator[T, None, None]:
        items = method(self._client, *args, **kwargs)  # the loop closes it once it is dropped
        with suppress(StopAsyncIteration):
            while True:
                yield self._run(lambda: anext(items))
    return call


class SyncClient:
    """A Client whose methods block, with the same arguments. Threads may share it."""

    def __init__(self, endpoints: Endpoints = None, *, key: KeyPath = None, timeout: float = 10,
                 discover: bool = True) -> None:
        self._client = Client(endpoints, key=key, timeout=timeout, discover=discover)
        self._loop = asyncio.SelectorEventLoop()
        self._closing = threading.Lock()
        self._thread = threading.Thread(target=self._loop.run_forever, name="raftbus", daemon=True)
        self._thread.start()

    def __enter__(self) -> "SyncClient":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes all connections. Calls and watches of other threads fail with CLOSED."""
        with self._closing:
            if not self._loop.is_closed():
                asyncio.run_coroutine_threadsafe(self._finish(), self._loop).result()
                self._loop.call_soon_threadsafe(self._loop.stop)
                self._thread.join()
                self._loop.close()

    def lock(self, name: str, *, ttl: float = 10,
             wait: float | None = None) -> AbstractContextManager[Lock]:
        """As Client.lock, for `with`. It is renewed in the background; `held` tells of a loss."""
        return self._within(self._client.lock(name, ttl=ttl, wait=wait))

    def lease(self, ttl: float = 10) -> AbstractContextManager[Lease]:
        """As Client.lease, for `with`. It is renewed in the background; `alive` tells of a loss."""
        return self._within(self._client.lease(ttl))

    request = _blocking(Client.request)
    get = _blocking(Client.get)
    history = _blocking(Client.history)
    set = _blocking(Client.set)
    swap = _blocking(Client.swap)
    set_sequential = _blocking(Client.set_sequential)
    increment = _blocking(Client.increment)
    append = _blocking(Client.append)
    delete = _blocking(Client.delete)
    take = _blocking(Client.take)
    noop = _blocking(Client.noop)
    txn = _blocking(Client.txn)
    delete_range = _blocking(Client.delete_range)
    count = _blocking(Client.count)
    pages = _iterating(Client.pages)
    scan = _iterating(Client.scan)
    watch = _iterating(Client.watch)
    grant_lease = _blocking(Client.grant_lease)
    renew_lease = _blocking(Client.renew_lease)
    renew_leases = _blocking(Client.renew_leases)
    revoke_lease = _blocking(Client.revoke_lease)
    leases = _blocking(Client.leases)
    status = _blocking(Client.status)
    heartbeat = _blocking(Client.heartbeat)
    log = _blocking(Client.log)
    elect = _blocking(Client.elect)
    snapshot = _blocking(Client.snapshot)
    backup = _iterating(Client.backup)
    incarnate = _blocking(Client.incarnate)
    members = _blocking(Client.members)
    add_member = _blocking(Client.add_member)
    remove_member = _blocking(Client.remove_member)
    promote_member = _blocking(Client.promote_member)
    demote_member = _blocking(Client.demote_member)
    update_member = _blocking(Client.update_member)

    @contextmanager
    def _within(self, block: AbstractAsyncContextManager[T]) -> Iterator[T]:
        entered = self._run(block.__aenter__)
        try:
            yield entered
        except BaseException:
            self._run(lambda: block.__aexit__(BaseException, None, None))
            raise
        self._run(lambda: block.__aexit__(None, None, None))

    def _run(self, begin: Callable[[], Awaitable[T]]) -> T:
        async def call() -> T:
            return await begin()

        with self._closing:
            if self._loop.is_closed():
                raise Error(failure("CLOSED", "the client is closed"))
            outcome = asyncio.run_coroutine_threadsafe(call(), self._loop)
        try:
            return outcome.result()
        finally:
            outcome.cancel()  # after Ctrl-C it is still under way

    async def _finish(self) -> None:
        await self._client.close()
        while others := asyncio.all_tasks() - {asyncio.current_task()}:
            _, sleeping = await asyncio.wait(others, timeout=1)  # calls end sooner than renewals
            for task in sleeping:
                task.cancel()
        await self._loop.shutdown_asyncgens()
