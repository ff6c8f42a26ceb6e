# SPDX-License-Identifier: MPL-2.0
"""The driver of interfaces.py for the Python clients. It takes `async` or `sync`, and an endpoint."""

import asyncio
import contextlib
import itertools
import sys
from collections.abc import Iterator

from raftbus import Client, Op, SyncClient, Txn

ITEM = b"v" * 100
LEASE_TTL = 3600

Call = tuple[str, str, int, int, int]  # The feature, key, amount, revision, and number of the call.


def calls_of(line: str) -> Iterator[Call]:
    feature, key, amount, revision, calls = line.split()
    return ((feature, key, int(amount), int(revision), number) for number in range(int(calls)))


def txn_of(prefix: str, keys: int) -> Txn:
    return Txn().then(*(Op.set(f"{prefix}{number}", ITEM) for number in range(keys)))


async def call_async(client: Client, feature: str, key: str, amount: int, revision: int, number: int) -> int:
    match feature:
        case "get":
            item = await client.get(key)
            return len(item.value) if item else 0
        case "set":
            await client.set(key, b"v" * amount)
        case "delete":
            return (await client.delete_range(f"{key}{number}/")).count
        case "scan":
            return sum([1 async for _ in client.scan(key)])
        case "txn":
            return len((await client.txn(txn_of(key, amount))).results)
        case "watch":
            async with contextlib.aclosing(client.watch(prefix=key, after=revision)) as changes:
                return sum([bool(await anext(changes)) for _ in range(amount)])
        case "history":
            return len((await client.history(key, limit=amount)).changes)
        case "lease":
            lease = await client.grant_lease(LEASE_TTL)
            await client.renew_lease(lease)
            await client.revoke_lease(lease)
        case "leases":
            return len(await client.leases())
        case "lock":
            async with client.lock(key):
                pass
        case "backup":
            return sum([len(piece["bytes"]) async for piece in client.backup(sys.argv[2])])
        case _:
            raise ValueError(f"unknown work {feature!r}")
    return amount


def call_sync(client: SyncClient, feature: str, key: str, amount: int, revision: int, number: int) -> int:
    match feature:
        case "get":
            item = client.get(key)
            return len(item.value) if item else 0
        case "set":
            client.set(key, b"v" * amount)
        case "delete":
            return client.delete_range(f"{key}{number}/").count
        case "scan":
            return sum(1 for _ in client.scan(key))
        case "txn":
            return len(client.txn(txn_of(key, amount)).results)
        case "watch":
            with client.watch(prefix=key, after=revision) as changes:
                return sum(1 for _ in itertools.islice(changes, amount))
        case "history":
            return len(client.history(key, limit=amount).changes)
        case "lease":
            lease = client.grant_lease(LEASE_TTL)
            client.renew_lease(lease)
            client.revoke_lease(lease)
        case "leases":
            return len(client.leases())
        case "lock":
            with client.lock(key):
                pass
        case "backup":
            return sum(len(piece["bytes"]) for piece in client.backup(sys.argv[2]))
        case _:
            raise ValueError(f"unknown work {feature!r}")
    return amount


async def serve_async() -> None:
    async with Client(sys.argv[2]) as client:
        while line := await asyncio.to_thread(sys.stdin.readline):
            print([await call_async(client, *call) for call in calls_of(line)][-1], flush=True)


def serve_sync() -> None:
    with SyncClient(sys.argv[2]) as client:
        for line in sys.stdin:
            print([call_sync(client, *call) for call in calls_of(line)][-1], flush=True)


if __name__ == "__main__":
    if sys.argv[1] == "async":
        asyncio.run(serve_async())
    else:
        serve_sync()
