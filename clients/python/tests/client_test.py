# SPDX-License-Identifier: MPL-2.0
"""The package against the real cluster and the lossy proxy of tests/system/client_libraries/clients_test.py.

Owns: what the package promises, except across failing nodes, which is the torture's part.
"""

import asyncio
import contextlib
import os
import unittest
from concurrent.futures import ThreadPoolExecutor

from raftbus import (Appended, Client, Counted, Deleted, DeletedKeys, Error, Incremented, Item,
                     Lifetime, Op, Page, SyncClient, Txn, VersionedItem, When, Written)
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

    async def test_versions_comparisons_and_nested_transactions(self):
        client = self.client
        await client.set_config("key-versions", 1)
        await client.set_config("history-revisions", 10_000)
        self.assertEqual(await client.grant_lease(600, id=77), 77)
        created = await client.set("v/a", "1")
        revision = await client.set("v/a", "2", lease=77)
        item = VersionedItem(b"v/a", b"2", revision, created, 2, 77)
        self.assertEqual(await client.get("v/a", with_version=True), item)
        self.assertEqual(await first(1, client.scan("v/", with_version=True)), [item])
        self.assertEqual((await client.sorted_keys("v/", by="created")).items,
                         [VersionedItem(b"v/a", b"", revision, created, 2, 77)])
        self.assertEqual(await client.lease_keys(77), [b"v/a"])
        inner = Txn(When.compare_range("v/", "v0", "value", "<", "2")).otherwise(Op.get("v/a"))
        result = await client.txn(Txn(When.compare("v/a", "version", ">", 1)).then(Op.txn(inner)))
        self.assertEqual(result.results[0].results, [Item(b"v/a", b"2", revision)])
        changes = client.watch(start="v/", end="v0", after=created - 1, with_version=True)
        self.assertEqual([change.version for change in await first(2, changes)], [1, 2])
        await client.compact(revision)
        with self.fails("COMPACTED"):
            await client.get("v/a", at=created)
        await client.revoke_lease(77)
        for name in "key-versions", "history-revisions":
            await client.unset_config(name)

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

    async def test_a_value_changes_while_its_key_keeps_its_lifetime(self):
        lease = await self.client.grant_lease(600)
        await self.client.set("kept", "1", lease=lease)
        await self.client.set("kept", "2", keep_ttl=True)
        self.assertEqual((await self.client.swap("kept", "3", keep_ttl=True)).previous.value, b"2")
        done = await self.client.txn(Txn().then(
            Op.set("kept", "4", keep_ttl=True), Op.ttl("kept"), Op.set("kept", "5", ttl=90),
            Op.swap("kept", "6", keep_ttl=True), Op.ttl("kept"), Op.ttl("never set")))
        self.assertEqual(done.results[1].lease, lease)
        self.assertEqual(done.results[4:], [Lifetime(90, None), None])
        self.assertTrue(0 < (await self.client.ttl("kept")).ttl <= 90)
        await self.client.set("kept", "7")
        self.assertEqual(await self.client.ttl("kept"), Lifetime(None, None))
        self.assertIsNone(await self.client.ttl("never set"))
        await self.client.revoke_lease(lease)

    async def test_an_http_url_is_an_endpoint(self):
        async with Client(NODES[0].replace("tcp://", "http://") + "/", timeout=30) as client:
            self.assertGreater(await client.noop(), 0)
        for url in "https://host:1", "http://host:1/v3":
            self.assertRaisesRegex(ValueError, url, Client, url)

    async def test_each_step_of_a_transaction_has_its_result(self):
        done = await self.client.txn(Txn(When.present("x"), When.revision("x", 0)).otherwise(
            Op.set("x", "1"), Op.get("x"), Op.scan("x"), Op.delete("x"), Op.get("x")))
        item = Item(b"x", b"1", at := done.revision)
        self.assertEqual(done.results, [at, item, Page([item], False), Deleted(at, True), None])

    async def test_steps_on_ranges_numbers_and_previous_values(self):
        old = Item(b"r/a", b"1", since := await self.client.set("r/a", "1"))
        lease = await self.client.grant_lease(600)
        conditions = When.unchanged("r/", since), When.count("r/", 1), When.alive(lease)
        done = await self.client.txn(Txn(*conditions).then(
            Op.swap("r/a", "2", lease=lease), Op.increment("r/a", -5), Op.append("r/a", "0"),
            Op.set_sequential("r/", ""), Op.count("r/"), Op.scan("r/", limit=1, reverse=True),
            Op.take("r/a"), Op.delete_range(start="r/", end="r0")))
        new = Item(b"r/a", b"-30", at := done.revision)
        self.assertEqual(done.results, [
            Written(b"r/a", at, old), Incremented(at, -3), Appended(at, 3),
            Written(b"r/%016d" % at, at, None), Counted(2), Page([new], True),
            Written(b"r/a", at, new), DeletedKeys(at, 1)])
        await self.client.revoke_lease(lease)
        for condition in conditions:
            self.assertFalse((await self.client.txn(Txn(condition))).succeeded)

    async def test_previous_values_and_the_past(self):
        await self.client.request("CONFIG", name="history-revisions", value=1000)
        self.addAsyncCleanup(self.client.request, "CONFIG", name="history-revisions")
        one = await self.client.swap("h", "1")
        two = await self.client.swap("h", "2", if_revision=one.revision)
        gone = await self.client.take("h", if_value="2")
        items = [Item(b"h", b"1", one.revision), Item(b"h", b"2", two.revision)]
        self.assertEqual([one.previous, two.previous, gone.previous], [None, *items])
        self.assertEqual(await self.client.get("h", at=one.revision), items[0])
        self.assertEqual(await self.client.count("h", at=two.revision), Counted(1, two.revision))
        history = await self.client.history("h", limit=2)
        self.assertEqual(([c.value for c in history.changes], history.more), ([None, b"2"], True))
        change, = await first(1, self.client.watch("h", after=one.revision - 1, prev=True,
                                                   only="delete"))
        self.assertEqual((change.revision, change.previous), (gone.revision, items[1]))

    async def test_pages_are_of_one_revision_unless_told_otherwise(self):
        for one_revision, reverse in (True, False), (True, True), (False, True):
            keys = [(await self.client.set_sequential("v/", "")).key for _ in range(3)]
            pages = self.client.pages("v/", page_size=1, reverse=reverse, one_revision=one_revision)
            found = (await anext(pages)).items
            self.assertEqual((await self.client.delete_range("v/")).count, 3)
            found += [item async for page in pages for item in page.items]
            self.assertEqual([item.key for item in found],
                             sorted(keys, reverse=reverse)[:3 if one_revision else 1])

    async def test_pages_come_from_one_node_though_another_one_leads(self):
        await asyncio.gather(self.client.set("w/1", ""), self.client.set("w/2", ""))
        async with Client(NODES, timeout=30) as client, asyncio.timeout(30):
            while (status := await client.status())["role"] != "leader":
                pass
            items = client.scan("w/", page_size=1)
            await anext(items)
            while (await client.status())["node"] == status["node"]:
                await self.client.elect(status["node"] % 3 + 1)
            await client.delete("w/2")
            self.assertEqual((await anext(items)).key, b"w/2")

    async def test_leases_are_granted_renewed_listed_and_revoked(self):
        lease = await self.client.grant_lease(600)
        await self.client.set("leased", "", lease=lease)
        self.assertEqual(await self.client.renew_lease(lease), 600)
        listed, = [one for one in await self.client.leases() if one.lease == lease]
        self.assertTrue(0 < listed.left <= listed.ttl == 600 and listed.keys == 1, listed)
        self.assertEqual(await self.client.renew_leases([lease, 1 << 50]), [1 << 50])
        self.assertEqual((await self.client.revoke_lease(lease)).count, 1)
        with self.fails("LEASE_EXPIRED"):
            await self.client.set("leased", "", lease=lease)

    async def test_a_lease_is_kept_alive_until_it_is_lost(self):
        with self.fails("LEASE_EXPIRED", "unknown"):
            async with self.client.lease(3) as lease:
                after = await self.client.set("timer", "", ttl=3.2)
                await first(1, self.client.watch("timer", after=after))
                self.assertTrue(lease.alive and (await self.client.txn(Txn(lease.guard))).succeeded)
                await self.client.revoke_lease(lease.id)
                await asyncio.wait_for(lease.lost.wait(), 30)
                self.assertFalse(lease.alive)

    async def test_a_scan_ends_with_its_prefix(self):
        keys = [b"s\xff", b"s\xff\0", b"s\xff\xff", b"t", b"\xff", b"\xff" * 4096]
        await asyncio.gather(*(self.client.set(key, "") for key in keys))
        for prefix, found in (b"s\xff", keys[:3]), (b"\xff", keys[4:]):
            self.assertEqual([i.key async for i in self.client.scan(prefix, page_size=1)], found)

    async def test_a_write_is_executed_once_though_thousands_want_to_pass_it(self):
        await self.lossy.noop()
        revision, number, text, *_ = await asyncio.gather(
            self.lossy.set("a/lost-once", "", if_revision=0),
            self.lossy.increment("n/lost-once", -2), self.lossy.append("p/lost-once", "abc"),
            *(self.lossy.noop() for _ in range(2000)))
        self.assertEqual((number.value, text.size), (-2, 3))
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
        self.assertRaisesRegex(ValueError, "exactly one line .server", Client, key=__file__)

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
