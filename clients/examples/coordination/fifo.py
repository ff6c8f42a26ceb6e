# SPDX-License-Identifier: MPL-2.0
"""A queue of sequential keys (docs/clients/coordination.md)."""

from contextlib import aclosing

from raftbus import Client, Error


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
            await next_element(client, prefix, page.at)


async def next_element(client: Client, prefix: bytes, after: int) -> None:
    """Returns when the caller should read again."""
    try:
        async with aclosing(client.watch(prefix=prefix, after=after, only="set")) as changes:
            await anext(changes)
    except Error as error:
        if error.code not in ("COMPACTED", "BAD_REVISION"):
            raise
