# SPDX-License-Identifier: MPL-2.0
"""Selects the fully optimized program for a benchmark. Import this module before those of the system tests.

The default of the system tests is build/raftbus, which the launcher optimizes less.
"""

import os
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
PROGRAM = os.environ.get("RAFTBUS_BIN") or str(ROOT / "build/release/raftbus")

if not os.path.exists(PROGRAM):
    print(f"There is no program at {PROGRAM}. Set RAFTBUS_BIN, or build the program:\n"
          "  cmake --preset release && cmake --build --preset release --target raftbus raftbus_test_machine",
          file=sys.stderr)
os.environ["RAFTBUS_BIN"] = PROGRAM
sys.path.insert(0, str(ROOT / "tests/system"))
