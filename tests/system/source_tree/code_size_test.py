# SPDX-License-Identifier: MPL-2.0
"""The compiled code of each layer has its recorded size, so that the build cannot grow unnoticed.

After a deliberate change, RAFTBUS_REWRITE=1 records the new sizes in code_sizes.tsv.
"""

import os
import pathlib
import platform
import re
import subprocess
import unittest

from harness.cluster import PROGRAM

BUILD = pathlib.Path(PROGRAM).resolve().parent
RECORD = pathlib.Path(__file__).with_name("code_sizes.tsv")
HEAD = "# The kB of machine code in each library of raftbus-sim, in the build type Quick with GCC 12 on x86-64.\n"
# A layer may differ from its record by the larger of these two amounts.
TOLERANCE, TOLERANCE_KB = 0.03, 10


def is_recorded_build():
    cache = BUILD / "CMakeCache.txt"
    if not cache.exists() or "CMAKE_BUILD_TYPE:STRING=Quick\n" not in cache.read_text():
        return False
    compilers = "".join(path.read_text() for path in BUILD.glob("CMakeFiles/*/CMakeCXXCompiler.cmake"))
    return platform.machine() == "x86_64" and 'COMPILER_ID "GNU"' in compilers and 'COMPILER_VERSION "12.' in compilers


def code_kb(library):
    sections = subprocess.check_output(["size", "-A", library], text=True)
    return sum(map(int, re.findall(r"(?m)^\.text\S*\s+(\d+)", sections))) // 1000


def measured_sizes():
    link = subprocess.check_output(["ninja", "-C", BUILD, "-t", "commands", "-s", "raftbus-sim"], text=True)
    return {layer: code_kb(BUILD / library) for library, layer in set(re.findall(r"(\S*libraftbus_(\w+)\.a)", link))}


@unittest.skipUnless(is_recorded_build(), "the sizes are those of the build type Quick with GCC 12 on x86-64")
class CodeSize(unittest.TestCase):
    def test_each_layer_has_its_recorded_size(self):
        measured = measured_sizes()
        if os.environ.get("RAFTBUS_REWRITE"):
            RECORD.write_text(HEAD + "".join(f"{layer}\t{size}\n" for layer, size in sorted(measured.items())))
        recorded = {layer: int(size) for layer, size in re.findall(r"(?m)^(\w+)\t(\d+)$", RECORD.read_text())}
        advice = "if that is intended, run RAFTBUS_REWRITE=1 python3 tests/system/run.py code_size_test"
        self.assertEqual(set(measured), set(recorded), advice)
        for layer, size in recorded.items():
            with self.subTest(layer):
                self.assertAlmostEqual(measured[layer], size, delta=max(size * TOLERANCE, TOLERANCE_KB), msg=advice)
