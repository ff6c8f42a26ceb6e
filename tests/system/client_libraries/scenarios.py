# SPDX-License-Identifier: MPL-2.0
"""The scenarios that every client library must pass: locks that hold, natural mistakes, and agreement.

Each library has one program, tests/scenarios.SUFFIX, whose argument is the name of a test below without
`test_`. The test's docstring lists the program's steps. The command line also runs QueueScenarios. In those steps:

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
import os
import pathlib
import queue
import re
import shutil
import signal
import subprocess
import tempfile
import threading

from client_libraries.slow_disk import slow_down
from harness.cluster import Cluster, eventually, free_ports
from harness.namespaces import WORKSTATION, Network
from harness.secure import SecureCluster
from observability.metrics_test import figure, metrics

LINE_SECONDS = 120  # until a silent program has failed
QUEUE = b"lock/job\0queue/"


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

    def resume(self, line=""):
        print(line, file=self._process.stdin, flush=True)

    def kill(self):
        """Also kills the program's children, if the program leads a process group."""
        with contextlib.suppress(ProcessLookupError):
            if self._process.poll() is None:
                os.killpg(self._process.pid, signal.SIGKILL)


class Contender(Program):
    """The scenario `contender`. It reads the line `MODE TTL_MS WAIT_MS`, in which a wait of -1 has no limit, and takes
    the lock `job`. If that fails, it prints the failure. Otherwise it prints `held TOKEN`, and reads another line. If
    that line is `loss`, it waits for the lock's loss. It then prints the outcome of the lock's release."""

    def token(self):
        """Waits until the program holds the lock."""
        line = self.line()
        assert line and line.startswith("held "), f"expected to hold the lock, but the program has printed {line!r}"
        return int(line.split()[1])

    def release(self):
        self.resume("release")
        self.expect("ok")

    def loses(self):
        self.resume("loss")
        self.expect("LOCK_LOST")


class Application(Program):
    """The scenario `application`, which lives through an operator's work. It takes the lock
    `shop/NAME` with a TTL of 600 s, watches the key `shop/NAME`, and keeps a local copy of `shop/` if its library
    has one. NAME is the library's. It prints `ready`, and then does this for each line of stdin:

    1. Set the key to the line, and repeat that after each failure.
    2. Read the watch up to that value. After a failure, print its code, start a new watch, and go back to step 1.
    3. Wait until the local copy has that value.
    4. If the lock is lost, print `lost`, release it, and take it again.
    5. Print `works`.
    """

    def __init__(self, scope, command, **options):
        """`scope` is a test, whose end also ends the program."""
        self._log = scope.enterContext(tempfile.NamedTemporaryFile())
        process = scope.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                      stderr=self._log, text=True, **options))
        scope.addCleanup(process.kill)
        super().__init__(process)
        self._rounds = 0

    def log(self):
        return pathlib.Path(self._log.name).read_text()

    def begin_round(self):
        self._rounds += 1
        self.resume(f"round-{self._rounds}")

    def losses(self):
        """Waits for the end of the round, and returns the lines before `works`."""
        lines = []
        while (line := self.line()) != "works":
            assert line is not None, f"the application has ended: {self.log()}"
            lines.append(line)
        return lines

    def works(self):
        self.begin_round()
        assert not (losses := self.losses()), losses


class Scenarios:
    """A part of clients_test.Package, which provides NAME, SUFFIX, app, environment and command()."""

    def scenario_source(self):
        return (self.app / f"scenarios.{self.SUFFIX}").read_text()

    @classmethod
    def scenario_command(cls, name, prefix):
        return [*prefix, "env", "-C", cls.app, *cls.command(f"scenarios.{cls.SUFFIX}"), name]

    @contextlib.contextmanager
    def scenario(self, *endpoints, name=None, prefix=()):
        """Runs the program for the current test, and checks that it ends without further output."""
        name = name or self.id().rpartition(".test_")[2]
        environment = {**self.environment, "RAFTBUS_ENDPOINTS": ",".join(endpoints), "RAFTBUS_KEY": "none"}
        with subprocess.Popen(self.scenario_command(name, prefix), env=environment,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            try:
                program = Program(process)
                yield program
                program.expect(None)
                self.assertEqual(process.wait(LINE_SECONDS), 0)
            finally:
                process.kill()

    @classmethod
    def application(cls, scope, endpoints, key_file, prefix=()):
        program = Application(scope, cls.scenario_command("application", prefix),
                              env={**cls.environment, "RAFTBUS_ENDPOINTS": endpoints, "RAFTBUS_KEY": str(key_file)})
        program.expect("ready")
        return program

    def secured_application(self):
        """Returns a cluster with the user `shop`, and an application with its own copy of that user's key file."""
        cluster = self.enterContext(SecureCluster(1))
        cluster.add("shop", "--write", "shop/", "--write", "lock/")
        shutil.copy(cluster.file("shop"), cluster.file("deployed"))
        program = self.application(self, cluster.node(1).client, cluster.file("deployed"))
        program.works()
        return cluster, program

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
        acquisition = {"key": "lock/job", "value": "host=elsewhere pid=7 id=1f\x1b[2J\nforged\x9b",
                       "if_revision": 0, "ttl_ms": 600_000}
        self.assertTrue(cluster.ask(1, "SET", **acquisition)["ok"])
        with self.scenario(endpoint) as program:
            self.assertRegex(program.line(), r"^LOCK_HELD .*is held by host=elsewhere pid=7 id=1f[ -~]*forged[ -~]*$")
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

    def test_empty_prefix_deletes_nothing(self):
        """Print the outcomes of deleting the empty prefix: alone, and in the `else` of a transaction that is nested in
        another one. Pause, delete every key with the library's explicit spelling, and print the outcome."""
        cluster, endpoint = self.one_node()
        cluster.ask(1, "SET", key="k", value="v")
        with self.scenario(endpoint) as program:
            for _ in range(2):
                self.assertIn(program.line(), ("refused", "BAD_CALL"))
            self.assertTrue(cluster.ask(1, "GET", key="k")["found"])
            program.resume()
            program.expect("ok")
        self.assertFalse(cluster.ask(1, "GET", key="k")["found"])

    def test_watch_starts_at_its_call(self):
        """For N from 0 to 19: start a watch on the key `k/N`, and without waiting for anything else set the key to
        `first`, and then to `second`. Then read one change, and print its value."""
        with self.scenario(self.one_node()[1]) as program:
            program.expect(*20 * ["first"])

    def test_client_stays_with_its_cluster(self):
        """Set `k` to `mine`, print `ready`, and pause. Read `k` with a timeout of 3 s, print the failure, and pause.
        Read `k`, and print its value."""
        (own, endpoint), other = self.one_node(), self.unstarted_cluster(2)
        with self.scenario(other.node(1).client, other.node(2).client, endpoint) as program:
            program.expect("ready")
            self.form(other)
            own.node(1).kill()  # The other cluster has most of the endpoints, and is empty.
            program.resume()
            address = other.node(1).client.removeprefix("tcp://")
            self.assertRegex(program.line(), rf"^UNREACHABLE .*{address} \([^)]*another cluster")
            own.start()
            program.resume()
            program.expect("mine")

    def test_client_leaves_a_stale_address(self):
        """The program of client_stays_with_its_cluster."""
        own, other = self.unstarted_cluster(1), self.unstarted_cluster(1)
        network = self.enterContext(Network(own.directory))

        def start(cluster, address):
            node = cluster.node(1)
            node.kill()
            node.log.unlink(missing_ok=True)
            node.prefix, node.client = network.on(WORKSTATION), f"tcp://{address}:7238"
            cluster.start()
            node.wait_for_line("serves clients at")

        network.publish("db", "127.0.0.11")
        start(own, "127.0.0.11")
        with self.scenario("db:7238", name="client_stays_with_its_cluster", prefix=network.on(WORKSTATION)) as program:
            program.expect("ready")
            start(own, "127.0.0.12")
            start(other, "127.0.0.11")
            other.node(1).wait_for_line("has formed")
            program.resume()
            self.assertRegex(program.line(), r"^UNREACHABLE .*db:7238 \([^)]*another cluster")
            network.withdraw("db")
            network.publish("db", "127.0.0.11", "127.0.0.12")
            program.resume()
            program.expect("mine")

    def test_client_follows_successor(self):
        """Take the lock `job` with a TTL of 600 s, start a watch on `k`, and print `ready`. Wait for the lock's loss,
        and print its state. Print the outcome of reading a change. Set `k` to `moved`, and print the outcome."""
        (old, endpoint), new = self.one_node(), self.unstarted_cluster(1)
        with self.scenario(endpoint, new.node(1).client) as program:
            program.expect("ready")
            self.assertTrue(self.form(new).ask(1, "INCARNATE", succeeds=old.status(1)["cluster"])["ok"])
            for _ in range(3):
                let_statuses_arrive(old)
            self.assertFalse(new.ask(1, "GET", key="k")["found"], "the client has left a cluster that answers")
            old.node(1).kill()
            program.expect("lost", "BAD_REVISION", "ok")
        self.assertTrue(new.ask(1, "GET", key="k")["found"])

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

    # ---- An application outlasts the changes of its credential.

    def test_application_follows_its_key_file(self):
        """The program of Application."""
        cluster, program = self.secured_application()
        deployed = cluster.file("deployed")
        cluster.add("other", "--write", "")
        unknown = cluster.save("unknown", cluster.unknown_key())
        for spoil, problem in ((deployed.unlink, "it is missing"),
                               (lambda: deployed.write_text(unknown.read_text()[:60]), "cannot use the key file"),
                               (lambda: unknown.replace(deployed), "unknown to the cluster"),
                               (lambda: cluster.file("other").replace(deployed), "needs a restart")):
            spoil()
            eventually(lambda: problem in program.log(), program.log)
            program.works()

        cluster.cli("keys", "rotate", "shop", "--grace", "1h", "--out", cluster.file("shop"))
        eventually(lambda: "in use" in cluster.cli("keys", "list"), "the old key is in use")
        cluster.file("shop").replace(deployed)
        eventually(lambda: "unused for" in cluster.cli("keys", "list"), "the old key is no longer used")
        cluster.cli("keys", "rotate", "shop", "--grace", "0", "--out", deployed)
        program.works()

    def test_application_outlasts_a_refusal(self):
        """The program of Application."""
        cluster, program = self.secured_application()
        for refuse, permit in ((lambda: cluster.done(1, "CHANGE-KEY", action="suspend"), ["resume", "shop"]),
                               (lambda: cluster.cli("keys", "grant", "shop", "--expires", "1s"),
                                ["grant", "shop", "--expires", "1h"])):
            waits = program.log().count("a watch is refused")
            refuse()
            eventually(lambda: program.log().count("a watch is refused") > waits, program.log)
            cluster.cli("keys", *permit)
            program.works()

        cluster.cli("keys", "grant", "shop", "--write", "lock/", "--replace")
        before = cluster.status(1)
        eventually(lambda: cluster.status(1)["uptime_ms"] > before["uptime_ms"] + 2000, "two seconds have passed")
        self.assertLess(cluster.status(1)["unauthorized"] - before["unauthorized"], 20)
        cluster.cli("keys", "grant", "shop", "--write", "shop/", "--write", "lock/", "--replace")
        program.begin_round()
        self.assertEqual(program.losses(), ["UNAUTHORIZED"])  # The watch has ended, but the local copy has not.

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


class QueueScenarios:
    """Semaphores and read-write locks. The class needs `environment` and scenario_command(), as Scenarios has them."""

    CROWD = 1000  # waiters

    def start_node(self, kind=Cluster):
        self.cluster = kind(1)
        self.cluster.node(1).options += ["--http", self.cluster.node(1).http]
        self.enterContext(self.cluster).wait_until_ready()
        self.cluster.wait_for_version()
        self.raw = self.enterContext(self.cluster.client(1))

    def start_program(self, kind, name, line=None, key_file="none"):
        environment = {**self.environment, "RAFTBUS_ENDPOINTS": self.cluster.node(1).client,
                       "RAFTBUS_KEY": str(key_file)}
        program = kind(self.enterContext(subprocess.Popen(
            self.scenario_command(name, ()), env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            start_new_session=True)))
        self.addCleanup(program.kill)
        if line is not None:
            program.resume(line)
        return program

    def contender(self, mode, ttl_ms=600_000, wait_ms=-1, **options):
        return self.start_program(Contender, "contender", f"{mode} {ttl_ms} {wait_ms}", **options)

    def holder(self, mode, **options):
        contender = self.contender(mode, **options)
        contender.token()
        return contender

    def waiter(self, mode, **options):
        """Returns a contender that has joined the queue."""
        last = max(self.entries(b"waiter/"), default=b"")
        contender = self.contender(mode, **options)
        eventually(lambda: max(self.entries(b"waiter/"), default=b"") > last, "the contender has joined the queue")
        return contender

    def entries(self, kind):
        """The modes of the holders or of the waiters, by their keys."""
        return {key: value.split()[0].decode() for key, value, _ in self.raw.scan_all(QUEUE + kind)}

    def check_queue(self, holders, waiters):
        """Waits until each waiter watches a key, and so has done all that it can."""
        def state():
            return (*(list(self.entries(kind).values()) for kind in (b"holder/", b"waiter/")),
                    figure(self.cluster.node(1), "watches"))

        eventually(lambda: state() == (holders, waiters, len(waiters)), lambda: f"another state than {state()}")

    def requests(self):
        """The number of requests so far, without watches, the requests of an idle client, and the test's scans."""
        counts = re.findall(r'^raftbus_request_duration_seconds_count\{op="([\w-]+)".* (\d+)$',
                            metrics(self.cluster.node(1)), re.MULTILINE)
        return sum(int(count) for op, count in counts if op not in ("STATUS", "MEMBERS", "KEEPALIVE", "SCAN"))

    def take_plainly(self):
        """Acts as a client that knows only the plain lock, and returns whether it holds the lock."""
        return self.raw.ask("SET", key="lock/job", value="host=elsewhere", if_revision=0, ttl_ms=600_000)["ok"]

    def test_semaphore_serves_in_order(self):
        self.start_node()
        holders = [self.contender("limit=2") for _ in range(2)]
        token = max(holder.token() for holder in holders)
        waiters = [self.waiter("limit=2") for _ in range(2)]
        self.check_queue(2 * ["limit=2"], 2 * ["limit=2"])
        self.assertRegex(self.contender("limit=2", wait_ms=300).line(), "^LOCK_HELD .*is held by limit=2 host=")
        self.assertEqual(len(self.entries(b"waiter/")), 2)
        for left in 1, 0:
            holders.pop().release()  # The oldest holder stays.
            holders.append(waiters.pop(0))
            earlier, token = token, holders[-1].token()
            self.assertGreater(token, earlier)
            self.check_queue(2 * ["limit=2"], left * ["limit=2"])
        for holder in holders:
            self.assertFalse(self.take_plainly())
            holder.release()
        self.assertEqual(self.raw.scan_all(b"lock/"), [])

    def test_readers_share_and_writers_wait_their_turn(self):
        self.start_node()
        readers = [self.holder("shared", wait_ms=0) for _ in range(2)]
        plain, writer, *late = map(self.waiter, ["exclusive", "limit=1", "shared", "shared"])
        self.check_queue(2 * ["shared"], ["exclusive", "limit=1", "shared", "shared"])
        for reader in readers:
            reader.release()
        plain.token()
        self.check_queue([], ["limit=1", "shared", "shared"])
        self.assertRegex(self.raw.done("GET", key="lock/job")["value"], b"^host=")
        plain.release()
        writer.token()
        self.check_queue(["limit=1"], 2 * ["shared"])
        writer.release()
        self.assertLess(late[0].token(), late[1].token())

    def test_queue_waits_for_plain_holder_and_is_not_overtaken(self):
        self.start_node()
        self.assertTrue(self.take_plainly())
        first = self.raw.done("SET", key=QUEUE + b"waiter/", value="shared host=elsewhere", sequence=True)["key"]
        reader = self.waiter("shared")
        self.raw.done("DELETE", key="lock/job")
        for mode in "exclusive", "shared":
            self.assertRegex(self.contender(mode, wait_ms=0).line(), "^LOCK_HELD ")
        self.assertTrue(self.take_plainly())
        self.raw.done("DELETE", key=first)
        self.check_queue([], ["shared"])
        self.raw.done("DELETE", key="lock/job")
        reader.token()

    def test_limits_must_agree(self):
        self.start_node()
        holder = self.holder("limit=2")
        for mode, contender in [(mode, self.contender(mode)) for mode in ("limit=1", "limit=3", "shared")]:
            self.assertRegex(contender.line(), f"^BAD_REQUEST .*limit=2.*{mode}")
        self.check_queue(["limit=2"], [])
        holder.release()
        self.holder("limit=3")

    def test_dead_contenders_expire(self):
        self.start_node()
        holder, dead = self.holder("limit=1", ttl_ms=2000), self.waiter("limit=1", ttl_ms=2000)
        reader = self.waiter("shared")
        holder.kill()
        dead.kill()
        reader.token()

    def test_marker_lasts_for_the_longest_ttl(self):
        def revision():
            return self.raw.done("GET", key=key)["revision"]

        self.start_node()
        brief = self.holder("shared", ttl_ms=3000)
        key, = self.entries(b"holder/")
        self.holder("shared")
        self.holder("shared", ttl_ms=3000)
        for _ in range(2):  # The first renewal may have begun before the marker changed.
            renewed = revision()
            eventually(lambda renewed=renewed: revision() != renewed, "the first holder has renewed its key")
        self.assertGreater(self.raw.done("GET", key="lock/job", with_ttl=True)["ttl_ms"], 600_000)
        brief.release()

    def test_holder_learns_of_its_loss(self):
        self.start_node()
        for lose in (lambda: self.raw.done("DELETE", key="lock/job"),
                     lambda: self.raw.done("DELETE", prefix=QUEUE + b"holder/"),
                     lambda: self.raw.done("INCARNATE")):
            holder = self.holder("limit=2", ttl_ms=3000)
            lose()
            holder.loses()

    def test_waiter_outlasts_restore_and_loss_of_its_key(self):
        self.start_node()
        self.assertTrue(self.take_plainly())
        first, second = self.waiter("limit=1", ttl_ms=3000), self.waiter("limit=1")
        lost, kept = self.entries(b"waiter/")
        self.raw.done("INCARNATE")
        self.raw.done("DELETE", key=lost)
        self.check_queue([], 2 * ["limit=1"])
        self.assertEqual(min(self.entries(b"waiter/")), kept)
        self.raw.done("DELETE", key="lock/job")
        second.token()
        second.release()
        first.token()

    def test_permission_for_the_lock_covers_its_queue(self):
        self.start_node(SecureCluster)
        self.cluster.add("worker", "--lock", "job")
        holder = self.holder("limit=1", key_file=self.cluster.file("worker"))
        waiter = self.waiter("exclusive", key_file=self.cluster.file("worker"))
        holder.release()
        waiter.token()
        waiter.release()

    def test_crowd(self):
        """Read a number from stdin, and start that many contenders for the lock `job`, with a limit of 1 and a TTL of
        600 s. Each one prints `held` when it holds the lock, pauses, and releases the lock."""
        def requests_for_handovers(waiters):
            self.start_node()
            crowd = self.start_program(Program, "crowd", waiters + 1)
            crowd.expect("held")
            self.check_queue(["limit=1"], waiters * ["limit=1"])
            before = self.requests()
            for _ in range(handovers):
                crowd.resume()
                crowd.expect("held")
            self.check_queue(["limit=1"], (waiters - handovers) * ["limit=1"])
            return self.requests() - before

        handovers = 5
        few, many = requests_for_handovers(10), requests_for_handovers(self.CROWD)
        print(f"requests per handover: {few / handovers} with 10 waiters, {many / handovers} with {self.CROWD}")
        self.assertLessEqual(many, 10 * handovers)
        self.assertLessEqual(many, few + 3 * handovers)


def let_statuses_arrive(cluster):
    """Outlasts the second between two statuses of a client. A shorter wait could only hide a fault."""
    cluster.ask(1, "SET", key="timer", value="", ttl_ms=1300)
    eventually(lambda: not cluster.ask(1, "GET", key="timer").get("found", True), "the timer has expired")
