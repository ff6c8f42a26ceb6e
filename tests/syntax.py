#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Checks the syntax of the sources that no suite builds: the benchmarks, the planted bugs and a few tools.

The compiler gets the options of a real build, which this script configures in build/syntax. The exit code is 1 if
a source has an error.
"""

import json
import os
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
BUILD = ROOT / "build/syntax"
# The objects in these folders of the build belong to no target of a suite.
UNBUILT_FOLDERS = ("bench/", "tests/planted/")
# Scripts compile these sources without CMake, and the fuzzers' build compiles the last one.
LOOSE_SOURCES = ("bench/slow_disk.cpp", "tests/platforms/crc32c_check.cpp", "tests/fuzz/fuzz_seeds.cpp")


def configure() -> None:
    for command in (["-S", str(ROOT), "-B", str(BUILD), "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Quick",
                     "-DRAFTBUS_BENCH=ON"],
                    ["--build", str(BUILD), "--target", "planted_copies"]):
        subprocess.run(["cmake", *command], check=True, stdout=subprocess.DEVNULL)


def commands() -> list[list[str]]:
    """Returns the compiler's command for each source. It ends with the source, and has no output file."""
    found = []
    for entry in json.loads((BUILD / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        output = words.index("-o")
        if words[output + 1].startswith(UNBUILT_FOLDERS):
            found.append([*words[:output], "-fsyntax-only", entry["file"]])
    for source in LOOSE_SOURCES:
        found.append([found[0][0], "-std=c++23", f"-I{ROOT}", "-DMSGPACK_NO_BOOST", "-fsyntax-only",
                      str(ROOT / source)])
    return found


def passes(command: list[str]) -> bool:
    return subprocess.run(command, cwd=BUILD, stdin=subprocess.DEVNULL, check=False).returncode == 0


def main() -> int:
    configure()
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(passes, commands()))
    print(f"syntax: {results.count(False)} of {len(results)} units have errors")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
