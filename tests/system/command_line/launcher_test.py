# SPDX-License-Identifier: MPL-2.0
"""launch/cluster.sh on a terminal of 80 columns and 24 rows, in the C locale and in a UTF-8 locale."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest
from unittest import mock

from harness.cluster import PATIENCE, PROGRAM, ROOT, free_ports
from harness.terminal import Terminal

COMMANDS = "up down status kill stop start restart pause resume cut slow-disk heal add remove logs page wipe".split()
LAUNCHER = str(ROOT / "launch/cluster.sh")


class OnATerminal:
    LOCALE, OPTIONS = "", []

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.home = self.directory / ("Zoë's home, " + "with a name that is longer than a row " * 2 + "ü")
        self.enterContext(mock.patch.dict(os.environ, {
            "RAFTBUS_BIN": PROGRAM, "RAFTBUS_HOME": str(self.home), "RAFTBUS_PORT": str(free_ports(30)),
            "XDG_CONFIG_HOME": str(self.directory)}))
        self.addCleanup(subprocess.run, [LAUNCHER, "down"], capture_output=True, check=True)

    def screen(self, *words, exits=0):
        """Runs the launcher, and checks that its output and the next prompt fit the terminal."""
        with Terminal([LAUNCHER, *map(str, words)], 80, self.LOCALE) as terminal:
            code, text = terminal.finish()
        self.assertEqual(code, exits, text)
        self.assertLessEqual(len(text.splitlines()), 23, text)
        self.assertLessEqual(max(map(len, text.splitlines())), 80, text)
        return text

    def paste(self, screen):
        """Runs the last command line of a screen in a shell that lacks the launcher's variables."""
        command = screen[screen.rindex("  RAFTBUS_HOME="):]
        environment = {**os.environ, "RAFTBUS_BIN": "/nonexistent", "RAFTBUS_HOME": str(self.directory / "other")}
        return subprocess.run(["bash", "-c", command], env=environment, capture_output=True, text=True,
                              timeout=PATIENCE, check=True).stdout

    def test_every_command_has_a_help_that_does_nothing_else(self):
        overview = self.screen("--help")
        for command in COMMANDS:
            self.assertRegex(overview, rf"\b{command}\b")
            self.assertRegex(self.screen(command, "--help"), rf"^usage: launch/cluster.sh {command}\b")
        self.assertEqual(self.screen("up", "5", "--config", "-h"), self.screen("help", "up"))
        self.assertIn("not a command", self.screen("fly", "--help", exits=2))
        self.assertFalse(self.home.exists())

    def test_the_reports_begin_with_the_state_and_their_advice_can_be_pasted(self):
        config = self.directory / "config.ini"
        config.write_text("[DEFAULT]\nLEASE_DURATION: 0.4\n")
        greeting = self.screen("up", "--config", config, *self.OPTIONS)
        self.assertRegex(greeting, r"^(cluster.sh: .*\n(.*\n)?)?The cluster is ready. Node \d is the leader.\n")
        self.assertIn("lease lasts 400 ms", greeting)
        self.assertIn("set greeting hello", greeting)

        killed = re.fullmatch(r"(?s).*node (\d) was killed\n", self.screen("kill", "leader"))[1]
        status = subprocess.run([LAUNCHER, "status"], capture_output=True, text=True, check=False).stdout
        self.assertRegex(status, rf"(?m)^n{killed}  down +RAFTBUS_HOME=.* start {killed}$")

        self.screen("down")
        status = self.screen("status", exits=1)
        self.assertRegex(status, r"^there is no leader; nodes running: 0 of 3\nn1  down\n")
        self.assertIn("The cluster is ready", self.paste(status))
        self.assertRegex(self.screen("status"), r"^node \d leads; nodes running: 3 of 3\nn1  running ")


class InTheCLocale(OnATerminal, unittest.TestCase):
    LOCALE, OPTIONS = "C", []


class WithUtf8(OnATerminal, unittest.TestCase):
    LOCALE, OPTIONS = "C.UTF-8", ["--secure", "--etcd"]


if __name__ == "__main__":
    unittest.main()
