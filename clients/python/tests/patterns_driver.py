# SPDX-License-Identifier: MPL-2.0
"""Python's driver for tests/system/client_libraries/patterns_soak.py, which describes its roles and its output."""

import asyncio
import hashlib
import random
import sys
import time

from raftbus import Client, Error

role, name = sys.argv[1:]


def report(*words):
    print(time.monotonic_ns(), *words, flush=True)


async def keep_taking(lock_name, take, longest_seconds):
    while True:
        try:
            lock = await take()
        except Error as error:
            assert error.code in ("BUSY", "LOCK_LOST", "NO_LEADER", "SESSION_EXPIRED", "TIMEOUT", "UNREACHABLE"), error
            continue
        report("begin", lock_name, lock.token)
        try:
            await asyncio.wait_for(lock.lost.wait(), longest_seconds and random.uniform(0, longest_seconds))
        except TimeoutError:
            pass
        report("end" if lock.held else "lost", lock_name, lock.token)
        try:
            await lock.release()
        except Error as error:
            assert error.code == "LOCK_LOST", error
            report("lost-at-release", lock_name, lock.token)
        await asyncio.sleep(0.05)  # Another waiter gets its turn.


async def contend(client):
    await asyncio.gather(keep_taking(name, lambda: client.lock(name).acquire(), None),
                         keep_taking("shared", lambda: client.lock("shared").acquire(), 2),
                         keep_taking("boss", lambda: client.election("boss").campaign(name), 2))


async def queue(client):
    await asyncio.gather(keep_taking("pool", lambda: client.lock("pool", limit=3).acquire(), 0.2),
                         keep_taking("reader", lambda: client.lock("table", shared=True).acquire(), 0.2),
                         keep_taking("writer", lambda: client.lock("table", limit=1).acquire(), 0.2),
                         keep_taking("plain", lambda: client.lock("table").acquire(), 0.2))


async def observe(client):
    async for leader in client.election("boss").observe():
        report("leader", (leader or b"-").decode())


async def copy(client):
    items = {}
    async with await client.local_copy("c/") as local:
        async for update in local.updates():
            items.update((item.key, item) for item in update.changed)
            for item in update.deleted:
                del items[item.key]
            assert items == local.snapshot() and update.revision == local.revision
            text = b"".join(b"%s=%s@%d\n" % (item.key, item.value, item.revision) for item in local.snapshot().values())
            report("copy", update.revision, hashlib.sha256(text).hexdigest())


async def main():
    async with Client() as client:
        tasks = {"contend": [contend], "queue": [queue], "follow": [copy, observe]}[role]
        await asyncio.gather(*(task(client) for task in tasks))


asyncio.run(main())
