# SPDX-License-Identifier: MPL-2.0
"""The simulator finds the mistakes of tests/testing/buggy_machines.cpp in a default run, and names their causes.

RAFTBUS_BUG_SEEDS=N tries each mistake with N seeds instead of one.
"""

import os
import pathlib
import re
import unittest

from harness.cluster import PROGRAM
from user_machine.machines import run

BUGS = str(pathlib.Path(PROGRAM).with_name("raftbus-test-bugs"))
SEEDS = range(1, 1 + int(os.environ.get("RAFTBUS_BUG_SEEDS", "1")))

FAILURES = {
    "wall_clock": "reads the system clock",
    "sql_now": "reads the system clock",
    "uninitialized": "reads uninitialized memory",
    "rand": "not deterministic.*random numbers",
    "sql_random": "not deterministic.*random numbers",
    "global_counter": "not deterministic.*global variables",
    "omitted_field": r"save\(\) omits a field",
    "unquoted_text": r"load\(\) does not read back.*std::quoted",
    "index_not_rebuilt": r"the total is wrong.*load\(\) does not rebuild",
    "sql_open_transaction": "cannot start a transaction within a transaction",
    "count_before_rejection": "the total is wrong.*a rejection undoes no change",
    "unordered_map": "depends on an unstable iteration order",
    "pointer_key": "pointers as keys has an unstable iteration order",
    "query_changes_state": "a query changes the state",
    "kept_view": "keeps a view of a command",
    "old_branch_throws": "old branch.*has version 1, as during an upgrade",
    "old_format": r"in load\(\): no header.*has version 1, as during an upgrade",
    "stoll": "stoll.*has damaged the last command",
    "getpid_seed": "reads the process ID",
    "lease_expiry": "the number of leases is wrong",
    "rounded_double": "rounds a floating-point number",
}
# A correct machine may do the same, so these mistakes fail no run.
WARNINGS = {
    "ignores_version": "warning: the machine behaves alike in versions 1 and 2",
    "token_before_rejection": 'warning: the command "withdraw .*" changes the state although it is rejected',
}


class Bugs(unittest.TestCase):
    def test_each_mistake_fails_a_default_run_before_the_cluster_starts(self):
        for bug, cause in FAILURES.items():
            for seed in SEEDS:
                with self.subTest(bug, seed=seed):
                    report = run(BUGS, "sim", "--seed", seed, exits=10, MACHINE_BUG=bug)
                    self.assertRegex(report.splitlines()[0], cause)
                    self.assertIn("without a cluster", report)

    def test_the_reuse_of_an_address_is_usually_named(self):
        # No replay can force the allocator to reuse a block, so about one seed in five gets the general diagnosis.
        reports = [run(BUGS, "sim", "--seed", seed, exits=10, MACHINE_BUG="reused_address") for seed in range(1, 17)]
        self.assertGreaterEqual(sum("depends on memory addresses" in report for report in reports), 5)

    def test_doubtful_behavior_gets_a_warning(self):
        for bug, warning in WARNINGS.items():
            with self.subTest(bug):
                report = run(BUGS, "sim", "--machine-only", "--machine-commands", 100, MACHINE_BUG=bug)
                self.assertRegex(report, warning)
                self.assertEqual(report.count("warning"), 1)

    def test_the_correct_machines_pass_without_a_warning(self):
        for machine in ("none", "sql"):
            report = run(BUGS, "sim", "--machine-only", "--seeds", f"1..{SEEDS[-1]}", MACHINE_BUG=machine)
            self.assertIn(f"{10_000 * len(SEEDS):,} commands checked", report)
            self.assertNotIn("warning", report)

    def test_the_replay_command_repeats_the_options_of_the_fast_mode(self):
        report = run(BUGS, "sim", "--seed", 2, "--machine-only", "--machine-commands", 5000, "--oldest-version", 2,
                     exits=10, MACHINE_BUG="stoll")
        again = run(*re.search("To replay it: (.*)", report)[1].split(), exits=10, MACHINE_BUG="stoll")
        self.assertEqual(again.partition("wrong: seed")[0], report.partition("wrong: seed")[0])

    def test_a_program_may_drop_an_old_version(self):
        options = ("sim", "--machine-only", "--machine-commands", 1000, "--oldest-version")
        run(BUGS, *options, 2, MACHINE_BUG="old_branch_throws")
        self.assertIn("must be from 1 to 2", run(BUGS, *options, 3, exits=2))
        self.assertIn("needs a program with your own state machine", run(PROGRAM, *options, 1, exits=2))

    def test_the_version_names_the_machine(self):
        self.assertEqual(run(BUGS, "--version"), run(PROGRAM, "--version") + "machine club, version 2\n")


if __name__ == "__main__":
    unittest.main()
