# SPDX-License-Identifier: MPL-2.0
"""The package as programs really use it: arguments in other forms, forks, signals, cancellation.

tests/system/client_libraries/clients_test.py runs it against one node with authentication.
"""

import ast
import asyncio
import gc
import graphlib
import inspect
import json
import os
import pathlib
import subprocess
import sys
import textwrap
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from unittest import mock

import msgpack
import zmq

import raftbus
from raftbus import Client, Error, Op, Quota, SyncClient, Txn, When, _calls, _inbox, _link, _loop_thread, _nodes

PACKAGE = pathlib.Path(raftbus.__file__).parent


def eventually(condition):
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline, "the condition did not become true"
        time.sleep(0.01)


class WithClient(unittest.TestCase):
    def setUp(self):
        self.client = self.enterContext(SyncClient(timeout=30))

    def run_program(self, text):
        done = subprocess.run([sys.executable, "-c", textwrap.dedent(text)], capture_output=True,
                              text=True, timeout=60, check=False)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return done.stdout.split()


class Arguments(WithClient):
    def test_a_name_in_bytes_is_the_same_lock(self):
        with self.client.lock("job"):
            for name in b"job", bytearray(b"job"), pathlib.Path("job"):
                self.assertRaisesRegex(Error, "^LOCK_HELD",
                                       self.client.lock(name, wait=False).acquire)

    def test_a_failed_transaction_is_false(self):
        self.assertFalse(self.client.txn(Txn(When.present("absent"))))
        self.assertTrue(self.client.txn(Txn(When.present("absent", False))))

    def test_results_are_valid_arguments(self):
        count = self.client.increment("count", 7).value
        with self.client.lease(timedelta(minutes=10)) as lease:
            self.client.set("count", count + 1, if_value=count, lease=lease)
            self.assertTrue(self.client.txn(Txn(When.value("count", 8), When.alive(lease))))
            listed, = (one for one in self.client.leases() if one.lease == lease.id)
            self.assertEqual(self.client.renew_lease(listed), 600)
        self.assertIsNone(self.client.get("count"))
        self.assertEqual(self.client.elect(self.client.members()[0]), 1)

    def test_an_ambiguous_argument_is_refused(self):
        client = self.client
        for call in (lambda: SyncClient([]), lambda: client.lock(None),
                     lambda: client.lock(object()), lambda: Txn(Op.set("refused", "v")),
                     lambda: Txn().then(When.present("k")), lambda: client.status("1,2"),
                     lambda: client.set("refused", "v", ttl=True),
                     lambda: client.set("refused", "v", lease=client.lease()),
                     lambda: client.set("refused", "v", timeout=float("nan"))):
            self.assertRaises((TypeError, ValueError), call)
        self.assertIsNone(client.get("refused"))

    def test_a_mistake_that_would_be_silent_is_refused(self):
        async def coroutine():
            pass

        client = self.client
        client.set("compared", "1")
        for call in (lambda: client.get("compared") == b"1", lambda: client.count("absent") == 0,
                     lambda: client.increment("compared") != 2, lambda: client.delete("absent") == 0,
                     lambda: client.ttl("compared") == -1, lambda: client.txn(Txn()) == 1,
                     lambda: bool(client.lock("untaken")), lambda: client.lock("untaken")(coroutine),
                     lambda: client.set("refused", "v", if_absent=True, if_value="v"),
                     lambda: client.set("refused", "v", if_absent=None),
                     lambda: client.request("SET", key="refused", value="v", if_revision=None)):
            self.assertRaises(TypeError, call)
        self.assertRaises(ValueError, list, client.scan("", limit=0))
        self.assertFalse(client.increment("zero", 0) or client.sorted_keys("absent") or client.history("absent"))
        self.assertFalse(client.txn(Txn().then(Op.take("absent"))).results[0])
        self.assertTrue(client.swap("new", "v", if_absent=True))

    def test_a_read_may_omit_one_bound(self):
        keys = [b"\1a", b"\1b", b"\xfea", b"\xfeb"]
        for key in keys:
            self.client.set(key, "")
        for bound, found in ({"end": b"\2"}, keys[:2]), ({"start": b"\xfe"}, keys[2:]):
            self.assertEqual([item.key for item in self.client.scan(**bound, page_size=1)], found)
            self.assertEqual(self.client.count(**bound).count, 2)

    def test_a_key_for_a_node_without_authentication_is_named(self):
        with zmq.Context.instance().socket(zmq.ROUTER) as server:
            port = server.bind_to_random_port("tcp://127.0.0.1")
            with SyncClient(f"127.0.0.1:{port}", timeout=2) as client:
                self.assertRaisesRegex(Error, "without authentication", client.get, "k")

    def test_quotas_settings_and_credentials_have_methods(self):
        client = self.client
        client.set_quota("q/", keys_max=1)
        written = client.set("q/a", "1")
        self.assertEqual(client.quotas(), [Quota(b"q/", 1, 0, 1, 4)])
        client.set_config("value-bytes-max", 1000)
        self.assertRaisesRegex(Error, "^TOO_LARGE", client.set, "large", bytes(1001))
        client.unset_config("value-bytes-max")
        client.set("large", bytes(1001))
        client.change_key("add", "app", public_key=zmq.curve_keypair()[0].decode(), read="q/")
        self.assertIn(("app", [b"q/"]), [(n["name"], n["read"]) for n in client.keys()["names"]])
        records = client.audit(first=written, key="q/a")["records"]
        self.assertEqual([record["revision"] for record in records], [written])


class Watches(WithClient):
    def test_a_blocking_watch_has_begun_when_its_call_returns(self):
        with self.client.watch("begun") as changes, SyncClient(timeout=30) as other:
            first = other.set("begun", "1")
            other.set("begun", "2", ttl=1)
            self.assertEqual(next(changes).revision, first)

    def test_a_watch_continues_after_a_read_with_a_timeout(self):
        async def read_twice():
            async with Client(timeout=30) as client:
                changes = client.watch("polled")
                with self.assertRaises(TimeoutError):
                    await asyncio.wait_for(anext(changes), 0.01)
                await client.set("polled", "1")
                return (await anext(changes)).value

        self.assertEqual(asyncio.run(read_twice()), b"1")

    def test_a_watch_with_too_many_unread_changes_is_cancelled_at_once_and_resumes(self):
        put, unsent = _link.Exchange.put, []

        def put_and_look(exchange, *reply):
            put(exchange, *reply)
            unsent.extend(exchange.link._unsent)

        with self.client.watch(prefix="flood/") as changes, mock.patch.object(_link, "UNREAD_BYTES_MAX", 5000), \
                mock.patch.object(_link.Exchange, "put", put_and_look):
            self.client.txn(Txn().then(*(Op.set(f"flood/{number:02}", number) for number in range(30))))
            eventually(lambda: not self.client.request("KEEPALIVE")["watches"])
            self.assertEqual([body for body in unsent if b"CANCEL" in body], [])
            self.assertEqual([int(next(changes).value) for _ in range(30)], list(range(30)))

    def test_a_long_watch_needs_one_request(self):
        async def read_async():
            async with Client(timeout=30) as client:
                changes = client.watch(prefix="long/", after=start)
                return [int((await anext(changes)).value) for _ in numbers]

        def read_sync():
            with self.client.watch(prefix="long/", after=start) as changes:
                return [int(next(changes).value) for _ in numbers]

        start, numbers = self.client.noop(), range(45_000)
        for first in numbers[::500]:
            self.client.txn(Txn().then(*(Op.set(f"long/{offset}", first + offset) for offset in range(500))))
        for read in read_sync, lambda: asyncio.run(read_async()):
            with mock.patch.object(_link, "pack", side_effect=_link.pack) as pack:
                self.assertTrue(read() == list(numbers))
            self.assertEqual([call.args[0]["op"] for call in pack.call_args_list].count("WATCH"), 1)

    def test_a_reader_that_never_waits_lets_other_calls_finish(self):
        async def read_until_a_call_finishes():
            async with Client(timeout=30) as client:
                changes = client.watch(prefix="busy/", after=start)
                await changes.begun()
                while len(changes._exchange._unread.batch) < 500:
                    await asyncio.sleep(0)
                call = asyncio.create_task(client.get("busy/0"))
                for _ in range(400):
                    await anext(changes)
                    if call.done():
                        return True
                    self.client.get("busy/0")  # This work blocks the event loop.
                return False

        start = self.client.noop()
        self.client.txn(Txn().then(*(Op.set(f"busy/{number}", "") for number in range(500))))
        with mock.patch.object(_link, "TURN", 0):
            self.assertTrue(asyncio.run(read_until_a_call_finishes()))

    def test_unread_replies_keep_their_order_in_batches_and_chunks(self):
        replies = [{"seq": seq, "value": bytes(seq % 7 * 100)} for seq in range(300)]
        inbox, popped = _inbox.Inbox(), []
        with mock.patch.multiple(_inbox, BATCH_BYTES_MAX=2000, CHUNK_BYTES_MAX=500, SHORT_BYTES_MAX=500):
            for reply in replies:
                encoded, is_from_parcel = msgpack.packb(reply), reply["seq"] % 5 == 0
                inbox.append(reply, None if is_from_parcel else encoded, len(encoded))
                if reply["seq"] % 3 == 0:
                    popped.append(inbox.pop())
            self.assertGreater(inbox.size, sum(len(reply["value"]) for reply in replies[len(popped):]))
            while inbox.batch:
                popped.append(inbox.pop())
        self.assertEqual((popped, inbox.size), (replies, 0))

    def test_a_dropped_watch_is_cancelled(self):
        changes = self.client.watch("dropped")
        self.assertEqual(self.client.request("KEEPALIVE")["watches"], 1)
        del changes
        gc.collect()
        eventually(lambda: not self.client.request("KEEPALIVE")["watches"])


class Streams(WithClient):
    def setUp(self):
        super().setUp()
        self.prefix = f"{self.id()}/"
        self.keys = [f"{self.prefix}{number:03}".encode() for number in range(500)]
        self.revision = self.client.txn(Txn().then(*(Op.set(key, "") for key in self.keys))).revision

    def count_thread_calls(self):
        run = _loop_thread.LoopThread.run
        return self.enterContext(mock.patch.object(_loop_thread.LoopThread, "run", autospec=True, side_effect=run))

    def test_a_scan_calls_the_clients_thread_once_for_each_page(self):
        calls = self.count_thread_calls()
        self.assertEqual([item.key for item in self.client.scan(self.prefix, page_size=200)], self.keys)
        self.assertEqual(calls.call_count, 4)  # The last call finds the end.
        self.assertEqual(list(self.client.scan(f"{self.prefix}absent")), [])

    def test_scan_has_the_parameters_of_pages(self):
        self.assertEqual(inspect.signature(Client.scan).parameters, inspect.signature(Client.pages).parameters)

    def watch_until_all_has_arrived(self):
        changes = self.enterContext(self.client.watch(prefix=self.prefix, after=self.revision - 1))
        eventually(lambda: len(changes._items._exchange._unread.batch) >= len(self.keys))
        return changes

    def test_a_watch_fetches_the_changes_that_have_arrived_together(self):
        changes, calls = self.watch_until_all_has_arrived(), self.count_thread_calls()
        self.assertEqual([next(changes).key for _ in self.keys], self.keys)
        self.assertLess(calls.call_count, 5)

    def test_a_watch_resumes_after_a_reply_of_a_batch_is_lost(self):
        changes = self.watch_until_all_has_arrived()
        del changes._items._exchange._unread.batch[100]
        self.assertEqual([next(changes).key for _ in self.keys], self.keys)

    def test_a_closed_stream_returns_nothing_of_its_batch(self):
        items = self.client.scan(self.prefix)
        self.assertEqual(next(items).key, self.keys[0])
        items.close()
        self.assertEqual(list(items), [])


class Claims(WithClient):
    def test_acquire_and_release(self):
        lock = self.client.lock("manual")
        self.assertRaisesRegex(RuntimeError, "not been taken", lock.release)
        self.assertTrue(lock.acquire().held)
        self.assertEqual(self.client.get("lock/manual").revision, lock.token)
        lock.release()
        self.assertEqual((lock.held, lock.lost.wait()), (False, False))
        self.assertIsNone(self.client.get("lock/manual"))

    def test_a_decorated_function_holds_the_lock_during_each_call(self):
        @self.client.lock("decorated", wait=False)
        def job(result, *, fail=False):
            """The function's own text."""
            self.assertRaisesRegex(Error, "^LOCK_HELD", job, "nested")
            if fail:
                raise KeyError(result)
            return result

        self.assertIsNone(self.client.get("lock/decorated"))
        self.assertEqual((job.__name__, job.__doc__), ("job", "The function's own text."))
        self.assertEqual([job(1), job(2)], [1, 2])
        self.assertRaises(KeyError, job, 3, fail=True)
        self.assertIsNone(self.client.get("lock/decorated"))

    def test_a_decorated_function_has_a_new_lease_during_each_call(self):
        @self.client.lease(ttl=777)
        def job():
            lease, = (one.lease for one in self.client.leases() if one.ttl == 777)
            return lease

        self.assertNotEqual(job(), job())
        self.assertNotIn(777, [one.ttl for one in self.client.leases()])

    def test_a_decorated_function_reports_the_loss_of_its_lock(self):
        job = self.client.lock("stolen")(lambda: self.client.delete("lock/stolen"))
        self.assertRaisesRegex(Error, "^LOCK_LOST", job)

    def test_waiting_for_a_loss_blocks_until_the_loss(self):
        lease = self.client.lease(3).grant()
        self.assertIs(lease.lost.wait(0.01), False)
        self.client.revoke_lease(lease)
        self.assertIs(lease.lost.wait(30), True)
        self.assertRaisesRegex(Error, "^LEASE_EXPIRED", lease.revoke)

    def test_a_suspend_counts_against_the_time_to_live(self):
        def after_suspend(clock, real=time.clock_gettime):
            return real(clock) + (3600 if clock == time.CLOCK_BOOTTIME else 0)

        lock, lease = self.client.lock("asleep", ttl=600).acquire(), self.client.lease(600).grant()
        with mock.patch("time.clock_gettime", after_suspend):
            self.assertFalse(lock.held or lease.alive)
            self.assertTrue(lock.lost.wait(30) and lease.lost.wait(30))
        self.assertRaisesRegex(Error, "^LOCK_LOST", lock.release)
        self.assertRaisesRegex(Error, "^LEASE_EXPIRED", lease.revoke)

    def test_a_cancelled_task_leaves_nothing_behind(self):
        async def use(claim):
            async with claim:
                pass

        async def cancel_at_each_step():
            async with Client(timeout=30) as client:
                await client.noop()
                for steps in range(100):
                    claims = client.lock(f"cancelled/{steps}", ttl=777), client.lease(777)
                    tasks = [asyncio.create_task(use(claim)) for claim in claims]
                    for _ in range(steps):
                        await asyncio.sleep(0)
                    for task in tasks:
                        task.cancel()
                    await asyncio.wait(tasks)

        asyncio.run(cancel_at_each_step())
        self.assertEqual(self.client.count("lock/cancelled/").count, 0)
        self.assertNotIn(777, [lease.ttl for lease in self.client.leases()])


class Processes(WithClient):
    def test_the_children_of_a_fork_have_sessions_of_their_own(self):
        self.assertEqual(self.run_program("""
            import os, sys, warnings, raftbus
            warnings.filterwarnings("ignore", "This process .* is multi-threaded")  # Python 3.12 and later
            client = raftbus.SyncClient(timeout=30)
            with client.lock("forked") as lock:
                for _ in range(2):
                    if os.fork() == 0:
                        client.increment("forks")
                        sys.exit(lock.held)
                    print(os.wait()[1], flush=True)
                print(client.increment("forks").value, bool(client.txn(raftbus.Txn(lock.guard))))
        """), ["0", "0", "3", "True"])

    def test_a_signal_handler_may_call_and_close(self):
        self.assertEqual(self.run_program("""
            import signal, raftbus
            client = raftbus.SyncClient(timeout=30)
            def handler(*_):
                if client.increment("signals").value < 300:
                    signal.setitimer(signal.ITIMER_REAL, 0.001)
                else:
                    client.close()
            signal.signal(signal.SIGALRM, handler)
            handler()
            try:
                while True:
                    client.get("k")
            except raftbus.Error as error:
                print(error.code)
        """), ["CLOSED"])

    def test_greenlets_wait_without_blocking_each_other(self):
        self.assertEqual(self.run_program("""
            from gevent import monkey
            monkey.patch_all()
            import asyncio, gevent, raftbus
            with raftbus.SyncClient(timeout=30) as one, raftbus.SyncClient(timeout=30) as two:
                watching = gevent.spawn(next, one.watch("green", after=one.noop()))
                gevent.joinall([gevent.spawn(two.increment, "green") for _ in range(50)])
                print(int(watching.get().value), int(one.get("green").value))
                print(asyncio.run(asyncio.sleep(0, "free")))
        """), ["1", "50", "free"])

    def test_a_call_while_the_interpreter_exits_does_not_hang(self):
        self.assertEqual(self.run_program("""
            import raftbus
            class Service:
                def __init__(self):
                    self.client, self.error = raftbus.SyncClient(timeout=30), raftbus.Error
                def __del__(self):
                    try:
                        self.client.noop()
                    except self.error as error:
                        print(error.code)
                    self.client.close()
            service = Service()
        """), ["CLOSED"])

    def test_a_client_works_in_one_event_loop_after_another(self):
        client = Client(timeout=30)
        self.assertEqual([asyncio.run(client.increment("loops")).value for _ in range(2)], [1, 2])
        asyncio.run(client.close())

    def test_a_dropped_client_frees_its_thread_and_sockets(self):
        def resources():
            gc.collect()
            return threading.active_count(), len(os.listdir("/proc/self/fd"))

        self.client.noop()
        threads, files = resources()
        for _ in range(5):
            SyncClient(timeout=30).noop()
            asyncio.run(Client(timeout=30).noop())
        eventually(lambda: resources()[0] <= threads and resources()[1] <= files)

    def test_another_thread_stops_a_watch(self):
        changes = self.client.watch("quiet")
        with ThreadPoolExecutor(1) as pool:
            reading = pool.submit(list, changes)
            eventually(lambda: self.client.request("KEEPALIVE")["watches"])
            changes.close()
            self.assertEqual(reading.result(30), [])
        eventually(lambda: not self.client.request("KEEPALIVE")["watches"])


class Structure(WithClient):
    def test_no_module_imports_itself_through_others(self):
        imports = {path.stem: {node.module for node in ast.walk(ast.parse(path.read_text()))
                               if isinstance(node, ast.ImportFrom) and node.level}
                   for path in PACKAGE.glob("*.py")}
        self.assertIn("_client", graphlib.TopologicalSorter(imports).static_order())

    def test_the_lists_of_operations_and_errors_match_the_node(self):
        vectors = json.loads(pathlib.Path("protocol-vectors.json").read_text())

        def retried(*ways):
            return {op["name"] for op in vectors["operations"] if op["retry"] in ways}

        self.assertEqual(_calls.WRITES - {"NOOP"}, retried("in_session"))
        self.assertEqual(_calls.READS, retried("read"))
        self.assertEqual(_calls.REPEATABLE - {"NOOP"}, retried("in_session", "read", "idempotent"))
        operations = {op["name"] for op in vectors["operations"]}
        source = (PACKAGE / "_operations.py").read_text()
        self.assertEqual({op for op in operations if f'"{op}"' not in source},
                         # The client sends the first three by itself, and only a restore sends LOAD.
                         {"SESSION", "CANCEL", "KEEPALIVE", "LOAD"})
        errors = {error["name"] for error in vectors["errors"]}
        self.assertEqual((_calls.SETTLING | _nodes.PASSING) - errors, {"UNREACHABLE"})


if __name__ == "__main__":
    unittest.main()
