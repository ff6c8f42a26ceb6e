# SPDX-License-Identifier: MPL-2.0
"""Python's part of the scenarios in tests/system/client_libraries/scenarios.py, which describes their steps."""

import asyncio
import logging
import sys
from contextlib import suppress

from raftbus import Client, Error, Op, Txn, When


async def pause():
    return (await asyncio.to_thread(sys.stdin.readline)).strip()


async def print_outcome(call):
    try:
        await call()
        print("ok")
    except Error as error:
        print(error.code)
    except (TypeError, ValueError):
        print("refused")


async def print_failure(call):
    try:
        print("no failure:", await call)
    except Error as error:
        print(error.code, error.reply["message"])


def print_state(lock):
    print("held" if lock.held else "lost")


def print_truth(result):
    print("true" if result else "false")


async def lock_outlasts_own_writes(client):
    lock = await client.lock("job", ttl=4).acquire()
    await asyncio.gather(*(client.set(f"row/{n}", "~" * 10_000) for n in range(1500)))
    print_state(lock)
    await print_outcome(lock.release)


async def slow_acquisition_and_release(client):
    await client.noop()
    print("ready")
    await pause()
    lock = await client.lock("job", ttl=3).acquire()
    print_state(lock)
    await pause()
    await print_outcome(lock.release)


async def default_ttl_follows_failover(client):
    async with client.lock("default"), client.lock("explicit", ttl=60):
        print("held")
        await pause()


async def lock_excludes_raw_holder(client):
    await print_failure(client.lock("job", wait=0).acquire())
    async with client.lock("job"):
        print("held")
        await pause()


async def restore_ends_lock(client):
    lock = await client.lock("job", ttl=600).acquire()
    print("held")
    await lock.lost.wait()
    print_state(lock)
    await print_outcome(lock.release)


async def hold_during_pause(client):
    lock = await client.lock("job", ttl=600).acquire()
    print("held")
    await pause()
    print_state(lock)


async def lock_after_restore_holds(client):
    await client.set("k", "1")
    print("ready")
    await pause()
    await hold_during_pause(client)


async def absent_results_are_false(client):
    for present in False, True:
        for call in client.take, client.delete, client.count, client.delete_range:
            if present:
                await client.set("job", "")
            print_truth(await call("job"))


async def ordering_refuses_number(client):
    def compare(relation, operand):
        return client.txn(Txn(When.compare("n", "value", relation, operand)))

    await client.set("n", "9")
    await print_outcome(lambda: compare("<", 10))
    await print_outcome(lambda: compare(">", 10))
    print_truth(await compare("=", 9))
    print_truth(await compare("<", "10"))


async def condition_without_value(client):
    await print_outcome(lambda: client.set("k", "v", if_revision=None))
    await print_outcome(lambda: client.set("k", "v", if_value=None))
    await print_outcome(lambda: client.delete("k", if_revision=None))
    await print_outcome(lambda: client.delete("k", if_value=None))


async def empty_prefix_deletes_nothing(client):
    await print_outcome(lambda: client.delete_range(""))
    nested = Txn(When.present("absent")).otherwise(Op.delete_range(b""))
    await print_outcome(lambda: client.txn(Txn().then(Op.txn(nested))))
    await pause()
    await print_outcome(lambda: client.delete_range(all=True))


async def watch_starts_at_its_call(client):
    for n in range(20):
        changes = client.watch(f"k/{n}")
        await client.set(f"k/{n}", "first")
        await client.set(f"k/{n}", "second")
        print((await anext(changes)).value.decode())


async def client_stays_with_its_cluster(client):
    await client.set("k", "mine")
    print("ready")
    await pause()
    await print_failure(client.get("k", timeout=3))
    await pause()
    print((await client.get("k")).value.decode())


async def client_follows_successor(client):
    lock = await client.lock("job", ttl=600).acquire()
    changes = client.watch("k")
    await changes.begun()
    print("ready")
    await lock.lost.wait()
    print_state(lock)
    await print_outcome(lambda: anext(changes))
    await print_outcome(lambda: client.set("k", "moved"))


async def client_precedes_its_cluster(client):
    await print_outcome(client.status)
    await hold_during_pause(client)


async def scan_has_limit(client):
    for options in {"limit": 3}, {"limit": 3, "page_size": 2}, {"limit": 2, "reverse": True}, {"limit": 100}:
        print(*[item.key.decode() async for item in client.scan("p/", **options)])


async def set_if_absent(client):
    await print_outcome(lambda: client.set("k", "first", if_absent=True))
    await print_outcome(lambda: client.set("k", "second", if_absent=True))
    print((await client.get("k")).value.decode())


async def wrong_port_is_not_blamed_on_key(client):
    await print_failure(client.get("k", timeout=2))


async def outage_is_logged(client):
    logging.basicConfig(stream=sys.stdout)
    await client.get("k")
    print("ready")
    await pause()


async def contender(client):
    mode, ttl_ms, wait_ms = (await pause()).split()
    limit = int(mode.removeprefix("limit=")) if mode.startswith("limit=") else None
    try:
        lock = await client.lock("job", limit=limit, shared=mode == "shared", ttl=int(ttl_ms) / 1000,
                                 wait=None if wait_ms == "-1" else int(wait_ms) / 1000).acquire()
    except Error as error:
        print(error.code, error.reply["message"])
        return
    print("held", lock.token)
    if await pause() == "loss":
        await lock.lost.wait()
    await print_outcome(lock.release)


async def crowd(client):
    async def hold():
        async with client.lock("job", limit=1, ttl=600):
            print("held")
            await pause()

    await asyncio.gather(*(hold() for _ in range(int(await pause()))))


async def registration(client):
    async with await client.register("web/a", "up", ttl=600):
        print("ready")
        await pause()
    print("closed")


async def until_true(call):
    while True:
        with suppress(Error):
            if await call():
                return
        await asyncio.sleep(0.1)


async def application(client):
    key = "shop/python"
    lock = await client.lock(key, ttl=600).acquire()
    changes = client.watch(key)
    await changes.begun()
    copy = await client.local_copy("shop/")
    print("ready")
    while value := (await asyncio.to_thread(sys.stdin.readline)).strip().encode():
        while True:
            await until_true(lambda: client.set(key, value))
            try:
                while (await anext(changes)).value != value:
                    pass
                break
            except Error as error:
                print(error.code)
                changes = client.watch(key)

        async def is_copied():
            return (item := copy.get(key)) and item.value == value

        await until_true(is_copied)
        if not lock.held:
            print("lost")
            with suppress(Error):
                await lock.release()
            lock = await client.lock(key, ttl=600).acquire()
        print("works")


async def main():
    sys.stdout.reconfigure(line_buffering=True)
    async with Client(timeout=60) as client:
        await globals()[sys.argv[1]](client)


asyncio.run(main())
