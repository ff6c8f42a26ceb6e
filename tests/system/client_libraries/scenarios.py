# SPDX-License-Identifier: MPL-2.0
"""The scenarios that every client library must pass: locks that hold, natural mistakes, and agreement.

Each library has one program, tests/scenarios.SUFFIX, whose argument is the name of a test below without
`test_`. The test's docstring lists the program's steps. In those steps:

- The program has one client, with the endpoints of $RAFTBUS_ENDPOINTS and a timeout of 60 s.
- *Print* writes one line to stdout, and flushes it. *Pause* reads one line from stdin.
- An *outcome* is `ok`, or the code of the error, such as `CONDITION_FAILED`. It is `refused` if the
  library rejects the arguments itself.
- A *failure* is the code of the error, a space, and the message.
- A lock's *state* is `held` or `lost`.

The program exits with 0 after its last step. Owns: the clusters, the faults and the expected lines.
Must not know: any library's interface.
"""

import contextlib
import functools
import queue
import subprocess
import threading

from client_libraries.slow_disk import slow_down
from harness.cluster import Cluster, eventually, free_ports

LINE_SECONDS = 120  # until a silent program has failed


def except_in(**reasons):
    """Declares the libraries, by their NAME, in which a scenario cannot be expressed."""
    def decorate(test):
        @functools.wraps(test)
        def run(self):
            if self.NAME in reasons:
                self.assertFalse(test.__name__.removeprefix("test_") in self.scenario_source(),
                                 "the program has this scenario, so remove the exception")
            else:
                test(self)
        return run
    return decorate


class Program:
    """A running scenario program. Its lines are read in order, each exactly once."""

    def __init__(self, process):
        self._process = process
        self._lines = queue.Queue()
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        for line in self._process.stdout:
            self._lines.put(line.rstrip("\n"))
        self._lines.put(None)

    def line(self):
        """Returns the next line, or None after the last one."""
        try:
            return self._lines.get(timeout=LINE_SECONDS)
        except queue.Empty:
            raise AssertionError(f"the program has printed nothing for {LINE_SECONDS} s") from None

    def expect(self, *lines):
        for expected in lines:
            line = self.line()
            assert line == expected, f"expected {expected!r}, but the program has printed {line!r}"

    def resume(self):
        print(file=self._process.stdin, flush=True)


class Scenarios:
    """A part of clients_test.Package, which provides NAME, SUFFIX, app, environment and command()."""

    def scenario_source(self):
        return (self.app / f"scenarios.{self.SUFFIX}").read_text()

    @contextlib.contextmanager
    def scenario(self, *endpoints):
        """Runs the program for the current test, and checks that it ends without further output."""
        name = self.id().rpartition(".test_")[2]
        environment = {**self.environment, "RAFTBUS_ENDPOINTS": ",".join(endpoints), "RAFTBUS_KEY": "none"}
        with subprocess.Popen([*self.command(f"scenarios.{self.SUFFIX}"), name], cwd=self.app, env=environment,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            try:
                program = Program(process)
                yield program
                program.expect(None)
                self.assertEqual(process.wait(LINE_SECONDS), 0)
            finally:
                process.kill()

    def unstarted_cluster(self, size, *options):
        cluster = Cluster(size, options)
        self.addCleanup(cluster.close)
        return cluster

    def form(self, cluster):
        cluster.start()
        cluster.wait_until_ready()
        cluster.wait_for_version()
        return cluster

    def one_node(self, *options):
        """Returns a formed cluster, and its endpoint."""
        cluster = self.form(self.unstarted_cluster(1, *options))
        return cluster, cluster.node(1).client

    # ---- A healthy holder keeps its lock.

    def test_lock_outlasts_own_writes(self):
        """Take the lock `job` with a TTL of 4 s. Start 1,500 writes at once, each of 10,000 `~` to a key
        `row/N`, and wait until all have succeeded. Print the lock's state, and the outcome of its release."""
        cluster = self.unstarted_cluster(1)
        slow_down(cluster, bytes_per_second=2_000_000)
        with self.scenario(self.form(cluster).node(1).client) as program:
            program.expect("held", "ok")

    def test_default_ttl_follows_failover(self):
        """As the first call, take the lock `default` without a TTL. Take the lock `explicit` with a TTL of 60 s.
        Print `held`, and pause."""
        cluster, endpoint = self.one_node("--election-timeout", "50s-100s")
        with self.scenario(endpoint) as program:
            program.expect("held")
            for key, ttl_ms in ("lock/default", 3 * 201_000), ("lock/explicit", 60_000):
                left_ms = cluster.ask(1, "GET", key=key, with_ttl=True)["ttl_ms"]
                self.assertTrue(0.7 * ttl_ms < left_ms <= ttl_ms, f"{key} has {left_ms} ms left")
            program.resume()

    def test_lock_excludes_raw_holder(self):
        """Try the lock `job` without waiting, and print the failure. Take that lock with waiting, print `held`,
        and pause."""
        cluster, endpoint = self.one_node()
        acquisition = {"key": "lock/job", "value": "host=elsewhere pid=7 id=1f", "if_revision": 0, "ttl_ms": 600_000}
        self.assertTrue(cluster.ask(1, "SET", **acquisition)["ok"])
        with self.scenario(endpoint) as program:
            self.assertRegex(program.line(), r"^LOCK_HELD .*is held by host=elsewhere pid=7 id=1f")
            cluster.ask(1, "DELETE", key="lock/job")
            program.expect("held")
            self.assertEqual(cluster.ask(1, "SET", **acquisition)["error"], "CONDITION_FAILED")
            program.resume()

    def test_restore_ends_lock(self):
        """Take the lock `job` with a TTL of 600 s, and print `held`. Wait for the lock's loss, and print its state
        and the outcome of its release."""
        cluster, endpoint = self.one_node()
        with self.scenario(endpoint) as program:
            program.expect("held")
            self.assertTrue(cluster.ask(1, "INCARNATE")["ok"])  # The lock's key remains, as a restored one would.
            program.expect("lost", "LOCK_LOST")

    def test_lock_after_restore_holds(self):
        """Set `k` to `1`, print `ready`, and pause. Take the lock `job` with a TTL of 600 s, print `held`, and
        pause. Print the lock's state."""
        cluster, endpoint = self.one_node()
        with self.scenario(endpoint) as program:
            program.expect("ready")
            self.assertTrue(cluster.ask(1, "INCARNATE")["ok"])
            program.resume()  # The client's last periodic status is probably from before the restore.
            program.expect("held")
            let_statuses_arrive(cluster)
            program.resume()
            program.expect("held")

    # ---- A natural mistake is an error, or gives the natural result.

    @except_in(js="every object is truthy", cpp="a result does not convert to bool", c="a result is a number")
    def test_absent_results_are_false(self):
        """Use as a condition the results of take, delete, count and the deletion of a range, for the key or prefix
        `job`, and print `true` or `false` for each. Repeat this, but set `job` before each of the four calls."""
        with self.scenario(self.one_node()[1]) as program:
            program.expect(*4 * ["false"], *4 * ["true"])

    @except_in(c="a value compares only with bytes")
    def test_ordering_refuses_number(self):
        """Set `n` to `9`. Print the outcomes of transactions with the conditions that its value is less than the
        number 10, and greater than that number. Print `true` or `false` for whether the value equals the number 9,
        and for whether it is less than the text `10`."""
        with self.scenario(self.one_node()[1]) as program:
            for _ in "<>":
                self.assertIn(program.line(), ("refused", "BAD_REQUEST"))
            program.expect("true", "false")

    @except_in(c="a condition is named by passing its value")
    def test_condition_without_value(self):
        """Print the outcomes of four calls on `k` whose condition is the language's missing value: a set with a
        revision, a set with a value, a delete with a revision, and a delete with a value."""
        cluster, endpoint = self.one_node()
        cluster.ask(1, "SET", key="k", value="untouched")
        with self.scenario(endpoint) as program:
            program.expect(*4 * ["refused"])
        self.assertEqual(cluster.ask(1, "GET", key="k")["value"], b"untouched")

    def test_watch_starts_at_its_call(self):
        """For N from 0 to 19: start a watch on the key `k/N`, and without waiting for anything else set the key to
        `first`, and then to `second`. Then read one change, and print its value."""
        with self.scenario(self.one_node()[1]) as program:
            program.expect(*20 * ["first"])

    def test_client_stays_with_its_cluster(self):
        """Set `k` to `mine`, print `ready`, and pause. Read `k` with a timeout of 3 s, print the failure, and pause.
        Read `k`, and print its value."""
        (own, endpoint), other = self.one_node(), self.unstarted_cluster(1)
        with self.scenario(other.node(1).client, endpoint) as program:
            program.expect("ready")
            self.form(other)
            own.node(1).kill()  # The other cluster has all reachable endpoints, but only half of the listed ones.
            program.resume()
            address = other.node(1).client.removeprefix("tcp://")
            self.assertRegex(program.line(), rf"^UNREACHABLE .*{address} \([^)]*another cluster")
            own.start()
            program.resume()
            program.expect("mine")

    def test_client_follows_majority(self):
        """Take the lock `job` with a TTL of 600 s, start a watch on `k`, and print `ready`. Wait for the lock's loss,
        and print its state. Print the outcome of reading a change. Set `k` to `moved`, and print the outcome."""
        (old, endpoint), new = self.one_node(), self.unstarted_cluster(2)
        with self.scenario(endpoint, new.node(1).client, new.node(2).client) as program:
            program.expect("ready")
            self.form(new)
            program.expect("lost", "BAD_REVISION", "ok")
        self.assertEqual([cluster.ask(1, "GET", key="k")["found"] for cluster in (old, new)], [False, True])

    def test_client_precedes_its_cluster(self):
        """Ask for a status, and print the outcome. Take the lock `job` with a TTL of 600 s, print `held`, and pause.
        Print the lock's state."""
        cluster = self.unstarted_cluster(2)
        cluster.start(1)  # Until the cluster has formed, the node reports a name in place of the cluster's id.
        with self.scenario(cluster.node(1).client) as program:
            program.expect("ok")
            self.form(cluster)
            program.expect("held")
            let_statuses_arrive(cluster)
            program.resume()
            program.expect("held")

    # ---- The libraries agree with each other and with the command line.

    def test_scan_has_limit(self):
        """Scan the prefix `p/` four times, and print the keys of each scan in one line, separated by spaces: with a
        limit of 3; with a limit of 3 and pages of 2; in reverse with a limit of 2; with a limit of 100."""
        cluster, endpoint = self.one_node()
        for key in "p/1", "p/2", "p/3", "p/4", "p/5", "q":
            cluster.ask(1, "SET", key=key, value="")
        with self.scenario(endpoint) as program:
            program.expect("p/1 p/2 p/3", "p/1 p/2 p/3", "p/5 p/4", "p/1 p/2 p/3 p/4 p/5")

    def test_set_if_absent(self):
        """Set `k` to `first` if it is absent, and then to `second` if it is absent. Print both outcomes, and the
        value of `k`."""
        with self.scenario(self.one_node()[1]) as program:
            program.expect("ok", "CONDITION_FAILED", "first")

    def test_wrong_port_is_not_blamed_on_key(self):
        """Read `k` with a timeout of 2 s, and print the failure."""
        http = f"127.0.0.1:{free_ports(1)}"
        node = self.one_node("--http", http)[0].node(1)
        with self.scenario(http, node.trace, node.peer) as program:
            failure = program.line()
            self.assertRegex(failure, "^UNREACHABLE ")
            self.assertNotRegex(failure, "key|credential")

    @except_in(js="it has no standard log", cpp="it has no standard log", c="it has no standard log")
    def test_outage_is_logged(self):
        """Print each warning of the library's log. Read `k`, print `ready`, and pause."""
        cluster, endpoint = self.one_node()
        with self.scenario(endpoint) as program:
            program.expect("ready")
            cluster.node(1).kill()
            self.assertRegex(program.line(), f"unavailable.*{endpoint}")
            cluster.start()
            self.assertRegex(program.line(), "available again")
            program.resume()


def let_statuses_arrive(cluster):
    """Outlasts the second between two statuses of a client. A shorter wait could only hide a fault."""
    cluster.ask(1, "SET", key="timer", value="", ttl_ms=1300)
    eventually(lambda: not cluster.ask(1, "GET", key="timer").get("found", True), "the timer has expired")
