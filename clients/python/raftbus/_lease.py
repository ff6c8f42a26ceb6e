# SPDX-License-Identifier: MPL-2.0
"""A lease that is kept alive.

Owns: the requests that grant, renew and revoke it. Must not know: when they are sent.
"""

from ._arguments import Duration
from ._operations import Operations
from ._renewal import Claim
from ._txn import When


class Lease(Claim):
    """Renewed within `async with`, or between grant() and revoke().

    Keys that are written with `lease=lease` end with it. The event `lost` is set when they may be
    gone.
    """

    _GONE = _LOST = "LEASE_EXPIRED"

    def __init__(self, client: Operations, ttl: Duration) -> None:
        super().__init__(client, ttl)
        self.id = 0

    @property
    def alive(self) -> bool:
        """Whether the last renewal still lasts."""
        return self._valid()

    @property
    def guard(self) -> When:
        """The condition for a transaction that the lease is still alive."""
        return When.alive(self.id)

    async def grant(self) -> "Lease":
        """Obtains the lease, and renews it until revoke()."""
        await self._begin()
        return self

    async def revoke(self) -> None:
        """Ends the lease and deletes its keys. Raises LEASE_EXPIRED if it was lost before."""
        await self._end(report_loss=True)

    async def __aenter__(self) -> "Lease":
        return await self.grant()

    async def __aexit__(self, kind: object, *_: object) -> None:
        await self._end(report_loss=kind is None)

    def _name(self) -> str:
        return f"lease {self.id}"

    async def _take(self) -> None:
        async def undo(lease: int | None) -> None:
            if lease:
                await self._client.revoke_lease(lease)

        self.id = await self._attempt(self._client.grant_lease(self._ttl), undo)

    async def _renew(self) -> None:
        await self._client.renew_lease(self.id)

    async def _give_back(self) -> None:
        await self._client.revoke_lease(self.id)
