# SPDX-License-Identifier: MPL-2.0
"""Registrations, semaphores, connection states and the test kit. clients_test.py runs this file with RAFTBUS_BIN."""

import asyncio
import inspect
import itertools
import os
import pathlib
import signal
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from raftbus import Client, Error, SyncClient, Txn
from raftbus.testing import Cluster


def eventually(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "the condition has not become true"
        time.sleep(0.05)


class WithCluster(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster())
        self.client = self.cluster.client(timeout=30)


class Registrations(WithCluster):
    def test_the_key_returns_after_each_kind_of_loss(self):
        def lease():
            return self.client.ttl("web/a").lease

        with self.client.register("web/a", "10.0.0.7", ttl=30):
            for lose in lambda: self.client.delete("web/a"), lambda: self.cluster.expire(lease()):
                with self.client.watch("web/a") as changes:
                    lose()
                    self.assertEqual([change.value for change in itertools.islice(changes, 2)], [None, b"10.0.0.7"])
            self.client.set("web/a", "from a backup", keep_ttl=True)
            self.client.incarnate()
            eventually(lambda: self.client.get("web/a").value == b"10.0.0.7")
            eventually(lambda: len(self.client.leases()) == 1)
        self.assertEqual((self.client.get("web/a"), self.client.leases()), (None, []))

    def test_it_outlasts_an_outage_that_is_longer_than_its_ttl(self):
        with self.client.register("web/a", "up", ttl=2):
            written = self.client.get("web/a").revision
            self.cluster.kill(1)
            time.sleep(2.1)
            self.cluster.start(1)
            eventually(lambda: (item := self.client.get("web/a")) and item.revision > written)

    def test_a_successor_takes_the_key_over(self):
        old = self.client.register("web/a", "old", ttl=30)
        with self.client.register("web/a", "new", ttl=30):
            taken = self.client.get("web/a")
            old.close()
            self.assertEqual((self.client.get("web/a"), taken.value), (taken, b"new"))

    def test_a_refused_first_write_leaves_no_lease(self):
        self.assertRaisesRegex(Error, "^TOO_LARGE", self.client.register, "k" * 100_000, "")
        eventually(lambda: not self.client.leases())


class LocalCopies(WithCluster):
    def test_a_copy_waits_for_a_revision(self):
        with self.client.local_copy("a/") as copy:
            copy.wait_for(self.client.set("a/1", "own"))
            self.assertEqual(copy.get("a/1").value, b"own")
            copy.wait_for(outside := self.client.set("b/1", "outside"))
            self.assertRaisesRegex(Error, "^TIMEOUT", copy.wait_for, outside + 1000, timeout=0.05)
        self.assertRaisesRegex(Error, "^CLOSED", copy.wait_for, outside)

    def test_its_age_grows_only_during_an_outage(self):
        with self.client.local_copy("a/") as copy:
            self.cluster.kill(1)
            eventually(lambda: copy.age > 3)
            self.cluster.start(1)
            eventually(lambda: copy.age < 2.5)

    def test_its_age_covers_a_backlog(self):
        async def follow():
            async with Client(self.cluster.endpoints, key="none") as client, await client.local_copy("a/") as copy:
                # These calls block the event loop, so the changes pile up.
                written = {self.client.set("a/1", bytes(1 << 20)): time.monotonic() for _ in range(20)}
                async for _ in copy.updates():
                    if not (missing := [moment for revision, moment in written.items() if revision > copy.revision]):
                        return
                    lag = time.monotonic() - missing[0]
                    self.assertGreaterEqual(copy.age, lag)

        asyncio.run(follow())

    def test_updates_with_a_timeout_continue_after_an_empty_one(self):
        with self.client.local_copy("a/") as copy, copy.updates(timeout=0.05) as updates:
            self.assertEqual([update.changed for update in itertools.islice(updates, 2)], [[], []])
            self.client.set("a/1", "")
            self.assertEqual(next(filter(lambda update: update.changed, updates)).changed[0].key, b"a/1")


class Semaphores(WithCluster):
    def test_bad_arguments_are_refused(self):
        for options in {"limit": 2, "shared": True}, {"limit": "2"}, {"limit": True}, {"shared": "no"}:
            self.assertRaises(TypeError, self.client.lock, "job", **options)
        self.assertRaisesRegex(ValueError, "from 1 to", self.client.lock, "job", limit=0)
        for name in "job\0queue/holder/1", b"job\0queue/":
            self.assertRaisesRegex(ValueError, "must not contain", self.client.lock, name)

    def test_a_lock_needs_a_positive_ttl(self):
        for ttl, limit in itertools.product((0, -1, float("inf")), (None, 2)):
            self.assertRaisesRegex(ValueError, "^ttl must be", self.client.lock, "job", ttl=ttl, limit=limit)

    def test_a_wait_that_has_already_passed_allows_one_attempt(self):
        with self.client.lock("job", limit=1, wait=-1):
            self.assertRaisesRegex(Error, "^LOCK_HELD", self.client.lock("job", limit=1, wait=-1).acquire)

    def test_each_holder_has_its_own_guard(self):
        with self.client.lock("job", limit=2) as first:
            with self.client.lock("job", limit=2) as second:
                self.assertTrue(self.client.txn(Txn(first.guard, second.guard)))
            self.assertEqual([self.client.txn(Txn(lock.guard)).succeeded for lock in (first, second)], [True, False])

    def test_a_cancelled_waiter_leaves_the_queue(self):
        async def cancel():
            async with Client(self.cluster.endpoints, key="none") as client:
                async with client.lock("job", limit=1):
                    for requests, turns in itertools.product(range(4), range(10)):  # The cancellation meets each step.
                        waiter = asyncio.create_task(client.lock("job", shared=True, ttl=600).acquire())
                        for _ in range(requests):
                            await client.noop()
                        for _ in range(turns):
                            await asyncio.sleep(0)
                        waiter.cancel()
                        await asyncio.wait([waiter])
                await asyncio.to_thread(eventually, lambda: not self.client.count("lock/"))

        asyncio.run(cancel())

    def test_a_burst_of_brief_readers_needs_few_requests(self):
        async def burst():
            async def read():
                async with client.lock("job", shared=True, ttl=600):
                    pass

            async with Client(self.cluster.endpoints, key="none", timeout=60) as client:
                before = await client.noop()
                await asyncio.gather(*(read() for _ in range(100)))
                self.assertLess(await client.noop() - before, 10 * 100)

        asyncio.run(burst())

    def test_a_free_place_is_not_refused_to_concurrent_attempts(self):
        async def attempt():
            async with Client(self.cluster.endpoints, key="none") as client:
                locks = [client.lock("job", limit=20, wait=0) for _ in range(30)]
                results = await asyncio.gather(*(lock.acquire() for lock in locks), return_exceptions=True)
                self.assertEqual([result.code for result in results if isinstance(result, Error)], 10 * ["LOCK_HELD"])

        asyncio.run(attempt())


class Connections(unittest.TestCase):
    def test_a_program_sees_each_state(self):
        with Cluster(3) as cluster, cluster.client().connection_states() as states:
            self.assertIn("connected", states)
            cluster.kill(1)
            cluster.kill(2)
            self.assertIn("no_leader", states)
            cluster.kill(3)
            self.assertIn("unreachable", states)
            self.assertEqual((late := cluster.client()).connection_state(), "unreachable")
            cluster.heal()
            self.assertIn("connected", states)
            late.close()
            self.assertRaisesRegex(Error, "^CLOSED", late.connection_state)

    def test_watches_leave_a_node_that_is_cut_off(self):
        """The node itself would end them only after 20 seconds."""
        with Cluster(3) as cluster, ThreadPoolExecutor() as threads:
            client, leader = cluster.client(timeout=30), cluster.leader()
            holder = client.lock("job", limit=1, ttl=600).acquire()
            waiter = threads.submit(client.lock("job", limit=1, ttl=600, wait=18).acquire)
            eventually(lambda: client.count("lock/job\0queue/waiter/"))
            with client.local_copy("k") as copy, client.watch("k", prev=True) as needs_history:
                cluster.cut(leader)
                holder.release()
                copy.wait_for(client.set("k", "new"), timeout=15)
                self.assertTrue(waiter.result().held)
                cluster.heal()
                self.assertEqual(next(needs_history).value, b"new")


class Help(unittest.TestCase):
    def test_a_blocking_client_shows_its_own_return_types(self):
        for method in SyncClient.scan, SyncClient.pages, SyncClient.connection_states, SyncClient.watch:
            self.assertRegex(str(inspect.signature(method)), r"-> [\w.]*Stream\[")


class Kit(unittest.TestCase):
    def test_a_leader_that_is_cut_off_or_paused_is_replaced(self):
        with Cluster(3) as cluster, Cluster() as other:
            other.client(timeout=30).set("k", "elsewhere")
            for fault in cluster.cut, cluster.pause:
                fault(leader := cluster.leader())
                eventually(lambda: cluster.leader() != leader)
                cluster.heal()
            self.assertIsNone(cluster.client(timeout=30).get("k"))
            self.assertRaisesRegex(RuntimeError, "^kill 4", cluster.kill, 4)
        self.assertFalse(cluster.directory.exists())

    def test_nothing_outlasts_a_test_that_is_killed(self):
        program = "import raftbus.testing as t\nc = t.Cluster()\nc.pause(1)\nprint(c.directory, flush=True)\ninput()"
        with subprocess.Popen([sys.executable, "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True, start_new_session=True) as test:
            directory = pathlib.Path(test.stdout.readline().strip())
            self.assertLess(sum(file.stat().st_blocks * 512 for file in directory.rglob("*")), 5 << 20)
            os.killpg(test.pid, signal.SIGKILL)
        eventually(lambda: not directory.exists())
        self.assertNotIn(directory.name, subprocess.check_output(["ps", "-eww", "-o", "args"], text=True))

    def test_a_missing_program_is_named(self):
        self.assertRaisesRegex(FileNotFoundError, "set RAFTBUS_BIN", Cluster, program="/nonexistent")

    def test_an_error_is_built_from_its_code(self):
        self.assertEqual([(error.code, error.executed) for error in map(Error, ["NO_LEADER", "TIMEOUT"])],
                         [("NO_LEADER", "no"), ("TIMEOUT", "unknown")])


if __name__ == "__main__":
    unittest.main()
