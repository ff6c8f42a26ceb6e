#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Lints the Python, JavaScript, TypeScript and shell files, and type-checks those that are not tests.

Checks every file that is not listed in exempt.txt, including files that git does not track yet.
Each check counts as one test in the closing line. The exit code is 1 if a check fails.
"""

import argparse
import re
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from unittest import SkipTest

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
sys.path.insert(0, str(ROOT / "tests/system"))

from harness import nodejs  # noqa: E402

JS_CLIENT = "clients/js"
WEB_UI = "observe/page/web"

SUFFIXES = {".py": "python", ".js": "javascript", ".mjs": "javascript", ".cjs": "javascript",
            ".ts": "javascript", ".mts": "javascript", ".sh": "shell", ".bash": "shell", ".bats": "shell"}
INTERPRETERS = {"python3": "python", "node": "javascript", "sh": "shell", "bash": "shell"}


class Failed(Exception):
    """A check found faults, or its tool could not run. The message is the report."""


def run(*command: str | Path, folder: Path = ROOT) -> str:
    """Returns the command's output, or raises Failed with that output."""
    try:
        done = subprocess.run(command, cwd=folder, text=True, check=False,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    except FileNotFoundError:
        raise Failed(f"{command[0]} is missing. Install the packages in cmake/packages-test-extra.txt.") from None
    if done.returncode:
        raise Failed(done.stdout.rstrip() or f"{command[0]} exited with code {done.returncode}.")
    return done.stdout


def run_from_npm(package: str, program: str, *arguments: str | Path) -> None:
    """Installs the package in a temporary folder, and runs its program as run() does."""
    with tempfile.TemporaryDirectory() as scratch:
        run(nodejs.install(Path(scratch), package) / program, *arguments)


def git(*arguments: str) -> list[str]:
    """Returns the NUL-separated fields that the command prints."""
    return run("git", "-c", f"safe.directory={ROOT}", *arguments).split("\0")[:-1]


def language_of(file: str) -> str | None:
    path = ROOT / file
    if path.suffix in SUFFIXES:
        return SUFFIXES[path.suffix]
    with path.open("rb") as stream:
        shebang = re.match(rb"#!\S*/(?:env +)?(\w+)", stream.readline(100))
    return INTERPRETERS.get(shebang[1].decode()) if shebang else None


class Tree:
    """The scripts of the working tree, and their exemptions."""

    def __init__(self) -> None:
        lines = [line for line in (HERE / "exempt.txt").read_text().splitlines() if line[:1] not in ("", "#")]
        self.baseline = lines[0].removeprefix("commit ")
        self.exempt = set(lines[1:])
        files = git("ls-files", "-z", "--cached", "--others", "--exclude-standard")
        self.languages = {file: language_of(file) for file in files if (ROOT / file).is_file()}

    def files(self, language: str) -> list[str]:
        """Returns the files to lint."""
        return sorted(file for file, its_language in self.languages.items()
                      if its_language == language and file not in self.exempt)

    def sources(self, language: str) -> list[str]:
        """Returns the files to type-check."""
        return [file for file in self.files(language) if "tests" not in Path(file).parts]


def follow_moves(files: set[str], baseline: str) -> set[str]:
    """Adds the later names of these files. Git finds a move only if the content stays similar, so this
    function looks at each commit, and then at the working tree."""
    options = ("-z", "--name-status", "--find-renames", "-l0", "--diff-filter=R")
    fields = git("log", "--reverse", "--format=", *options, f"{baseline}..HEAD") + git("diff", *options, "HEAD")
    names = set(files)
    for source, target in zip(fields[1::3], fields[2::3]):
        if source in names:
            names.add(target)
    return names


def check_exemptions(tree: Tree) -> None:
    """The list may only shrink: each entry exists, and is a file of the baseline, possibly moved."""
    if gone := sorted(tree.exempt - tree.languages.keys()):
        raise Failed("\n".join(f"{file} does not exist. Update tests/lint/exempt.txt." for file in gone))
    try:
        old = git("ls-tree", "-z", "-r", "--name-only", tree.baseline)
    except Failed:
        raise Failed(f"This clone lacks the base commit {tree.baseline}. Run 'git fetch --unshallow'.") from None
    if added := sorted(tree.exempt - follow_moves(set(old), tree.baseline)):
        raise Failed("\n".join(f"{file} is new and cannot be exempt. Remove it from tests/lint/exempt.txt."
                               for file in added))


def check_shell(tree: Tree) -> None:
    if files := tree.files("shell"):
        run("/usr/bin/shellcheck", "--external-sources", "--format=gcc", *files)


def check_python(tree: Tree) -> None:
    if files := tree.files("python"):
        run("/usr/bin/flake8", "--config", HERE / "python.ini", *files)


def check_python_types(tree: Tree) -> None:
    if files := tree.sources("python"):
        run("/usr/bin/mypy", "--config-file", HERE / "python.ini", *files)


def check_javascript(tree: Tree) -> None:
    if files := tree.files("javascript"):
        run_from_npm("oxlint", "oxlint", "--config", HERE / "oxlint.json", "--format=unix", *files)


def check_browser_types(tree: Tree) -> None:
    """Checks all JavaScript source outside clients/ as part of the web UI."""
    files = [file for file in tree.sources("javascript") if not file.startswith("clients/")]
    if not files:
        return
    # The web UI's scripts share one scope, so tsc needs the exempt ones too.
    context = sorted(file for file in tree.exempt if file.startswith(f"{WEB_UI}/"))
    try:
        run_from_npm("typescript", "tsc", "--noEmit", "--allowJs", "--checkJs", "--strict", "--skipLibCheck",
                     "--target", "es2022", "--pretty", "false", *context, *files)
    except Failed as failure:
        reports = re.split(r"\n(?! )", str(failure))  # An indented line continues a report.
        if kept := [report for report in reports if report.partition("(")[0] not in context]:
            raise Failed("\n".join(kept)) from None


def check_client_types(_: Tree) -> None:
    """Uses the package's own compiler, because the types of its dependencies come from npm as well."""
    with tempfile.TemporaryDirectory() as scratch:
        package = Path(scratch, "package")
        shutil.copytree(ROOT / JS_CLIENT, package, ignore=shutil.ignore_patterns("node_modules", "dist"))
        run(nodejs.install(package) / "tsc", "--noEmit", "--pretty", "false", folder=package)


CHECKS: dict[str, Callable[[Tree], None]] = {
    "exemptions": check_exemptions,
    "shellcheck": check_shell,
    "flake8": check_python,
    "mypy": check_python_types,
    "oxlint": check_javascript,
    "tsc-web": check_browser_types,
    "tsc-client": check_client_types,
}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checks", nargs="*", metavar="CHECK", help=f"{', '.join(CHECKS)} (default: all)")
    names = parser.parse_args().checks or list(CHECKS)
    if unknown := [name for name in names if name not in CHECKS]:
        parser.error(f"unknown check {unknown[0]!r}; the checks are {', '.join(CHECKS)}")
    tree = Tree()
    counts: Counter[str] = Counter()
    for name in names:
        try:
            CHECKS[name](tree)
            outcome, details = "passed", ""
        except SkipTest as reason:
            outcome, details = "skipped", f", because {reason}"
        except (Failed, nodejs.Unusable, nodejs.NpmFailed) as report:
            outcome, details = "failed", f"\n{report}"
        counts[outcome] += 1
        print(f"{name}: {outcome}{details}", flush=True)
    print(f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped")
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
