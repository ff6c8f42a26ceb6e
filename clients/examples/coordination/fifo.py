# SPDX-License-Identifier: MPL-2.0
"""A queue of sequential keys (docs/clients/coordination.md)."""

from mutex import next_change
from raftbus import Client


async def enqueue(client: Client, prefix: bytes, value: bytes) -> None:
    await client.set_sequential(prefix, value)


async def dequeue(client: Client, prefix: bytes) -> bytes:
    """Waits while the queue is empty."""
    while True:
        page = await anext(client.pages(prefix, page_size=16, keys_only=True))
        for item in page.items:
            if taken := (await client.take(item.key)).previous:
                return taken.value
        if not page.items:
            await next_change(client, prefix, page.at, "set")
