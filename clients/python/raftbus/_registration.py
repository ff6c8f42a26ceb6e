# SPDX-License-Identifier: MPL-2.0
"""A key that exists as long as the program runs.

Owns: when the key is written again. Must not know: how a lease is renewed.
"""

import asyncio
from contextlib import aclosing
from typing import Self

from ._arguments import Duration, Value
from ._lease import Lease
from ._log import warn
from ._nodes import PASSING
from ._operations import Operations
from ._values import Data, Error, to_bytes
from ._watch import HISTORY_GONE

RETRY_AFTER, RETRY_AFTER_REFUSAL = 0.1, 1.0  # seconds


class Registration:
    """Keeps a key alive until close() or the end of `async with`.

    The registration has one lease at a time, and replaces it only after its loss. A lost lease is left
    to expire, so readers see no deletion that the registration has caused itself.
    """

    def __init__(self, client: Operations, key: Data, value: Value, ttl: Duration) -> None:
        self._client, self._key, self._value, self._ttl = client, to_bytes(key), value, ttl
        self._lease: Lease | None = None

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Deletes the key, unless another program has overwritten it. During an outage, the key expires instead."""
        self._keeping.cancel()
        await asyncio.wait([self._keeping])
        if self._lease:
            await self._lease._end(report_loss=False)

    async def _open(self) -> Self:
        try:
            revision = await self._write()
        except BaseException:
            if self._lease:
                self._lease._abandon()
            raise
        self._keeping = asyncio.create_task(self._keep(revision))
        return self

    def _stop(self) -> None:
        self._client._connect().clean_up(self.close())

    async def _write(self) -> int:
        if not (self._lease and self._lease.alive):
            self._lease = await Lease(self._client, self._ttl).grant()
        try:
            return await self._client.set(self._key, self._value, lease=self._lease)
        except Error as error:
            if error.code == "LEASE_EXPIRED":
                self._lease._abandon()
                self._lease = None
            raise

    async def _keep(self, revision: int | None) -> None:
        refused = False
        while True:
            try:
                if revision is None:
                    revision, refused = await self._write(), False
                await self._until_doubtful(revision)
            except Error as error:
                if error.code == "CLOSED":
                    return
                if error.code not in PASSING | HISTORY_GONE | {"LEASE_EXPIRED"} and not refused:
                    refused = True
                    warn(f"The registration of {self._key!r} is refused, and keeps trying: {error}")
            revision = None
            await asyncio.sleep(RETRY_AFTER_REFUSAL if refused else RETRY_AFTER)

    async def _until_doubtful(self, revision: int) -> None:
        """Waits until the key is gone, or may be gone. A restore ends the watch with an Error. Another
        program's write is left alone, because the two would otherwise overwrite each other for ever."""
        assert self._lease
        async with aclosing(self._client.watch(self._key, after=revision)) as changes:
            lost = asyncio.create_task(self._lease.lost.wait())
            lost.add_done_callback(lambda _: changes._close())
            try:
                async for change in changes:
                    if change.event != "set":
                        return
            finally:
                lost.cancel()
