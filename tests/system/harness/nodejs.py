# SPDX-License-Identifier: MPL-2.0
"""Checks the version of Node.js, and installs npm packages for the system tests and tests/lint/run.py.

Both programs come from PATH, and npm uses the registry that the user has configured.
"""

import json
import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

CLIENT = json.loads((Path(__file__).resolve().parents[3] / "clients/js/package.json").read_text())
MAJOR_VERSION_MIN = int(CLIENT["engines"]["node"].removeprefix(">="))
VERSIONS = {
    **CLIENT["dependencies"],
    **CLIENT["devDependencies"],
    "@opentelemetry/otlp-transformer": "0.303.0",
    "axe-core": "4.14.1",
    "mermaid": "13.0.0",
    "npm": "12.2.3",
    "oxlint": "1.100.0",
    "playwright-core": "1.66.1",
    "protobufjs": "8.8.1",
}
TIMEOUT_SECONDS = 600
# npm reports these codes when its registry, not a package, is the problem.
NETWORK_ERROR = re.compile(r"\bcode (ENOTFOUND|EAI_AGAIN|ECONN\w+|ENET\w+|EHOST\w+|\w*TIME\w*OUT|E5\d\d)\b")


class Unusable(Exception):
    """Node.js or npm is missing, or Node.js is too old. The message advises the user."""


class NpmFailed(Exception):
    """The message has the command and its output."""


def require() -> None:
    """Raises Unusable unless PATH has npm and a Node.js that the client supports."""
    advice = f"Install Node.js {MAJOR_VERSION_MIN} or later with its npm, and put it first in PATH."
    node = shutil.which("node")
    if not node:
        raise Unusable(f"node is not in PATH. {advice}")
    version = subprocess.check_output([node, "--version"], text=True).strip().removeprefix("v")
    if int(version.partition(".")[0]) < MAJOR_VERSION_MIN:
        raise Unusable(f"{node} is Node.js {version}, which is too old. {advice}")
    if not shutil.which("npm"):
        raise Unusable(f"npm is not in PATH. {advice}")


def npm(folder: Path, *arguments: str | Path, program: str | Path = "npm") -> None:
    """Runs npm on the project in `folder`. Raises SkipTest if the registry is unreachable."""
    require()
    # Without --prefix, npm would use a project in a parent of an empty folder.
    command = [program, *arguments, "--prefix", ".", "--no-audit", "--no-fund", "--fetch-retries=1"]
    done = subprocess.run(command, cwd=folder, text=True, timeout=TIMEOUT_SECONDS, check=False,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode == 0:
        return
    if error := NETWORK_ERROR.search(done.stdout):
        raise unittest.SkipTest(f"npm's registry cannot be reached: {error[1]}")
    raise NpmFailed(f"{' '.join(map(os.fspath, command))} exited with code {done.returncode}:\n{done.stdout}")


def pinned(name: str) -> str:
    """Returns npm's argument for the version of this package that the project uses."""
    return f"{name}@{VERSIONS[name]}"


def install(folder: Path, *names: str) -> Path:
    """Installs these packages and those of the folder's package.json. Returns the folder of their programs."""
    # No package needs its install script: zeromq includes binaries, and would only compile a missing one.
    npm(folder, "install", "--ignore-scripts", *map(pinned, names))
    return folder / "node_modules/.bin"
