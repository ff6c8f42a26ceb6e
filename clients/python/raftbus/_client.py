# SPDX-License-Identifier: MPL-2.0
"""The client for asyncio.

Owns: the locks, leases, elections and local copies that it adds to the operations. Must not know:
sockets, retries.
"""

from ._arguments import Duration
from ._election import Election
from ._lease import Lease
from ._local_copy import LocalCopy
from ._lock import Lock
from ._operations import Operations
from ._values import Data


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

    def lock(self, name: Data, *, ttl: Duration | None = None, wait: Duration | None = None) -> Lock:
        """A lock for `async with`. It outlasts a dead holder by `ttl` (default: 10 s, or longer if a
        failover takes longer). Raises LOCK_HELD if another holder keeps it for `wait`, which has no
        limit by default."""
        return Lock(self, name, ttl, wait)

    def election(self, name: Data) -> Election:
        """The election whose leader holds the lock `name`."""
        return Election(self, name)

    async def local_copy(self, prefix: Data) -> LocalCopy:
        """Reads the keys with a prefix into memory, and keeps them current until the copy is closed."""
        return await LocalCopy(self, {"prefix": prefix})._open()
