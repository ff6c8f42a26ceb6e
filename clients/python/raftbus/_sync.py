# SPDX-License-Identifier: MPL-2.0
"""The client for programs that block.

Owns: the blocking form of each method of Client. Must not know: the protocol.
"""

import functools
import inspect
import os
from collections.abc import AsyncGenerator, Awaitable, Callable
from operator import attrgetter
from types import GenericAlias
from typing import Any, Concatenate, ParamSpec, TypeVar, get_args

from ._arguments import Duration, Value
from ._client import Client
from ._local_copy import LocalCopy
from ._loop_thread import Runner
from ._registration import Registration
from ._settings import Endpoints, KeyPath
from ._sync_handles import Stream, SyncLease, SyncLock
from ._sync_patterns import SyncElection, SyncLocalCopy, SyncRegistration
from ._values import Change, Data, Error, Item, Page
from ._watch import HISTORY_GONE, Watch

F = TypeVar("F", bound=Callable[..., object])
P = ParamSpec("P")
T = TypeVar("T")


def _blocking(method: Callable[Concatenate[Client, P], Awaitable[T]]
              ) -> Callable[Concatenate["SyncClient", P], T]:
    @functools.wraps(method)
    def call(self: "SyncClient", /, *args: P.args, **kwargs: P.kwargs) -> T:
        client = self._client
        return self._runner.thread().run(lambda: method(client, *args, **kwargs))
    return call


def _shown_as_stream(call: F, item: Any = None) -> F:
    """Corrects the return type in help(). The default `item` is that of the wrapped generator."""
    signature = inspect.signature(call)
    stream = GenericAlias(Stream, item or get_args(signature.return_annotation)[0])
    vars(call)["__signature__"] = signature.replace(return_annotation=stream)
    return call


def _iterating(method: Callable[Concatenate[Client, P], AsyncGenerator[T, None]]
               ) -> Callable[Concatenate["SyncClient", P], Stream[T]]:
    @functools.wraps(method)
    def call(self: "SyncClient", /, *args: P.args, **kwargs: P.kwargs) -> Stream[T]:
        return Stream(self._runner, method(self._client, *args, **kwargs))
    return _shown_as_stream(call)


def _scanning(method: Callable[Concatenate[Client, P], AsyncGenerator[Item, None]]
              ) -> Callable[Concatenate["SyncClient", P], Stream[Item]]:
    @functools.wraps(method)
    def call(self: "SyncClient", /, *args: P.args, **kwargs: P.kwargs) -> Stream[Item]:
        pages: Callable[..., AsyncGenerator[Page, None]] = self._client.pages  # It has the same parameters.
        return Stream(self._runner, pages(*args, **kwargs), batch_of=attrgetter("items"))
    return _shown_as_stream(call)


def _watching(method: Callable[Concatenate[Client, P], Watch]
              ) -> Callable[Concatenate["SyncClient", P], Stream[Change]]:
    @functools.wraps(method)
    def call(self: "SyncClient", /, *args: P.args, **kwargs: P.kwargs) -> Stream[Change]:
        client = self._client

        async def begin() -> Watch:
            watch = method(client, *args, **kwargs)
            try:
                await watch.begun()
            except Error as error:
                if error.code not in HISTORY_GONE:  # these can occur at any time, so the loop reports them
                    raise
            return watch

        watch = self._runner.thread().run(begin)
        return Stream(self._runner, watch, os.getpid(), lambda change: [change, *watch._take_arrived()])
    return _shown_as_stream(call, Change)


class SyncClient:
    """A Client whose methods block, with the same arguments. Threads, greenlets, signal handlers
    and the children of a fork may share it."""

    def __init__(self, endpoints: Endpoints = None, *, key: KeyPath = None,
                 timeout: Duration | None = None, discover: bool = True, name: str | None = None) -> None:
        self._client = Client(endpoints, key=key, timeout=timeout, discover=discover, name=name)
        self._runner = Runner(self._client.close)

    def __enter__(self) -> "SyncClient":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes all connections. Calls and watches of other threads fail with CLOSED."""
        self._runner.close()

    def lock(self, name: Data, *, ttl: Duration | None = None, wait: Duration | None = None,
             limit: int | None = None, shared: bool = False) -> SyncLock:
        """As Client.lock, for `with` or as a decorator. It is renewed in the background."""
        return SyncLock(self._runner, lambda: self._client.lock(name, ttl=ttl, wait=wait, limit=limit, shared=shared))

    def lease(self, ttl: Duration = 10) -> SyncLease:
        """As Client.lease, for `with` or as a decorator. It is renewed in the background."""
        return SyncLease(self._runner, lambda: self._client.lease(ttl))

    def election(self, name: Data) -> SyncElection:
        """As Client.election."""
        return SyncElection(self._runner, self._client.election(name))

    def local_copy(self, prefix: Data) -> SyncLocalCopy:
        """As Client.local_copy. The client's thread keeps the copy current."""
        return SyncLocalCopy(self._runner, LocalCopy(self._client, {"prefix": prefix}))

    def register(self, key: Data, value: Value, *, ttl: Duration = 10) -> SyncRegistration:
        """As Client.register. The client's thread keeps the key alive."""
        return SyncRegistration(self._runner, Registration(self._client, key, value, ttl))

    connection_state = _blocking(Client.connection_state)
    connection_states = _iterating(Client.connection_states)
    request = _blocking(Client.request)
    get = _blocking(Client.get)
    ttl = _blocking(Client.ttl)
    history = _blocking(Client.history)
    set = _blocking(Client.set)
    swap = _blocking(Client.swap)
    set_sequential = _blocking(Client.set_sequential)
    increment = _blocking(Client.increment)
    append = _blocking(Client.append)
    apply = _blocking(Client.apply)
    query = _blocking(Client.query)
    delete = _blocking(Client.delete)
    take = _blocking(Client.take)
    noop = _blocking(Client.noop)
    compact = _blocking(Client.compact)
    txn = _blocking(Client.txn)
    delete_range = _blocking(Client.delete_range)
    count = _blocking(Client.count)
    sorted_keys = _blocking(Client.sorted_keys)
    pages = _iterating(Client.pages)
    scan = _scanning(Client.scan)
    watch = _watching(Client.watch)
    grant_lease = _blocking(Client.grant_lease)
    lease_keys = _blocking(Client.lease_keys)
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
    set_quota = _blocking(Client.set_quota)
    quotas = _blocking(Client.quotas)
    set_config = _blocking(Client.set_config)
    unset_config = _blocking(Client.unset_config)
    keys = _blocking(Client.keys)
    change_key = _blocking(Client.change_key)
    audit = _blocking(Client.audit)
