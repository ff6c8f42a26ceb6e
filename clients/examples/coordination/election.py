# SPDX-License-Identifier: MPL-2.0
"""An election: the holder of a mutex leads (docs/clients/coordination.md)."""

from collections.abc import AsyncGenerator

from mutex import mutex as campaign, next_change
from raftbus import Client, Item, Lease, Op, Txn, When, Written

__all__ = ["campaign", "observe", "proclaim"]


async def proclaim(client: Client, mine: Written, lease: Lease, value: bytes) -> bool:
    """Changes the leader's value. Returns False if leadership was lost."""
    txn = Txn(When.present(mine.key)).then(Op.set(mine.key, value, lease=lease.id))
    return (await client.txn(txn)).succeeded


async def observe(client: Client, prefix: bytes) -> AsyncGenerator[Item, None]:
    """Yields the leader's item on each change. A slow reader skips changes."""
    known = None
    while True:
        page = await anext(client.pages(prefix, page_size=1))
        if page.items and page.items[0] != known:
            yield (known := page.items[0])
        await next_change(client, page.items[0].key if page.items else prefix, page.at)
