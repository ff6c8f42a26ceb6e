# SPDX-License-Identifier: MPL-2.0
"""A lease that is kept alive.

Owns: granting, renewing and revoking. Must not know: more of the client than its users do.
"""

import asyncio
from contextlib import suppress
from time import monotonic
from typing import TYPE_CHECKING

from ._txn import When
from ._values import Error, failure

if TYPE_CHECKING:
    from ._client import Client


class Lease:
    """Renewed within `async with`. Its end revokes it, and raises LEASE_EXPIRED if it was lost.

    Keys that are written with `lease=lease.id` end with it. The event `lost` is set when they may
    be gone.
    """

    def __init__(self, client: "Client", ttl: float) -> None:
        self._client, self._ttl = client, ttl
        self._certain_until = 0.0
        self.id = 0
        self.lost = asyncio.Event()

    @property
    def alive(self) -> bool:
        """Whether the last renewal still lasts."""
        return monotonic() < self._certain_until

    @property
    def guard(self) -> When:
        """The condition for a transaction that the lease is still alive."""
        return When.alive(self.id)

    async def __aenter__(self) -> "Lease":
        if self.id:
            raise RuntimeError("a Lease is granted once: call lease() again")
        sent = monotonic()  # counted from here, this client gives up before the cluster does
        self.id = await self._client.grant_lease(self._ttl)
        self._certain_until = sent + self._ttl
        if not self.alive:
            raise Error(failure("LEASE_EXPIRED", "granting the lease took longer than it lasts"))
        self._keeper = asyncio.create_task(self._keep())
        return self

    async def __aexit__(self, kind: object, *_: object) -> None:
        alive, self._certain_until = self.alive, 0.0
        self._keeper.cancel()
        try:
            await self._client.revoke_lease(self.id)
        except Error as error:  # a lease that is left behind expires
            alive = alive and error.code != "LEASE_EXPIRED"
        if not alive and kind is None:
            raise Error(failure("LEASE_EXPIRED", f"lease {self.id} was lost in use", "unknown"))

    async def _keep(self) -> None:
        with suppress(TimeoutError):
            while (left := self._certain_until - monotonic()) > 0:
                try:
                    async with asyncio.timeout(left):
                        await asyncio.sleep(max(left - self._ttl * 2 / 3, self._ttl / 30))
                        sent = monotonic()
                        await self._client.renew_lease(self.id)
                    if self.alive:  # it never becomes true again
                        self._certain_until = sent + self._ttl
                except Error as error:
                    if error.code in ("LEASE_EXPIRED", "CLOSED"):
                        break
        self._certain_until = 0.0
        self.lost.set()
