# SPDX-License-Identifier: MPL-2.0
"""Locks, semaphores, elections and local copies of the installed libraries and the command line, through kills,
compactions, tenfold overload and a restore. `tests/soak.sh patterns` runs it for RAFTBUS_PATTERNS_SECONDS, and at least
through each fault.

Each language has a driver, tests/patterns_driver.SUFFIX, whose arguments are a role and its own name. Each line that a
driver prints begins with the nanoseconds of the monotonic clock.

- The role `contend` holds the lock with its own name for as long as it can, and takes turns at the lock `shared` and
  at the election `boss`. It prints `begin LOCK TOKEN` after it has taken a lock, and then `end LOCK TOKEN` before the
  release or `lost LOCK TOKEN` at the loss. A release that reports a loss prints `lost-at-release LOCK TOKEN`.
- The role `follow` prints `copy REVISION DIGEST` for each update of a local copy of `c/`, and `leader NAME` for each
  leader of `boss`, or `leader -`.
- The role `queue` prints the lines of `contend` for four contenders, each of which holds for up to 200 ms at a time.
  In place of a lock, it prints their labels: `pool` takes the lock `pool` with a limit of 3. `reader`, `writer` and
  `plain` take the lock `table` as shared, with a limit of 1, and plainly. C++ and the command line have only this role.

Owns: the installation, the faults and the verdict. Must not know: the drivers' languages.
"""

import bisect
import collections
import contextlib
import hashlib
import itertools
import os
import pathlib
import random
import shutil
import signal
import subprocess
import tempfile
import threading
import time
import unittest

from client_libraries.clients_test import BUILT
from client_libraries.library_test import built
from client_libraries.slow_disk import slow_down
from harness import nodejs
from harness.client import Client, NoAnswer
from harness.cluster import PROGRAM, ROOT, Cluster, eventually
from harness.timing import about_timing

SECONDS = float(os.environ.get("RAFTBUS_PATTERNS_SECONDS", "600"))
DISK_BYTES_PER_SECOND, VALUE = 1_000_000, b"~" * 10_000
OVERLOAD_SECONDS = 15  # longer than the TTL of a lock
OVERLOAD_TIMEOUT_MS = 30_000  # so that the queue of writes is longer than that TTL, too
PAUSE_SECONDS = 7  # longer than a node keeps the watch of a silent client
PATIENCE = 90  # seconds; a lock whose holder was killed, or whose release was refused, has to expire first

POOL_LIMIT = 3
QUEUE_LABELS = "pool", "reader", "writer", "plain"

Hold = collections.namedtuple("Hold", "lock token begin end ending")


def install(folder):
    """Installs the libraries and their drivers in `folder`. Returns the command for each driver."""
    app = folder / "app"
    app.mkdir()
    python, js = (shutil.copytree(ROOT / "clients" / name, folder / name, ignore=BUILT) for name in ("python", "js"))
    pip = "/usr/bin/python3", "-m", "pip", "--quiet"
    subprocess.run([*pip, "wheel", "--no-index", "--no-build-isolation", "--no-deps", "-w", folder, python], check=True)
    subprocess.run([*pip, "install", "--no-index", "--no-deps", "--target", app, *folder.glob("*.whl")], check=True)
    nodejs.install(js)
    nodejs.npm(js, "pack")
    nodejs.npm(app, "install", "--ignore-scripts", *js.glob("*.tgz"))
    prefix = folder / "prefix"
    subprocess.run(["cmake", "--install", built(), "--prefix", prefix], stdout=subprocess.DEVNULL, check=True)
    libraries = next(prefix.rglob("libraftbus.so")).parent
    subprocess.run(["g++", "-std=c++20", ROOT / "clients/cpp/tests/patterns_driver.cpp", "-o", app / "cpp_driver",
                    f"-I{prefix}/include", f"-L{libraries}", f"-Wl,-rpath,{libraries}", "-lraftbus"], check=True)
    return {"cpp": [app / "cpp_driver"],
            "command": ["/usr/bin/python3", pathlib.Path(__file__).with_name("patterns_command_driver.py"), PROGRAM],
            "python": ["/usr/bin/python3", shutil.copy(python / "tests/patterns_driver.py", app)],
            "js": ["node", shutil.copy(js / "tests/patterns_driver.mjs", app)]}


def digest_of(items):
    return hashlib.sha256(b"".join(b"%s=%s@%d\n" % tuple(item) for item in items)).hexdigest()


def groups_of_holders(holds):
    """Takes holds in the order of their beginnings, and yields the concurrent ones at each beginning."""
    holders = []
    for hold in holds:
        holders = [*(other for other in holders if other.end >= hold.begin), hold]
        yield holders


class Driver:
    """One process of a driver, and all lines that it has printed."""

    def __init__(self, command, role, name, endpoints):
        self.name, self.role, self.lines = name, role, []
        self.killed_at = None
        self.process = subprocess.Popen([*command, role, name], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                        text=True, env={**os.environ, "RAFTBUS_ENDPOINTS": endpoints, "PYTHONPATH": ""},
                                        start_new_session=True)
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self):
        with self.process.stdout as output:
            for line in output:
                moment, *words = line.split()
                self.lines.append((int(moment), *words))

    def kill(self):
        if self.process.returncode is None:
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        self.killed_at = self.killed_at or time.monotonic_ns()
        self._reader.join()

    def printed(self, verb, since=0):
        return [words for moment, its_verb, *words in self.lines if its_verb == verb and moment > since]

    def holds(self):
        """Call this after kill()."""
        endings = {(lock, token): (self.killed_at, "killed") for lock, token in self.printed("begin")}
        beginnings = {}
        for moment, verb, *key in self.lines:
            if verb == "begin":
                beginnings[tuple(key)] = moment
            elif verb == "lost-at-release":
                endings[tuple(key)] = endings[tuple(key)][0], "lost"
            elif verb in ("end", "lost"):
                endings[tuple(key)] = moment, verb
        return [Hold(lock, int(token), begin, *endings[lock, token]) for (lock, token), begin in beginnings.items()]


class Writer(threading.Thread):
    """The only writer of `c/`. It uses no client library, and records the prefix's digest after each of its writes.

    A write depends on the revision of `c/marker`, which each write sets, and returns the whole prefix in either
    case. A write with an unknown outcome is therefore either seen by the next one, or never executed.
    """

    def __init__(self, cluster):
        super().__init__()
        self._addresses = [node.client for node in cluster.nodes.values()]
        self._marker = 0
        self.digests = {0: digest_of([])}  # by the revision from which they hold
        self.turn = threading.Lock()  # Its holder keeps the prefix unchanged.
        self.stopping = threading.Event()

    def run(self):
        while not self.stopping.wait(0.02):
            with self.turn:
                while not self._write() and not self.stopping.is_set():
                    time.sleep(0.05)

    def _write(self):
        first, second, third = (f"c/{number}" for number in random.sample(range(20), 3))
        scan = {"op": "SCAN", "prefix": "c/"}
        sets = [{"op": "SET", "key": key, "value": str(random.random())} for key in ("c/marker", first, second)]
        txn = {"if": [{"key": "c/marker", "revision": self._marker}],
               "then": [*sets, {"op": "DELETE", "key": third}, scan], "else": [scan]}
        with Client(random.choice(self._addresses)) as client, contextlib.suppress(NoAnswer):
            if (reply := client.ask("TXN", seconds=3, timeout_ms=2500, **txn))["ok"]:
                self.record(reply["results"][-1]["items"])
                return True
        return False

    def record(self, items):
        self._marker = next((revision for key, _, revision in items if key == b"c/marker"), 0)
        self.digests[max(revision for *_, revision in items)] = digest_of(items)


class Soak(unittest.TestCase):
    @about_timing
    def test_holders_candidates_and_copies(self):
        self.commands = install(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.cluster = Cluster(options=["--memory", "1GiB"])
        slow_down(self.cluster, DISK_BYTES_PER_SECOND)
        self.enterContext(self.cluster).wait_until_ready()
        self.cluster.wait_for_version()
        # The new cluster has low revisions until the restore, and no revision may have two meanings.
        self.assertTrue(self.cluster.ask(1, "INCARNATE")["ok"])
        self.endpoints = ",".join(node.client for node in self.cluster.nodes.values())
        self.drivers = []
        for language, role in itertools.product(("python", "js"), ("contend", "contend", "follow")):
            self.start_driver(language, role)
        for language in self.commands:
            self.start_driver(language, "queue")
        self.writer = Writer(self.cluster)
        self.writer.start()
        self.addCleanup(self.writer.join)
        self.addCleanup(self.writer.stopping.set)

        self.until_all_go_on()
        self.run_faults()
        self.suffer(self.restore)
        self.run_faults()
        for driver in self.drivers:
            driver.kill()
        self.check_copies()
        self.check_holds()
        self.check_queues()

    def start_driver(self, language, role):
        driver = Driver(self.commands[language], role, f"{language}-{len(self.drivers)}", self.endpoints)
        self.addCleanup(driver.kill)
        self.drivers.append(driver)

    def running(self, role):
        drivers = [driver for driver in self.drivers if driver.role == role and not driver.killed_at]
        for driver in drivers:
            self.assertIsNone(driver.process.poll(), f"{driver.name} has ended")
        return drivers

    def until_all_go_on(self):
        """Waits until the shared locks pass on, each own lock is held, each follower has news, and each contender of
        a queue has had a turn."""
        def waiting_for():
            contenders = self.running("contend")
            taken = {lock for driver in contenders for lock, _ in driver.printed("begin", since)}
            return [*({"shared", "boss"} - taken),
                    *(driver.name for driver in contenders if not holds_own_lock(driver)),
                    *(f"{label} of {driver.name}" for driver in self.running("queue")
                      for label in set(QUEUE_LABELS) - {label for label, _ in driver.printed("begin", since)}),
                    *(f"{verb} of {driver.name}" for driver in self.running("follow") for verb in ("copy", "leader")
                      if not driver.printed(verb, since))]

        def holds_own_lock(driver):
            return [verb for _, verb, lock, _ in driver.lines if lock == driver.name][-1:] == ["begin"]

        since = time.monotonic_ns()
        eventually(lambda: time.sleep(0.2) or not waiting_for(), lambda: f"news from {waiting_for()}", PATIENCE)

    def run_faults(self):
        end = time.monotonic() + SECONDS / 2
        while True:
            for fault in self.kill_leader, self.compact, self.overload, self.kill_contender:
                self.suffer(fault)
            if time.monotonic() > end:
                return

    def suffer(self, fault):
        print(fault.__name__, flush=True)
        fault()
        self.until_all_go_on()

    def kill_leader(self):
        self.cluster.node(self.cluster.wait_for_leader()).kill()
        self.until_all_go_on()
        self.cluster.start()
        self.cluster.wait_until_ready()

    def kill_contender(self):
        for victim in random.choice(self.running("contend")), *random.sample(self.running("queue"), 2):
            victim.kill()
            self.start_driver(victim.name.partition("-")[0], victim.role)

    def compact(self):
        """The followers are paused until their watches have ended, and the changes that they missed are gone."""
        def compacted():
            leader = self.cluster.wait_for_leader()
            return self.cluster.ask(leader, "COMPACT", revision=max(list(self.writer.digests)))["ok"]

        for driver in self.running("follow"):
            driver.process.send_signal(signal.SIGSTOP)
        time.sleep(PAUSE_SECONDS)
        eventually(compacted, "the history is compacted")
        for driver in self.running("follow"):
            driver.process.send_signal(signal.SIGCONT)

    def overload(self):
        """Offers ten times what the disks can write, spread over all nodes."""
        rate = 10 * DISK_BYTES_PER_SECOND // len(VALUE)
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(client) for _, client in self.cluster.clients()]
            start, sent = time.monotonic(), collections.Counter()
            for number in range(rate * OVERLOAD_SECONDS):
                time.sleep(max(start + number / rate - time.monotonic(), 0))
                client = clients[number % len(clients)]
                client.send("SET", key=f"load/{number % 100}", value=VALUE, timeout_ms=OVERLOAD_TIMEOUT_MS)
                sent[client] += 1
            outcomes = collections.Counter(client.receive(PATIENCE).get("error", "ok") for client in sent.elements())
        print(dict(outcomes), flush=True)
        self.assertLess(outcomes["ok"], sent.total() / 2, "the cluster was not overloaded")

    def restore(self):
        """All nodes lose their data, and a backup is restored into a new cluster at the same addresses."""
        def command(*words):
            subprocess.run([PROGRAM, *words, "-e", self.endpoints, "-t", "60s"], stdout=subprocess.DEVNULL, check=True)

        backup = self.cluster.directory / "backup.rbb"
        command("backup", backup)
        self.until_all_go_on()  # The store changes after the backup.
        # A new command would take the empty cluster for its own. Those that have begun run through the restore.
        launcher, = (driver.process for driver in self.running("queue") if driver.name.startswith("command"))
        launcher.send_signal(signal.SIGSTOP)
        time.sleep(0.5)
        with self.writer.turn:
            self.restore_began = time.monotonic_ns()
            self.cluster.kill_all()
            for node in self.cluster.nodes.values():
                shutil.rmtree(node.data)
            self.cluster.start()
            self.cluster.wait_until_ready()
            command("restore", backup, "--successor")
            with self.cluster.client(self.cluster.wait_for_leader()) as client:
                items = client.scan_all(b"c/")
            self.writer.digests[max(self.writer.digests) + 2**39] = digest_of([])
            for revision in sorted({revision for *_, revision in items}):
                self.writer.record([item for item in items if item[2] <= revision])
        launcher.send_signal(signal.SIGCONT)
        # A lock from the midst of the restore may have been overwritten. Its holder learns so at its next renewal.
        time.sleep(5)
        self.restore_ended = time.monotonic_ns()

    def check_copies(self):
        digests = dict(self.writer.digests)
        revisions = sorted(digests)
        names = {"-", *(driver.name for driver in self.drivers)}
        for driver in (driver for driver in self.drivers if driver.role == "follow"):
            copies = [(int(revision), digest) for revision, digest in driver.printed("copy")]
            for revision, digest in (copy for copy in copies if copy[0] <= revisions[-1]):
                written = revisions[bisect.bisect_right(revisions, revision) - 1]
                self.assertEqual(digest, digests[written], f"the copy of {driver.name} at revision {revision}")
            self.assertLessEqual({name for name, in driver.printed("leader")}, names)
            print(f"{driver.name}: {len(copies)} states of the copy, {len(driver.printed('leader'))} leaders")

    def meets_restore(self, hold):
        return hold.begin < self.restore_ended and hold.end > self.restore_began

    def check_holds(self):
        holds = sorted((hold for driver in self.drivers if driver.role == "contend" for hold in driver.holds()),
                       key=lambda hold: (hold.lock, hold.begin))
        lost = [hold for hold in holds if hold.ending == "lost"]
        self.maxDiff = None
        self.assertEqual([hold for hold in lost if not self.restore_began < hold.end < self.restore_ended], [],
                         "healthy holders have lost their locks")
        for hold in holds:
            if hold.begin < self.restore_began < hold.end and hold.lock not in ("shared", "boss"):
                self.assertIn(hold, lost, "a holder has not learnt of the restore")
        for earlier, later in itertools.pairwise(hold for hold in holds if not self.meets_restore(hold)):
            if earlier.lock == later.lock:
                self.assertTrue(earlier.end < later.begin and earlier.token < later.token, (earlier, later))
        print(f"{len(holds)} holds, {len(lost)} lost at the restore")

    def check_queues(self):
        holds = sorted((hold for driver in self.drivers if driver.role == "queue" for hold in driver.holds()),
                       key=lambda hold: hold.begin)
        # The release of a hold that has ended just before the restore can arrive after it.
        self.assertEqual([hold for hold in holds if hold.ending == "lost"
                          and not self.restore_began - 10**9 < hold.end < self.restore_ended], [],
                         "healthy holders have lost their locks")
        holds = [hold for hold in holds if not self.meets_restore(hold)]
        table = [hold for hold in holds if hold.lock != "pool"]
        fullest = max(groups_of_holders(hold for hold in holds if hold.lock == "pool"), key=len)
        self.assertEqual(len(fullest), POOL_LIMIT, fullest)
        overlaps = [group for group in groups_of_holders(table) if len(group) > 1]
        self.assertEqual([group for group in overlaps if any(hold.lock != "reader" for hold in group)], [])
        self.assertTrue(overlaps, "readers have never shared the lock")
        self.assertEqual(len({hold.token for hold in holds}), len(holds), "two holders have the same token")
        self.check_tokens(table)
        for driver in (driver for driver in self.drivers if driver.role == "queue"):
            print(driver.name, dict(collections.Counter(label for label, _ in driver.printed("begin"))))

    def check_tokens(self, holds):
        """Concurrent holders can report in any order, so only a writer orders the tokens before and after it."""
        highest = highest_of_writer = 0
        for hold in holds:
            self.assertGreater(hold.token, highest_of_writer if hold.lock == "reader" else highest, hold)
            highest = max(highest, hold.token)
            if hold.lock != "reader":
                highest_of_writer = hold.token


if __name__ == "__main__":
    unittest.main()
