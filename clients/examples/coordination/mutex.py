# SPDX-License-Identifier: MPL-2.0
"""A fair mutex: the oldest sequential key holds it (docs/clients/coordination.md)."""

from collections.abc import AsyncIterator
from contextlib import aclosing, asynccontextmanager
from typing import Literal

from raftbus import Client, Error, Lease, Written


async def next_change(client: Client, prefix: bytes, after: int,
                      only: Literal["set", "delete"] | None = None) -> None:
    """Returns when the caller should read again."""
    try:
        async with aclosing(client.watch(prefix=prefix, after=after, only=only)) as changes:
            await anext(changes)
    except Error as error:
        if error.code not in ("COMPACTED", "BAD_REVISION"):
            raise


@asynccontextmanager
async def mutex(client: Client, prefix: bytes, lease: Lease,
                value: bytes = b"") -> AsyncIterator[Written]:
    mine = await client.set_sequential(prefix, value, lease=lease.id)
    try:
        while True:
            before = await anext(client.pages(start=prefix, end=mine.key, reverse=True, page_size=1))
            if not before.items:
                break
            await next_change(client, before.items[0].key, before.at, "delete")
        if not await client.get(mine.key):
            raise RuntimeError("the lease expired during the wait")
        yield mine
    finally:
        await client.delete(mine.key)
