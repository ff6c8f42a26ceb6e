# SPDX-License-Identifier: MPL-2.0
"""Lets a test that stages a fault also check what the overview of the web UI shows in Chromium."""

import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from harness import nodejs


class Overview:
    """One browser with one tab, for as long as a class of tests runs."""

    def __init__(self, tests: type[unittest.TestCase], chromium: str) -> None:
        folder = pathlib.Path(tests.enterClassContext(tempfile.TemporaryDirectory()))
        shutil.copy(pathlib.Path(__file__).with_name("page_findings.mjs"), folder)
        nodejs.install(folder, "playwright-core")
        self._script = tests.enterClassContext(subprocess.Popen(
            ["node", "page_findings.mjs", chromium], cwd=folder, text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE))

    def findings(self, link: str, kind: str) -> str:
        """Returns the texts of the visible findings of one kind."""
        assert self._script.stdin and self._script.stdout
        print(link, file=self._script.stdin, flush=True)
        return " ".join(text for shown, text in json.loads(self._script.stdout.readline()) if shown == kind)


def start_overview(tests: type[unittest.TestCase]) -> Overview | None:
    """Returns None without Chromium, which is an extra package, or without npm's registry."""
    try:
        if chromium := shutil.which("chromium"):
            return Overview(tests, chromium)
        reason = "chromium is not installed"
    except (unittest.SkipTest, nodejs.Unusable) as failure:
        reason = str(failure)
    print(f"The findings are not checked in a browser: {reason}", file=sys.stderr)
    return None
