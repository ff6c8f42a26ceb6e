# SPDX-License-Identifier: MPL-2.0
"""Real nodes on loopback: started, killed, paused and restarted as a test's scene needs it.

Owns: the processes, their ports and a temporary directory. Must not know: Raft; it asks STATUS.
"""

import collections
import contextlib
import ctypes
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time

from harness import stalls, timing
from harness.client import Client, NoAnswer

ROOT = pathlib.Path(__file__).resolve().parents[3]
# With these variables, `python3 -m FOLDER.NAME` runs a file of tests in another process.
MODULE_ENVIRONMENT = {"PYTHONPATH": str(ROOT / "tests/system")}
PROGRAM = os.environ.get("RAFTBUS_BIN") or str(ROOT / "build" / "raftbus")
# The same with hooks for tests (docs/internals/development.md, "Faults to inject").
TEST_PROGRAM = os.path.join(os.path.dirname(PROGRAM), "raftbus-test")
OLDEST, NEWEST = 15, 16  # the cluster versions that the program supports
PATIENCE = 30  # seconds until "eventually" has failed
_STEP = 0.01  # seconds between two looks
_PR_SET_PDEATHSIG = 1
_SANITIZER_REPORT = re.compile(rb"(ERROR|WARNING): \w+Sanitizer|: runtime error: ")
_libc = ctypes.CDLL(None)


def eventually(condition, what, seconds=PATIENCE):
    """Looks until `condition()` is true and returns its value; fails saying `what` never was."""
    until = time.monotonic() + seconds
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > until:
            raise AssertionError(f"not within {seconds} s: {what() if callable(what) else what}")
        time.sleep(_STEP)


def cpu_seconds(pid):
    """Returns the CPU time that the process has used."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def _port_range():
    """[first, end) of the ports that this process may use. Below 32768: above it a reconnecting
    peer can meet itself."""
    first, end = os.environ.get("RAFTBUS_TEST_PORTS", "10000-32000").split("-")
    return int(first), int(end)


# A node binds its ports some time after they were chosen, so recent choices are not repeated.
_recent_ports = collections.deque(maxlen=100)


def free_ports(count):
    """`count` free ports in a row."""
    begin, end = _port_range()
    for _ in range(1000):
        first = random.SystemRandom().randrange(begin, end - count)
        ports = range(first, first + count)
        if all(port not in _recent_ports and _is_free(port) for port in ports):
            _recent_ports.extend(ports)
            return first
    raise AssertionError(f"no free ports between {begin} and {end}")


def _is_free(port):
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def _die_with_the_test():
    _libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)


class Node:
    """One process of `raftbus node`, or the place where one has been."""

    def __init__(self, number, directory, port):
        self.number = number
        self.data = directory / f"n{number}"
        self.log = directory / f"n{number}.log"
        self.client = f"tcp://127.0.0.1:{port}"
        self.peer = f"tcp://127.0.0.1:{port + 1}"
        self.http = f"127.0.0.1:{port + 2}"  # for --http, which a test has to give
        self.trace = f"tcp://127.0.0.1:{port + 3}"
        self.etcd = f"127.0.0.1:{port + 4}"  # A test must pass this address to --etcd.
        self.process = None
        self.paused = False
        self.environment = {}  # in addition to the test's own
        self.hooks = {}  # variables that only TEST_PROGRAM reads: it runs while there are any
        self.options = []  # besides those of the cluster
        self.program = PROGRAM  # or another release
        self.prefix = []  # a program that starts it
        self.join = None  # the endpoint for clients of a node whose cluster it is to join

    def command(self, peers, options=()):
        members = ["--join", self.join, "--peer", self.peer] if self.join else ["--peers", peers]
        program = TEST_PROGRAM if self.hooks else self.program
        return [*self.prefix, program, "node", "--id", str(self.number), "--data", str(self.data),
                *members, "--client", self.client, "--trace", self.trace,
                *timing.options_beside([*options, *self.options]), *options, *self.options]

    def start(self, peers, options=()):
        if self.runs():
            return
        self.paused = False
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                self.command(peers, options), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={**os.environ, **self.environment, **self.hooks}, preexec_fn=_die_with_the_test)
        if timing.patient:
            stalls.include(self)

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def serves(self):
        return self.runs() and not self.paused

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
        self.paused = False

    def terminate(self):
        """SIGTERM, without waiting."""
        self.process.send_signal(signal.SIGTERM)

    def pause(self):
        """SIGSTOP; returns when every thread has stopped, which is a while after the signal."""
        with stalls.lock:
            self.process.send_signal(signal.SIGSTOP)
            self.paused = True
        eventually(self._has_stopped, f"node {self.number} has stopped")

    def _has_stopped(self):
        tasks = pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/stat")
        return all(task.read_text().rpartition(")")[2].split()[0] == "T" for task in tasks)

    def resume(self):
        if self.paused:
            self.process.send_signal(signal.SIGCONT)
        self.paused = False

    def resident_bytes(self):
        fields = pathlib.Path(f"/proc/{self.process.pid}/statm").read_text().split()
        return int(fields[1]) * os.sysconf("SC_PAGE_SIZE")

    def sanitizer_report(self):
        """Returns the log from the first finding of a sanitizer on, or an empty string."""
        log = self.log.read_bytes() if self.log.is_file() else b""
        found = _SANITIZER_REPORT.search(log)
        return log[log.rfind(b"\n", 0, found.start()) + 1:][:20_000].decode(errors="replace") if found else ""

    def wait_for_line(self, words):
        """Returns the last log line with the words. A line can appear later than the effect that it reports."""
        return eventually(lambda: [line for line in self.log.read_text().splitlines(keepends=True) if words in line],
                          lambda: f"{words!r} in {self.log_tail()}")[-1]

    def log_tail(self, lines=25):
        if not self.log.exists():
            return "(no log)"
        return "\n".join(self.log.read_text(errors="replace").splitlines()[-lines:])


class Cluster:
    """Nodes 1..size, and room for `spares` that join. A context manager: on the way out every process is gone and the data too."""

    def __init__(self, size=3, options=(), spares=0):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="raftbus-test-"))
        self.options = list(options)
        self._first_port = free_ports(10 * (size + spares))
        first = self._first_port
        self.nodes = {i: Node(i, self.directory, first + 10 * (i - 1)) for i in range(1, size + 1)}
        self.peers = ",".join(f"{n.number}={n.peer}" for n in self.nodes.values())
        self._asking = {}

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, kind, *_):
        self.close(tell=kind is not None)

    def close(self, tell=False):
        for client in self._asking.values():
            client.close()
        if tell:
            print(self.log_tails())
        for node in self.nodes.values():
            node.kill()
        reports = "".join(node.sanitizer_report() for node in self.nodes.values())
        shutil.rmtree(self.directory, ignore_errors=True)
        assert not reports, reports

    def node(self, number):
        return self.nodes[number]

    def numbers(self):
        return list(self.nodes)

    def others(self, number):
        return [i for i in self.nodes if i != number]

    def start(self, *numbers):
        for i in numbers or self.nodes:
            self.nodes[i].start(self.peers, self.options)

    def join(self, number, at, *options, program=PROGRAM):
        """A further node, which has itself added at node `at`."""
        node = Node(number, self.directory, self._first_port + 10 * (number - 1))
        node.join, node.program = self.nodes[at].client, program
        self.nodes[number] = node
        node.start(self.peers, [*self.options, *options])

    def voters(self, at):
        reply = self.ask(at, "MEMBERS")
        return [m["node"] for m in reply["members"] if m["kind"] == "voter"]

    def ask(self, at, op, **fields):
        with self.client(at) as client:
            return client.ask(op, **fields)

    def kill_all(self):
        for node in self.nodes.values():  # first the blow, then the funerals
            if node.runs():
                node.process.kill()
        for node in self.nodes.values():
            node.kill()

    def heal(self):
        """Everything runs again."""
        for node in self.nodes.values():
            node.resume()
        self.start()

    def client(self, number):
        return Client(self.nodes[number].client)

    def clients(self):
        """[(node number, a new client of it)]"""
        return [(i, self.client(i)) for i in self.nodes]

    def status(self, number, seconds=2):
        """What the node says of itself, or None if it is silent."""
        if not self.nodes[number].serves():
            return None
        if number not in self._asking:
            self._asking[number] = self.client(number)
        try:
            reply = self._asking[number].ask("STATUS", seconds=seconds)
        except NoAnswer:  # a new socket: the old one may be waiting to reconnect
            self._asking.pop(number).close()
            return None
        return reply if reply.get("ok") else None

    def leader(self, among=None):
        """The leader of the highest term among those asked, or None."""
        known = [self.status(i) for i in among or self.nodes]
        leading = [s for s in known if s and s["role"] == "leader"]
        return max(leading, key=lambda s: s["term"])["node"] if leading else None

    def wait_for_leader(self, among=None, seconds=PATIENCE):
        return eventually(lambda: self.leader(among), "somebody leads", seconds)

    def wait_until_ready(self):
        """Somebody leads and everybody knows; returns the leader, which is not one that was just killed."""
        def agreed():
            known = [self.status(i) for i in self.nodes if self.nodes[i].serves()]
            self._start_first_election(known)
            leaders = {s["leader"] if s else 0 for s in known}
            leader = len(leaders) == 1 and leaders.pop()
            return (leader not in self.nodes or self.nodes[leader].runs()) and leader
        leader = eventually(agreed, lambda: f"all nodes know the same leader: {self.describe()}{self.log_tails()}")
        self._let_first_entries_arrive()
        return leader

    def wait_for_version(self, number=1):
        """Waits until that node has committed its newest cluster version. The cluster has then formed."""
        def agreed():
            status = self.status(number)
            return status and status["cluster_version"] == status["speaks"][1]
        eventually(agreed, lambda: f"the cluster has agreed on its version: {self.describe()}")

    def has_connected(self):
        """True once each node of a new cluster has connected to all others. Earlier requests for votes are lost."""
        return all(node.log.is_file() and node.log.read_bytes().count(b"connected to peer") >= len(self.nodes) - 1
                   for node in self.nodes.values())

    def _start_first_election(self, statuses):
        """Saves a new cluster the wait for the harness's long timeout. All later elections start by themselves."""
        if len(statuses) == len(self.nodes) > 1 and all(status and status["term"] == 0 for status in statuses):
            number = self.numbers()[self._first_port % len(self.nodes)]  # The port is random.
            if timing.ELECTION_TIMEOUT in self.node(number).process.args and self.has_connected():
                self.ask(number, "ELECT", timeout_ms=100)

    def _let_first_entries_arrive(self):
        """A node that is killed with an empty log waits for all its peers after its restart. Some scenes
        keep entries from a node on purpose, so this wait ends without a failure."""
        def arrived():
            return all((self.status(i) or {}).get("applied") for i, node in self.nodes.items() if node.serves())
        with contextlib.suppress(AssertionError):
            eventually(arrived, "all nodes have entries", seconds=3)

    def empty_caches(self):
        """Restarts the running nodes, which keep flushed keys in memory. The leader stays the same."""
        leader = self.wait_until_ready()
        running = [number for number, node in self.nodes.items() if node.runs()]
        for number in running:
            self.node(number).kill()
        for number in running:
            self.start(number)
        self.wait_until_ready()
        eventually(lambda: self.ask(leader, "ELECT")["ok"] and self.wait_until_ready() == leader, "it leads again")
        self.wait_until_equal()

    def wait_until_equal(self, seconds=PATIENCE):
        """All running nodes have applied all that is committed, and hold the same state."""
        def equal():
            known = [self.status(i) for i in self.nodes if self.nodes[i].serves()]
            if not all(known):
                return False
            # Logs and digests are read one after the other, so only a standstill can be judged.
            if len({s["applied"] for s in known} | {s["commit"] for s in known}) != 1:
                return False
            digests = {s["node"]: s["digest"] for s in known}
            if len(set(digests.values())) != 1:
                raise AssertionError(f"states differ at {known[0]['applied']}: {digests}")
            return known[0]
        return eventually(equal, lambda: f"states are equal: {self.describe()}", seconds)

    def log_tails(self):
        return "".join(f"\n--- node {node.number}, exit code {node.process.poll()}, end of its log\n"
                       f"{node.sanitizer_report()[:2_000] or node.log_tail()}"
                       for node in self.nodes.values() if node.process)

    def describe(self):
        lines = []
        for i in self.nodes:
            s = self.status(i)
            lines.append(f"n{i}: " + (" ".join(
                f"{f}={s[f]}" for f in ("role", "term", "leader", "last", "commit", "applied"))
                if s else "silent"))
        return "; ".join(lines)
