# SPDX-License-Identifier: MPL-2.0
"""A worker of the job queue. The arguments are its name and the seconds per job (docs/start/tutorials/queue.md)."""

import asyncio
import sys
from typing import Literal

from raftbus import Client, Error, Item, Op, Txn

name, seconds = sys.argv[1], float(sys.argv[2])


async def process(client: Client, job: Item) -> None:
    key, text = job.key.decode(), job.value.decode()
    async with client.lock(key, ttl=5, wait=0) as lock:
        if not await client.get(key):
            return  # another worker finished it after the scan
        print(name, "starts", text, flush=True)
        await asyncio.sleep(seconds)  # the work
        result = Op.set(key.replace("job/", "result/"), text.upper())
        if (await client.txn(Txn(lock.guard).then(Op.delete(key), result))).succeeded:
            print(name, "finishes", text, flush=True)


async def wake_on(only: Literal["set", "delete"], prefix: str, after: int) -> None:
    async for _ in client.watch(prefix=prefix, after=after, only=only):
        changed.set()


async def main() -> None:
    async with client, asyncio.TaskGroup() as tasks:
        revision = await client.noop()
        tasks.create_task(wake_on("set", "job/", revision))
        tasks.create_task(wake_on("delete", "lock/job/", revision))
        while True:
            changed.clear()
            async for job in client.scan("job/"):
                try:
                    await process(client, job)
                except Error as error:
                    if error.code not in ("LOCK_HELD", "LOCK_LOST"):
                        raise
            await changed.wait()


client, changed = Client(), asyncio.Event()
asyncio.run(main())
