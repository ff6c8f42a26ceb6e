# SPDX-License-Identifier: MPL-2.0
"""A server that works only while it is the leader. The argument is its name (docs/start/tutorials/election.md)."""

import asyncio
import signal
import sys

from raftbus import Client, Error, Op, Txn

name = sys.argv[1]


async def serve() -> None:
    print(name, "leads", flush=True)
    await asyncio.Event().wait()  # your work, until it is cancelled


async def lead_once(client: Client) -> None:
    async with client.lock("mailer", ttl=5) as lock:
        if (await client.txn(Txn(lock.guard).then(Op.set("mailer/leader", name)))).succeeded:
            async with asyncio.TaskGroup() as tasks:
                serving = tasks.create_task(serve())
                await lock.lost.wait()
                serving.cancel()


async def main() -> None:
    if task := asyncio.current_task():
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, task.cancel)
    async with Client() as client:
        print(name, "is a candidate", flush=True)
        while True:
            try:
                await lead_once(client)
            except Error as error:
                print(name, "does not lead:", error.code, flush=True)
                await asyncio.sleep(1)


try:
    asyncio.run(main())
except asyncio.CancelledError:
    pass  # SIGTERM; the lock has been released
