# SPDX-License-Identifier: MPL-2.0
"""The path of a new user on a terminal: the launcher, the client, the menu, the log and the trace."""

import json
import os
import pathlib
import re
import tempfile
import unittest
from unittest import mock

from harness.cluster import PROGRAM, ROOT, eventually, free_ports
from harness.terminal import Terminal

LOG_COLUMNS = ["Machine ID", "Index", "Term", "Value", "Leader Id"]


class MainPath(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        port = free_ports(30)
        self.enterContext(mock.patch.dict(os.environ, {
            "RAFTBUS_BIN": PROGRAM, "RAFTBUS_HOME": str(self.home / "cluster"), "RAFTBUS_PORT": str(port),
            "RAFTBUS_ENDPOINTS": ",".join(f"127.0.0.1:{port + 10 * i}" for i in range(3))}))
        self.addCleanup(self.launcher, "down")

    def screen(self, *command, exits=(0,)):
        with Terminal([str(word) for word in command], columns=120) as terminal:
            code, text = terminal.finish()
        self.assertIn(code, exits, text)
        return text

    def launcher(self, *words):
        return self.screen(ROOT / "launch/cluster.sh", *words)

    def raftbus(self, *words):
        return self.screen(PROGRAM, *words, "-t", "25s")

    def leader(self):
        """The leader's number and its term."""
        def look():
            table = self.screen(PROGRAM, "status", "-o", "text", exits=(0, 1))
            return re.search(r"^(\d) +leader +(\d+)", table, re.MULTILINE)
        return tuple(map(int, eventually(look, "a node leads").groups()))

    def use_the_menu(self):
        _, term = self.leader()
        with Terminal([PROGRAM, "menu", "-t", "25s"], columns=120) as menu:
            menu.read_until("choice> ")
            for typed, shown in (("2", "key and value> "), ("city New York", "choice> "), ("6 city", "New York\r\n")):
                menu.type(typed + "\r")
                menu.read_until(shown)
            for typed, shown in ("7", "OK revision"), ("4", "set city = New York"), ("1", "leader n"):
                menu.read_until("choice> ")
                menu.type(typed + "\r")
                menu.read_until(shown)
            menu.read_until("choice> ")
            menu.type("5\r")
            self.assertEqual(menu.finish()[0], 0)
        self.assertGreater(self.leader()[1], term)

    def trace_a_transaction(self):
        file = self.home / "txn.json"
        file.write_text(json.dumps({"if": [{"key": "colour", "present": True}],
                                    "then": [{"op": "SET", "key": "size", "value": "9"}]}))
        path = self.raftbus("txn", file, "--trace")
        self.assertRegex(path, r"gateway +Txn +size, colour")
        for step in r"replicator +Propose", r"storage +Append", r"state_machine +Apply", r"gateway +Reply":
            self.assertRegex(path, step)
        self.assertIn("set size\n", path)

    def read_the_log(self):
        lines = self.raftbus("log", "--limit", "1000").splitlines()
        self.assertEqual([cell.strip() for cell in lines[0].split("|")], LOG_COLUMNS)
        separators = {tuple(at.start() for at in re.finditer(r" \| ", line)) for line in lines}
        self.assertEqual(len(separators), 1, "\n".join(lines))
        values = [line.split("|")[3].strip() for line in lines]
        for value in "set colour = blue", "no-op", "txn if colour then set size":
            self.assertIn(value, values)

    def test_from_the_launch_to_a_restart(self):
        config = self.home / "config.ini"
        config.write_text("[DEFAULT]\nLEASE_DURATION = 5\n")
        greeting = self.launcher("up", "--config", config)
        for words in "Failover time:", "no-op", "log", "trace", "menu":
            self.assertIn(words, greeting)
        self.assertIn("OK revision", self.raftbus("set", "colour", "blue"))
        self.assertEqual(self.raftbus("get", "colour", "--consistency", "lease"), "blue\n")
        self.assertIn("OK revision", self.raftbus("no-op"))
        self.use_the_menu()
        self.trace_a_transaction()
        self.read_the_log()

        killed, _ = self.leader()
        self.launcher("kill", "leader")
        self.assertIn("OK revision", self.raftbus("set", "colour", "red"))
        self.assertNotEqual(self.leader()[0], killed)
        self.launcher("start", killed)

        config.unlink()
        self.launcher("down")
        self.assertIn("lease lasts 5 s", self.launcher("up"))
        self.assertEqual([self.raftbus("get", key) for key in ("colour", "city", "size")],
                         ["red\n", "New York\n", "9\n"])


if __name__ == "__main__":
    unittest.main()
