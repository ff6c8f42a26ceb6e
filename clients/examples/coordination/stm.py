# SPDX-License-Identifier: MPL-2.0
"""Software transactional memory: runs a function until it commits (docs/clients/coordination.md)."""

from collections.abc import Awaitable, Callable
from typing import TypeVar

from raftbus import Client, Item, Op, Txn, When

T = TypeVar("T")


class Memory:
    def __init__(self, client: Client) -> None:
        self.client = client
        self.read: dict[bytes, Item | None] = {}
        self.written: dict[bytes, bytes | None] = {}

    async def get(self, key: bytes) -> bytes | None:
        if key in self.written:
            return self.written[key]
        if key not in self.read:
            self.read[key] = await self.client.get(key)
        return item.value if (item := self.read[key]) else None

    def put(self, key: bytes, value: bytes | None) -> None:
        """None deletes the key."""
        self.written[key] = value


async def atomically(client: Client, work: Callable[[Memory], Awaitable[T]]) -> T:
    while True:
        result = await work(memory := Memory(client))
        txn = Txn(*(When.revision(key, item.revision if item else 0)
                    for key, item in memory.read.items()))
        txn.then(*(Op.delete(key) if value is None else Op.set(key, value)
                   for key, value in memory.written.items()))
        if (await client.txn(txn)).succeeded:
            return result
