# SPDX-License-Identifier: MPL-2.0
"""The client for asyncio.

Owns: the locks, leases, elections, registrations and local copies that it adds to the operations.
Must not know: sockets, retries.
"""

from collections.abc import AsyncGenerator
from contextlib import aclosing

from ._arguments import Duration, Value
from ._election import Election
from ._lease import Lease
from ._local_copy import LocalCopy
from ._lock import Lock
from ._lock_state import Mode
from ._nodes import ConnectionState
from ._operations import Operations
from ._registration import Registration
from ._values import Data, Error


class Client(Operations):
    """One cluster, for any number of tasks of one event loop. Calls that fail raise Error.

    `endpoints` names one node or more (default: $RAFTBUS_ENDPOINTS, or the local cluster); with
    `discover` the other members are used, too. `key` is the path of a key file (default:
    $RAFTBUS_KEY, or ~/.config/raftbus/key if it exists). `timeout` is for calls that name no other
    (default: 10 s, or longer if a failover takes longer). Times are seconds or timedeltas. Traces
    and `raftbus top` show the client under `name` (default: the name of the script).
    """

    def lease(self, ttl: Duration = 10) -> Lease:
        """A lease for `async with`, which keeps it alive. It outlasts a dead program by `ttl`."""
        return Lease(self, ttl)

    def lock(self, name: Data, *, ttl: Duration | None = None, wait: Duration | None = None,
             limit: int | None = None, shared: bool = False) -> Lock:
        """A lock for `async with`. It outlasts a dead holder by `ttl` (default: 10 s, or longer if a
        failover takes longer). Raises LOCK_HELD if another holder keeps it for `wait`, which has no
        limit by default.

        With `limit`, it is a semaphore for that many holders. With `shared`, it is the read lock of a
        read-write lock, whose writers pass limit=1. Such waiters are served in order."""
        return Lock(self, name, ttl, wait, Mode.chosen(limit, shared))

    def election(self, name: Data) -> Election:
        """The election whose leader holds the lock `name`."""
        return Election(self, name)

    async def local_copy(self, prefix: Data) -> LocalCopy:
        """Reads the keys with a prefix into memory, and keeps them current until the copy is closed."""
        return await LocalCopy(self, {"prefix": prefix})._open()

    async def register(self, key: Data, value: Value, *, ttl: Duration = 10) -> Registration:
        """Writes the key, and writes it again whenever it is lost, until the registration is closed.
        The key outlasts a dead program by `ttl`."""
        return await Registration(self, key, value, ttl)._open()

    async def connection_state(self) -> ConnectionState:
        """Returns "connected", "no_leader" or "unreachable". A new client first tries its endpoints."""
        async with aclosing(self.connection_states()) as states:
            async for state in states:
                return state
        raise Error(self._connect().nodes.why_none())

    async def connection_states(self) -> AsyncGenerator[ConnectionState, None]:
        """Yields connection_state() at once, and again at each change, until the client is closed. A
        slow reader gets only the latest state."""
        async with aclosing(self._connect().nodes.states()) as states:
            async for state in states:
                yield state
