# SPDX-License-Identifier: MPL-2.0
"""Elections and local copies. tests/system/client_libraries/clients_test.py runs this file against one node."""

import asyncio
import unittest
from concurrent.futures import ThreadPoolExecutor

from raftbus import Client, Error, Op, SyncClient, Txn


def summary(update):
    return [(item.key, item.value) for item in update.changed], [item.key for item in update.deleted]


class WithClient(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.client = await self.enterAsyncContext(Client(timeout=30))


class Elections(WithClient):
    async def test_the_next_candidate_leads_after_a_loss(self):
        election = self.client.election("boss")
        leaders = election.observe()
        self.assertIsNone(await anext(leaders))
        ann = await election.campaign("ann", ttl=3)
        self.assertEqual([await anext(leaders), await election.leader()], [b"ann", b"ann"])
        with self.assertRaisesRegex(Error, "^LOCK_HELD.*value=ann"):
            await self.client.lock("boss", wait=0).acquire()
        candidate = asyncio.create_task(election.campaign(b"\xff value=bob"))
        await anext(self.client.watch("lock/boss", after=ann.token))  # a renewal is no news to the observer
        await self.client.delete("lock/boss")
        await ann.lost.wait()
        async with await candidate as bob:
            self.assertGreater(bob.token, ann.token)
            self.assertEqual([bool(await self.client.txn(Txn(one.guard))) for one in (ann, bob)], [False, True])
            self.assertEqual(await anext(leaders) or await anext(leaders), b"\xff value=bob")
        self.assertIsNone(await anext(leaders))
        await leaders.aclose()

    async def test_a_value_must_be_small_data(self):
        for value in None, bytes(1025):
            with self.assertRaises((TypeError, ValueError)):
                await self.client.election("refused").campaign(value)

    def test_a_blocking_campaign_leads_when_it_returns(self):
        with SyncClient(timeout=30) as client, client.election("sync").observe() as leaders:
            election = client.election("sync")
            self.assertIsNone(next(leaders))
            leadership = election.campaign(7)
            self.assertEqual([next(leaders), election.leader()], [b"7", b"7"])
            self.assertRaisesRegex(Error, "^LOCK_HELD", election.campaign, "late", wait=0)
            with leadership:
                self.assertTrue(leadership.held)
            self.assertIsNone(next(leaders))


class LocalCopies(WithClient):
    async def test_updates_begin_with_all_items_and_merge_for_a_slow_reader(self):
        await self.client.txn(Txn().then(Op.set("a/1", "1"), Op.set("a/2", "2"), Op.set("a0", "outside")))
        async with await self.client.local_copy("a/") as copy:
            before, slow, quick = copy.snapshot(), copy.updates(), copy.updates()
            for reader in slow, quick:
                self.assertEqual(summary(await anext(reader)), ([(b"a/1", b"1"), (b"a/2", b"2")], []))
            await self.client.txn(Txn().then(Op.set("a/1", "new"), Op.set("a/3", "brief")))
            self.assertEqual(summary(await anext(quick)), ([(b"a/1", b"new"), (b"a/3", b"brief")], []))
            done = await self.client.txn(Txn().then(Op.delete("a/2"), Op.delete("a/3")))
            self.assertEqual(summary(await anext(quick)), ([], [b"a/2", b"a/3"]))
            self.assertEqual(summary(await anext(slow)), ([(b"a/1", b"new")], [b"a/2"]))
            self.assertEqual((copy.revision, copy.get("a/2")), (done.revision, None))
            self.assertEqual((list(before), before["a/1"].value, "a/2" in before), ([b"a/1", b"a/2"], b"1", True))
        self.assertEqual([update async for update in quick], [])
        self.assertRaisesRegex(Error, "^CLOSED", copy.get, "a/1")

    async def test_a_key_outside_the_prefix_is_refused(self):
        async with await self.client.local_copy("config/") as copy:
            for read in copy.get, copy.snapshot().get, copy.snapshot().__contains__:
                self.assertFalse(read("config/absent"))
                self.assertRaisesRegex(ValueError, "outside the prefix", read, "limit")

    async def test_a_copy_repairs_itself(self):
        """The blocking calls keep the copy from seeing anything before its history is gone."""
        other = self.enterContext(SyncClient(timeout=30))
        for prefix, end_history in ("c/", lambda: other.compact(other.noop())), ("r/", other.incarnate):
            other.txn(Txn().then(*(Op.set(prefix + key, "old") for key in ("changed", "deleted", "same"))))
            async with await self.client.local_copy(prefix) as copy:
                other.txn(Txn().then(Op.set(prefix + "changed", "new"), Op.delete(prefix + "deleted")))
                end_history()
                updates = copy.updates()
                await anext(updates)
                self.assertEqual(summary(await anext(updates)),
                                 ([(prefix.encode() + b"changed", b"new")], [prefix.encode() + b"deleted"]))
                await self.client.set(prefix + "later", "")
                self.assertEqual(summary(await anext(updates)), ([(prefix.encode() + b"later", b"")], []))

    def test_a_thread_never_sees_a_part_of_a_revision(self):
        def write():
            for number in range(30):
                client.txn(Txn().then(*(Op.set(f"t/{key}", number) for key in range(100))))

        with SyncClient(timeout=30) as client, client.local_copy("t/") as copy, ThreadPoolExecutor(1) as pool:
            writing = pool.submit(write)
            for _ in copy.updates():
                snapshot = copy.snapshot()
                self.assertIn([item.revision for item in snapshot.values()], ([], 100 * [snapshot.revision]))
                if snapshot and snapshot["t/0"].value == b"29":
                    copy.close()
            writing.result()

    def test_a_copy_whose_client_is_closed_is_not_read(self):
        with SyncClient(timeout=30) as client:
            copy = client.local_copy("x/")
        self.assertRaisesRegex(Error, "^CLOSED", copy.snapshot)
        copy.close()


if __name__ == "__main__":
    unittest.main()
