# SPDX-License-Identifier: MPL-2.0
"""The command, option and message references match the program. RAFTBUS_REWRITE=1 regenerates their tables."""

import os
import re
import subprocess
import tempfile
import unittest

from harness.cluster import PROGRAM, ROOT
from manual.help_pages import further_options, regenerated

CLI = ROOT / "docs/reference/cli.md"
CONFIGURATION = ROOT / "docs/reference/configuration.md"
MESSAGES = ROOT / "messages/reference.md"
EXAMPLE = ROOT / "launch/raftbus.conf.example"


def output_of(*arguments: str) -> str:
    return subprocess.check_output([PROGRAM, *arguments], encoding="utf-8")


class HelpPages(unittest.TestCase):
    maxDiff = None

    def test_the_pages_are_current(self) -> None:
        for path in CLI, CONFIGURATION, MESSAGES:
            current = regenerated(path.read_text("utf-8"))
            if os.environ.get("RAFTBUS_REWRITE"):
                path.write_text(current, "utf-8")
            self.assertEqual(path.read_text("utf-8"), current,
                             "run RAFTBUS_REWRITE=1 /usr/bin/python3 tests/system/run.py help_pages_test")

    def test_the_example_configuration_is_current(self) -> None:
        current = output_of("node", "--print-example")
        if os.environ.get("RAFTBUS_REWRITE"):
            EXAMPLE.write_text(current, "utf-8")
        self.assertEqual(EXAMPLE.read_text("utf-8"), current,
                         "run RAFTBUS_REWRITE=1 /usr/bin/python3 tests/system/run.py help_pages_test")

    def test_each_command_and_each_option_of_a_node_is_listed(self) -> None:
        """The manual pages are a second source, so a change of the help's layout cannot drop rows."""
        commands, options = (regenerated(path.read_text("utf-8")) for path in (CLI, CONFIGURATION))
        folder = ROOT / self.enterContext(tempfile.TemporaryDirectory())
        output_of("help", "--man", str(folder))
        manuals = {path.stem.removeprefix("raftbus-"): path.read_text("utf-8").replace("\\-", "-")
                   for path in folder.glob("raftbus-*.1")}
        self.assertIn("set", manuals)
        for name in manuals:
            self.assertRegex(commands, rf"(?m)^\| (?:`|<code>){name}[ `]")
        flags = re.findall(r"^\.B \\&(?:-\w, )?(--[\w-]+)", manuals["node"], re.MULTILINE)
        rows = re.findall(r"^\| (?:`|<code>)(?:-\w, )?(--[\w-]+)", options, re.MULTILINE)
        self.assertIn("--peers", flags)
        self.assertCountEqual(rows + further_options(options), flags)

    def test_the_exit_codes_are_those_of_the_program(self) -> None:
        source = (ROOT / "base/program/failure.hpp").read_text("utf-8")
        self.assertCountEqual(re.findall(r"^\| (\d+) \|", CLI.read_text("utf-8"), re.MULTILINE),
                              re.findall(r"^    \w+ = (\d+),", source, re.MULTILINE))


if __name__ == "__main__":
    unittest.main()
