# SPDX-License-Identifier: MPL-2.0
"""The driver that tests/system/client_libraries/torture.py describes. Owns: the load; not the verdict."""

import asyncio
import itertools
import sys

from raftbus import Client, Op, Txn


async def write(client, writer, stop):
    keys = [f"t/{writer}/a", f"t/{writer}/b"][:1 + writer % 2]
    for value in map(str, itertools.count(1)):
        if writer % 2:
            revision = (await client.txn(Txn().then(*(Op.set(k, value) for k in keys)))).revision
        else:
            revision = await client.set(keys[0], value)
        sys.stdout.writelines(f"wrote {key} {value} {revision}\n" for key in keys)
        if stop.is_set():
            return


async def write_all(client, writers):
    stop = asyncio.Event()
    asyncio.get_running_loop().add_reader(sys.stdin, stop.set)
    await asyncio.gather(*(write(client, writer, stop) for writer in range(writers)))
    await client.delete("t/0/a")


async def watch(client, after):
    async for change in client.watch(prefix="t/", after=after):
        if change.event == "delete":
            return
        print(f"saw {change.key.decode()} {change.value.decode()} {change.revision}")


async def main(endpoint, writers):
    async with Client(endpoint, timeout=30) as client:
        await asyncio.gather(watch(client, await client.noop()), write_all(client, int(writers)))


sys.stdout.reconfigure(write_through=False)  # whatever PYTHONUNBUFFERED says
asyncio.run(main(*sys.argv[1:]))
