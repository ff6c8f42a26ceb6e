# SPDX-License-Identifier: MPL-2.0
"""For each common fault on the launcher's cluster, the first screen of `raftbus trace why` names the cause.

The web UI shows the same finding, and so do the other commands that the manual gives for some faults.
"""

import contextlib
import os
import pathlib
import re
import shlex
import signal
import subprocess
import tempfile
import unittest
from collections.abc import Callable
from typing import Any
from unittest import mock

import zmq

from durability.full_disk_test import SMALL, may_mount
from harness.client import Client, pack, use_key
from harness.cluster import PATIENCE, PROGRAM, ROOT, Node, eventually, free_ports
from harness.screen import Screen
from harness.secure import read_key
from harness.timing import about_timing
from observability.diagnosis_test import ask_node
from web_ui.overview import start_overview

ADDRESS = r"from 127\.0\.0\.1:\d+"
# A row has the fault, the kind of its finding, and the cause. n1 leads whenever a fault is staged. All faults share one
# cluster, so the mild ones come first: a screen that is full of recent problems keeps the gravest.
FAULTS = (
    ("malformed_request", "refused", rf"n1 refused a request {ADDRESS}.* BAD_REQUEST: .*'value'"),
    ("refused_permission", "refused", rf"for price {ADDRESS}.* user=shop.* UNAUTHORIZED: .*write price"),
    ("slow_request", "slow-request", rf"n1 took \d+ s for a SET of late {ADDRESS}.* because a sync of the disk of n1"),
    ("hot_key", "hot-key", rf"compete for the key counter: \d+ of \d+ writes failed .*{ADDRESS}"),
    ("frozen_lock_holder", "stale-lock", rf"holder of lock/nightly (has not renewed|stopped renewing).* {ADDRESS}"),
    ("unread_watch", "dropped-watch", rf"n1 ended a watch of feed/\* {ADDRESS}.* did not read"),
    ("huge_scan", "large-scan", rf"n1 has answered large scans of big/\* {ADDRESS}"),
    ("flood", "flood", rf"n1 has had a flood {ADDRESS}.* \d+ requests in flight"),
    ("slow_disks", "slow-disk", r"(n\d's disk is slow: \d+ ms.*){3}"),
    ("other_limit", "options", r"key-bytes-max is 1024 bytes instead of 4096 bytes as on n1, n2"),
    ("deaf_follower", "cut-link", r"n3 is cut off from the leader, n1: messages from n1 to n3 are lost"),
    ("deaf_leader", "cut-link", r"messages from n3 to n1 are lost, but the other direction works"),
    ("frozen_follower", "dead-node", r"n3 does not respond, and may be frozen"),
    ("frozen_leader", "paused", r"n1 was frozen for up to \d+ s as the leader"),
    ("dead_leader", "election", r"elected n[23] in term \d+, because the process of n1 has ended"),
    ("no_quorum", "no-quorum", r"No quorum: 1 of 3 voters available"),
    ("stalled_node", "stalled", r"n3 is stalled: entry \d+ waits for its keys"),
    ("full_disk", "full-disk", r"n\d's disk is full"),
)
# These commands tell more about a fault.
DETAILS = {
    "malformed_request": ("trace last 1m --errors --key price", rf"Set price {ADDRESS}.* Reply BAD_REQUEST .*'value'"),
    "refused_permission": ("trace last 1m --errors --key price", r"user=shop.* Reply UNAUTHORIZED .*write price"),
    "frozen_follower": ("trace why commit", r"n3 is unreachable"),
    "frozen_leader": ("trace why slow", r"n1 did not run"),
    "dead_leader": ("trace why leader", r"the process of n1 has ended.* n[23] leads term"),
    "no_quorum": ("set colour blue --trace", r"waiting for a (quorum|leader).* n2: not traced: connection refused"),
    "full_disk": ("trace why refused", r"the disk of n\d had no space.*NO_SPACE"),
}
# A method that stages a fault may return a step, which then precedes each look at the screen.
Step = Callable[[], object]


class Faults(unittest.TestCase):
    def setUp(self) -> None:
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.tools = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        if may_mount():
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=192m", "tmpfs", self.home], check=True)
            self.addCleanup(subprocess.run, ["umount", "--lazy", self.home], check=True)
        port = free_ports(30)
        self.nodes = {number: Node(number, self.home, port + 10 * (number - 1)) for number in (1, 2, 3)}
        self.enterContext(mock.patch.dict(os.environ, {
            "RAFTBUS_BIN": PROGRAM, "RAFTBUS_HOME": str(self.home / "cluster"), "RAFTBUS_PORT": str(port),
            "XDG_CONFIG_HOME": str(self.home / "config"),
            "RAFTBUS_NODE_OPTIONS": shlex.join([*SMALL, "--disk-reserve", "4MiB", "--election-timeout", "2s-3s"]),
            "RAFTBUS_ENDPOINTS": ",".join(node.client for node in self.nodes.values())}))
        os.environ.pop("RAFTBUS_KEY", None)
        self.addCleanup(self.launcher, "down")
        self.launcher("up", "--secure")
        self.succeed(PROGRAM, "keys", "add", "shop", "--write", "colour", "--out", self.home / "shop.key", "-t", "30s")
        self.admin = read_key(self.home / "cluster/keys/admin.key")
        self.repairs = contextlib.ExitStack()

    def succeed(self, *command: object, **variables: str) -> None:
        done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=120, check=False,
                              env=os.environ | variables)
        self.assertEqual(done.returncode, 0, done)

    def launcher(self, *words: object, **variables: str) -> None:
        self.succeed(ROOT / "launch/cluster.sh", *words, **variables)

    def client(self, at: int = 1) -> Client:
        return self.repairs.enter_context(Client(self.nodes[at].client, key=self.admin))

    def ask(self, op: str, at: int = 1, **fields: Any) -> dict[str, Any]:
        with Client(self.nodes[at].client, key=self.admin) as client:
            return client.ask(op, **fields)

    def inject(self, number: int, **faults: int) -> None:
        ask_node(self.nodes[number], self.admin, ask="faults", **faults)
        self.repairs.callback(ask_node, self.nodes[number], self.admin, ask="faults", **dict.fromkeys(faults, 0))

    def malformed_request(self) -> None:
        self.assertEqual(self.ask("SET", key="price")["error"], "BAD_REQUEST")

    def refused_permission(self) -> None:
        with Client(self.nodes[1].client, key=read_key(self.home / "shop.key")) as shop:
            self.assertEqual(shop.ask("SET", key="price", value="0")["error"], "UNAUTHORIZED")

    def slow_request(self) -> None:
        self.inject(1, sync_us=1_100_000)
        self.assertTrue(self.ask("SET", key="late", value="")["ok"])

    def hot_key(self) -> Step:
        client = self.client()

        def compete() -> None:
            revision = client.done("SET", key="counter", value="0")["revision"]
            client.ask_all([("SET", {"key": "counter", "value": "1", "if_revision": revision})] * 50)
        return compete

    def frozen_lock_holder(self) -> None:
        holder = self.repairs.enter_context(subprocess.Popen([PROGRAM, "lock", "nightly", "--ttl", "3s", "--", "cat"],
                                                             stdin=subprocess.PIPE, stderr=subprocess.DEVNULL))
        self.repairs.callback(holder.kill)
        revisions: set[int] = set()

        def is_renewed() -> bool:
            if (lock := self.ask("GET", key="lock/nightly")).get("value"):
                revisions.add(lock["revision"])
            return len(revisions) > 2
        eventually(is_renewed, "the lock is renewed")
        holder.send_signal(signal.SIGSTOP)

    def unread_watch(self) -> Step:
        watcher = self.repairs.enter_context(zmq.Context.instance().socket(zmq.DEALER))
        watcher.linger, watcher.rcvhwm, watcher.rcvbuf = 0, 1, 4096
        use_key(watcher, self.admin)
        watcher.connect(self.nodes[1].client)
        for number in range(100):  # Each write then causes 100 events.
            watcher.send_multipart([b"", pack({"op": "WATCH", "prefix": "feed/", "id": number})])
        writer = self.client()
        return lambda: writer.ask_all([("SET", {"key": "feed/x", "value": bytes(10_000)})] * 10)

    def huge_scan(self) -> Step:
        client = self.client()
        client.ask_all([("SET", {"key": f"big/{number:04}", "value": bytes(400)}) for number in range(1_500)])
        return lambda: client.ask_all([("SCAN", {"prefix": "big/", "limit": 1_500})] * 20)

    def flood(self) -> Step:
        client = self.client()
        request = pack({"op": "TXN", "timeout_ms": 60_000,
                        "then": [{"op": "INCREMENT", "key": f"n{number}"} for number in range(40)]})

        def send_without_waiting() -> None:
            for _ in range(6_000):
                client.send_body(request)
            for _ in range(6_000):
                client.receive_frames(60)
        return send_without_waiting

    def slow_disks(self) -> Step:
        for number in self.nodes:
            self.inject(number, sync_us=70_000)
        client = self.client()
        return lambda: [client.done("NO-OP") for _ in range(7)]

    def other_limit(self) -> None:
        self.launcher("stop", 3)
        self.launcher("start", 3, RAFTBUS_KEY_BYTES_MAX="1KiB")
        self.repairs.callback(self.launcher, "restart", 3)

    def deaf_follower(self) -> None:
        self.inject(3, deaf_to=1 << 1)

    def deaf_leader(self) -> None:
        self.inject(1, deaf_to=1 << 3)

    def frozen_follower(self) -> None:
        self.launcher("pause", 3)
        self.repairs.callback(self.launcher, "resume", 3)
        self.assertTrue(self.ask("NO-OP")["ok"])

    def frozen_leader(self) -> None:
        self.launcher("pause", 1)
        try:
            self.assertTrue(self.ask("SET", at=2, key="colour", value="late", timeout_ms=19_000)["ok"])
        finally:
            self.launcher("resume", 1)

    def dead_leader(self) -> None:
        self.launcher("kill", 1)
        self.repairs.callback(self.launcher, "start", 1)
        eventually(lambda: self.ask("NO-OP", at=2)["ok"], "another node leads")

    def no_quorum(self) -> None:
        self.launcher("kill", 2)
        self.launcher("kill", 3)
        self.repairs.callback(self.launcher, "up")

    def stalled_node(self) -> None:
        """After its restart, n3 has a key only in a table, and its disk holds the read of that table."""
        library = self.tools / "held_reads.so"
        self.succeed("cc", "-shared", "-fPIC", "-o", library, ROOT / "tests/system/disks/held_reads.c")
        self.client().ask_all([("SET", {"key": f"cold/{number:04}", "value": bytes(200)}) for number in range(3_000)])
        self.assertTrue(self.ask("NO-OP", at=3)["ok"] and self.ask("SNAPSHOT", at=3)["ok"])
        self.launcher("stop", 3)
        self.launcher("start", 3, LD_PRELOAD=str(library), HELD_READS=str(self.tools))
        eventually(lambda: self.ask("NO-OP", at=3)["ok"], "n3 has caught up")
        (self.tools / "hold").touch()
        for name in "held", "hold":
            self.repairs.callback((self.tools / name).unlink, missing_ok=True)
        self.assertTrue(self.ask("SET", key="cold/1050", value="changed", if_value=bytes(200))["ok"])

    def full_disk(self) -> Step:
        """The nodes share one disk and release their reserves, so the disk must be filled again."""
        if not may_mount():
            self.skipTest("this user may not mount")
        filler = self.home / "filler"
        self.repairs.callback(filler.unlink)

        def is_refused() -> bool:
            with filler.open("ab") as file:
                subprocess.run(["cat", "/dev/zero"], stdout=file, stderr=subprocess.DEVNULL, check=False)
            return self.ask("SET", key=os.urandom(4).hex(), value=os.urandom(60_000)).get("error") == "NO_SPACE"
        return lambda: eventually(is_refused, "the disk is full")

    def screen(self, command: str) -> str:
        """Returns the last 80x24 screen of a command as one line."""
        with Screen([PROGRAM, *command.split()]) as screen:
            code, text = screen.at_exit()
        if command == "trace why":
            self.assertEqual((code, screen.wrapped, screen.scrolled), (0, 0, 0), text)
        return " ".join(text.split())

    def wait_for(self, cause: str, look: Callable[[], str], step: Step | None = None) -> None:
        seen = [""]

        def shows_it() -> object:
            if step:
                step()
            seen[0] = look()
            return re.search(cause, seen[0])
        eventually(shows_it, lambda: f"{cause} in {seen[0]}", 2 * PATIENCE)

    @about_timing
    def test_a_healthy_cluster_under_load_has_no_finding(self) -> None:
        """A node that other tests starve for a second would rightly be a finding."""
        load = [PROGRAM, "bench", "--op", "mixed", "--clients", "3", "--in-flight", "16", "--keys", "1000",
                "--seconds", "3s"]
        with subprocess.Popen([PROGRAM, "lock", "load", "--", *load], stdout=subprocess.DEVNULL) as bench:
            screens = []
            while bench.poll() is None:
                screens.append(self.screen("trace why"))
        self.assertEqual(bench.returncode, 0)
        for screen in *screens, self.screen("why"):
            self.assertRegex(screen, r"^(Writes|Reads|No write).* The cluster is healthy: [^.]*\.( The busiest.*)?$")
        self.assertRegex(" ".join(screens), rf"The busiest client sends [\d,]+ requests per second {ADDRESS}")

    def serve_page(self) -> str:
        server = self.enterContext(subprocess.Popen([PROGRAM, "page", "--http", f"127.0.0.1:{free_ports(1)}"],
                                                    stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(server.terminate)
        assert server.stdout
        return server.stdout.readline().strip()

    def test_the_first_screen_names_the_cause(self) -> None:
        manual = (ROOT / "docs/operations/troubleshooting.md").read_text()
        overview, link = start_overview(type(self)), self.serve_page()
        for fault, kind, cause in FAULTS:
            with self.subTest(fault), contextlib.ExitStack() as self.repairs:
                eventually(lambda: (self.ask("STATUS").get("leader") == 1 or self.ask("ELECT").get("leader") == 1) and
                           all(self.ask("NO-OP", at=number)["ok"] for number in self.nodes), "n1 leads all nodes")
                step = getattr(self, fault)()
                self.wait_for(cause, lambda: self.screen("trace why"), step)
                if overview:
                    needs_step = kind in ("slow-disk", "full-disk")
                    self.wait_for(cause, lambda: overview.findings(link, kind), step if needs_step else None)
                if fault in DETAILS:
                    command, details = DETAILS[fault]
                    self.assertRegex(manual, f"raftbus {command}[`\n]")
                    self.assertRegex(self.screen(command), details)


if __name__ == "__main__":
    unittest.main()
