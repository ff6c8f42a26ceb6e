# SPDX-License-Identifier: MPL-2.0
"""For each common fault, the first screen of one command from the manual names the cause."""

import contextlib
import os
import pathlib
import shlex
import subprocess
import tempfile
import unittest
from typing import Any
from unittest import mock

from durability.full_disk_test import SMALL, may_mount
from harness.client import Client
from harness.cluster import PROGRAM, ROOT, eventually, free_ports
from harness.secure import read_key
from harness.terminal import Terminal

ADDRESS = r"from 127\.0\.0\.1:\d+"
# A row has the fault, the command as the manual gives it, and the cause. n1 leads whenever a fault is staged.
FAULTS = (
    ("overwriting_client", "trace last 1m --key colour --type Set,Txn,Delete",
     rf"(Set colour \(3 B\) {ADDRESS} user=shop.*){{3}}"),
    ("malformed_request", "trace last 1m --errors --key price", rf"Set price {ADDRESS}.* Reply BAD_REQUEST .*'value'"),
    ("refused_permission", "trace last 1m --errors --key price", r"user=shop.* Reply UNAUTHORIZED .*write price"),
    ("failed_condition", "trace last 1m --errors --key price", r"failed with CONDITION_FAILED.* Set price"),
    ("frozen_follower", "trace why commit", r"n3 is unreachable"),
    ("dead_leader", "trace why leader", r"the process of n1 has ended.* n[23] leads term"),
    ("no_quorum", "set colour blue --trace", r"waiting for a (quorum|leader).* n2: not traced: connection refused"),
    ("full_disk", "trace why refused", r"the disk of n\d had no space.*NO_SPACE"),
)


class Faults(unittest.TestCase):
    def setUp(self) -> None:
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        if may_mount():
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=128m", "tmpfs", self.home], check=True)
            self.addCleanup(subprocess.run, ["umount", "--lazy", self.home], check=True)
        self.port = free_ports(30)
        self.enterContext(mock.patch.dict(os.environ, {
            "RAFTBUS_BIN": PROGRAM, "RAFTBUS_HOME": str(self.home / "cluster"), "RAFTBUS_PORT": str(self.port),
            "XDG_CONFIG_HOME": str(self.home / "config"),
            "RAFTBUS_NODE_OPTIONS": shlex.join([*SMALL, "--disk-reserve", "4MiB", "--election-timeout", "2s-3s"]),
            "RAFTBUS_ENDPOINTS": ",".join(f"127.0.0.1:{self.port + 10 * i}" for i in range(3))}))
        os.environ.pop("RAFTBUS_KEY", None)
        self.addCleanup(self.launcher, "down")
        self.launcher("up", "--secure")
        self.succeed(PROGRAM, "keys", "add", "shop", "--write", "colour", "--out", self.home / "shop.key", "-t", "30s")

    def succeed(self, *command: object) -> str:
        done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout

    def launcher(self, *words: object) -> None:
        self.succeed(ROOT / "launch/cluster.sh", *words)

    def ask(self, op: str, user: str = "cluster/keys/admin", at: int = 1, **fields: Any) -> dict[str, Any]:
        with Client(f"tcp://127.0.0.1:{self.port + 10 * (at - 1)}", key=read_key(self.home / f"{user}.key")) as client:
            return client.ask(op, **fields)

    def overwriting_client(self) -> None:
        for _ in range(3):
            self.assertTrue(self.ask("SET", "shop", key="colour", value="red")["ok"])
            self.assertTrue(self.ask("SET", key="price", value="1")["ok"])

    def failed_condition(self) -> None:
        self.assertEqual(self.ask("SET", key="price", value="3", if_value="2")["error"], "CONDITION_FAILED")

    def malformed_request(self) -> None:
        self.assertEqual(self.ask("SET", key="price")["error"], "BAD_REQUEST")

    def refused_permission(self) -> None:
        self.assertEqual(self.ask("SET", "shop", key="price", value="0")["error"], "UNAUTHORIZED")

    def frozen_follower(self) -> None:
        self.launcher("pause", 3)
        self.repairs.callback(self.launcher, "resume", 3)
        self.assertTrue(self.ask("NO-OP")["ok"])

    def dead_leader(self) -> None:
        self.launcher("kill", 1)
        self.repairs.callback(self.launcher, "start", 1)
        eventually(lambda: self.ask("NO-OP", at=2)["ok"], "another node leads")

    def no_quorum(self) -> None:
        self.launcher("kill", 2)
        self.launcher("kill", 3)
        self.repairs.callback(self.launcher, "up")

    def full_disk(self) -> None:
        if not may_mount():
            self.skipTest("this user may not mount")
        filler = self.home / "filler"
        self.repairs.callback(filler.unlink)

        def is_refused() -> bool:
            with filler.open("ab") as file:
                subprocess.run(["cat", "/dev/zero"], stdout=file, stderr=subprocess.DEVNULL, check=False)
            return self.ask("SET", key=os.urandom(4).hex(), value=os.urandom(60_000)).get("error") == "NO_SPACE"
        eventually(is_refused, "the disk is full")

    def test_the_first_screen_names_the_cause(self) -> None:
        manual = (ROOT / "docs/operations/troubleshooting.md").read_text()
        for fault, command, cause in FAULTS:
            with self.subTest(fault), contextlib.ExitStack() as self.repairs:
                self.assertRegex(manual, f"raftbus {command}[`\n]")
                eventually(lambda: (self.ask("STATUS").get("leader") == 1 or self.ask("ELECT").get("leader") == 1) and
                           self.ask("NO-OP")["ok"], "n1 leads")
                getattr(self, fault)()
                with Terminal([PROGRAM, *command.split()]) as terminal:
                    text = terminal.finish()[1]
                rows = [line[at:at + 80] for line in text.splitlines() for at in range(0, len(line) or 1, 80)]
                self.assertRegex(" ".join(" ".join(rows[:23]).split()), cause, text)


if __name__ == "__main__":
    unittest.main()
