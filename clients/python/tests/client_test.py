# SPDX-License-Identifier: MPL-2.0
"""The package against the real cluster and the lossy proxy of tests/system/clients_test.py.

Owns: what the package promises, except across failing nodes, which is the torture's part.
"""

import asyncio
import contextlib
import os
import unittest
from concurrent.futures import ThreadPoolExecutor

from raftbus import Client, Deleted, Error, Item, Op, Page, SyncClient, Txn, When
from raftbus._link import UNREAD_BYTES_MAX

NODES = os.environ["RAFTBUS_ENDPOINTS"].split(",")
PROXY = os.environ["LOSSY_PROXY"]


async def first(count, items):
    async with asyncio.timeout(30), contextlib.aclosing(items):
        return [await anext(items) for _ in range(count)]


class Clients(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.client = await self.enterAsyncContext(Client(timeout=30))
        self.lossy = await self.enterAsyncContext(
            Client(PROXY, key="proxy.key", discover=False, timeout=30))

    @contextlib.contextmanager
    def fails(self, code, executed="no"):
        with self.assertRaises(Error) as caught:
            yield
        self.assertRegex(str(caught.exception), rf"^{code}: .*\(executed: {executed}\)")

    async def test_keys_and_conditions(self):
        revision = await self.client.set(b"k\xff", b"\0", if_revision=0)
        for condition in {"if_revision": 0}, {"if_value": ""}:
            with self.fails("CONDITION_FAILED"):
                await self.client.set(b"k\xff", "", **condition)
            with self.fails("CONDITION_FAILED"):
                await self.client.delete(b"k\xff", **condition)
        self.assertEqual(await self.client.get(b"k\xff"), Item(b"k\xff", b"\0", revision))
        self.assertTrue((await self.client.delete(b"k\xff")).found)
        self.assertIsNone(await self.client.get(b"k\xff"))
        with self.fails("TOO_LARGE"):
            await self.client.set("k", bytes(17 << 20))

    async def test_each_step_of_a_transaction_has_its_result(self):
        done = await self.client.txn(Txn(When.present("x"), When.revision("x", 0)).otherwise(
            Op.set("x", "1"), Op.get("x"), Op.scan("x"), Op.delete("x"), Op.get("x")))
        item = Item(b"x", b"1", at := done.revision)
        self.assertEqual(done.results, [at, item, Page([item], False), Deleted(at, True), None])

    async def test_a_scan_ends_with_its_prefix(self):
        keys = [b"s\xff", b"s\xff\0", b"s\xff\xff", b"t", b"\xff", b"\xff" * 4096]
        await asyncio.gather(*(self.client.set(key, "") for key in keys))
        for prefix, found in (b"s\xff", keys[:3]), (b"\xff", keys[4:]):
            self.assertEqual([i.key async for i in self.client.scan(prefix, page_size=1)], found)

    async def test_a_write_is_executed_once_though_thousands_want_to_pass_it(self):
        await self.lossy.noop()
        revision, *_ = await asyncio.gather(self.lossy.set("a/lost-once", "", if_revision=0),
                                            *(self.lossy.noop() for _ in range(2000)))
        self.assertEqual((await self.client.get("a/lost-once")).revision, revision)

    async def test_a_write_without_a_reply_is_unknown(self):
        await self.lossy.noop()
        with self.fails("TIMEOUT", "unknown"):
            await self.lossy.set("b/lost", "", timeout=0.01)

    async def test_only_a_write_without_doubt_moves_to_a_new_session(self):
        changes = self.client.watch("c/lost", after=await self.client.noop())
        doubtful = asyncio.create_task(self.lossy.set("c/lost", ""))
        await anext(changes)
        await self.client.incarnate()
        self.assertGreater(await self.client.noop(), 1 << 40)
        with self.fails("SESSION_EXPIRED", "unknown"):
            await doubtful
        with self.fails("(BAD_REVISION|COMPACTED)"):
            await first(1, changes)

    async def test_a_missing_key_is_named(self):
        async with Client(PROXY, timeout=0.05) as client, asyncio.timeout(30):
            said = ""
            while "the key may be missing or wrong" not in said:  # until a handshake has failed
                said = str(*await asyncio.gather(client.noop(), return_exceptions=True))
                self.assertRegex(said, "^UNREACHABLE.*executed: no")
        self.assertRaisesRegex(ValueError, "server, public and secret", Client, key=__file__)

    async def test_a_watch_fills_gaps_within_a_revision(self):
        keys = [b"g/%d" % i for i in range(8)]
        done = await self.client.txn(Txn().then(*(Op.set(key, "") for key in keys)))
        changes = await first(8, self.lossy.watch(prefix="g/", after=done.revision - 1))
        self.assertEqual([change.key for change in changes], keys)

    async def test_an_unread_watch_is_cancelled_and_continues_later(self):
        async with Client(NODES[0], discover=False, timeout=30) as client:
            changes = client.watch("big", after=await client.set("big", "") - 1)
            await anext(changes)
            count = (UNREAD_BYTES_MAX >> 20) + 2
            revisions = [await client.set("big", bytes(1 << 20)) for _ in range(count)]
            async with asyncio.timeout(30):
                while (await client.request("KEEPALIVE"))["watches"]:
                    pass
            self.assertEqual([c.revision for c in await first(count, changes)], revisions)
        pieces = [piece async for piece in self.client.backup(NODES[1])]
        self.assertEqual(sum(len(piece["bytes"]) for piece in pieces), pieces[0]["size"])

    async def test_a_lock_is_renewed_until_it_is_lost(self):
        with self.fails("LOCK_LOST", "unknown"):
            async with self.client.lock("l", ttl=3) as lock:
                with self.fails("LOCK_HELD"):
                    await self.enterAsyncContext(self.client.lock("l", wait=0.01))
                renewal, = await first(1, self.client.watch("lock/l", after=lock.token))
                self.assertEqual(renewal.event, "set")
                await self.client.delete("lock/l")
                await asyncio.wait_for(lock.lost.wait(), 30)
                self.assertFalse(lock.held or (await self.client.txn(Txn(lock.guard))).succeeded)

    def test_threads_take_turns_at_a_lock_and_end_with_the_client(self):
        def hold(_):
            with client.lock("turns") as lock:
                tokens.append(lock.token)
                client.noop()
                tokens.append(lock.token)

        tokens = []
        with ThreadPoolExecutor(5) as pool, SyncClient(timeout=30) as client:
            watching = pool.submit(next, client.watch("quiet"))
            list(pool.map(hold, range(8)))
        self.assertEqual(tokens, sorted(2 * list(set(tokens))))
        with self.fails("CLOSED"):
            watching.result()

    def test_the_ops_of_the_cluster(self):
        self.assertEqual([n for n in vars(Client) if n[0] != "_" and n not in vars(SyncClient)], [])
        client = self.enterContext(SyncClient(NODES[0], timeout=30))
        self.assertEqual([client.status(at)["node"] for at in NODES], [1, 2, 3])
        self.assertIn(client.elect(client.heartbeat()["leader"]), [1, 2, 3])
        self.assertEqual(len(client.log(limit=1)["entries"]), 1)
        self.assertGreater(client.snapshot(NODES[0]), 0)
        self.assertEqual(client.demote_member(3, learner=True)[2].kind, "learner")
        self.assertEqual(client.promote_member(3)[2].kind, "voter")
        client.add_member(9, peer="tcp://127.0.0.1:1", client="tcp://127.0.0.1:2", learner=True)
        self.assertEqual(client.update_member(9, peer="tcp://127.0.0.1:3")[3].peer[-2:], ":3")
        self.assertEqual(len(client.remove_member(9)), 3)
        self.assertEqual(client.members()[0].client, NODES[0])


if __name__ == "__main__":
    unittest.main()
