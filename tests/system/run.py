# SPDX-License-Identifier: MPL-2.0
"""Runs tests below this folder against real processes, one after the other.

CTest calls this script once for each file. RAFTBUS_BIN names the program (default: build/raftbus).
"""

import argparse
import os
import pathlib
import re
import sys
import time
import unittest

from harness import cluster, timing

os.environ["RAFTBUS_KEY"] = "none"  # The user may have a key for another cluster.
HERE = pathlib.Path(__file__).resolve().parent


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME",
                        help="a folder, a file or a class, such as raft or failover_test.AllDie (default: all)")
    parser.add_argument("--filter", default="", metavar="REGEX", help="run only the tests whose names match")
    parser.add_argument("--timing", choices=("only", "without"), help="select by the decorator about_timing")
    parser.add_argument("--list", action="store_true", help="print the names instead of running the tests")
    return parser.parse_args()


def files_in(folder):
    return sorted(path.stem for path in HERE.glob(f"{folder}/*_test.py"))


def with_folder(name):
    """failover_test.AllDie becomes raft.failover_test.AllDie. A module from PYTHONPATH keeps its name."""
    paths = list(HERE.glob(f"*/{name.partition('.')[0]}.py"))
    if len(paths) > 1:
        sys.exit(f"several folders of tests/system have a file {paths[0].name}; rename one of those files")
    return f"{paths[0].parent.name}.{name}" if paths else name


def tests_in(suite):
    for item in suite:
        yield from tests_in(item) if isinstance(item, unittest.TestSuite) else [item]


def select(arguments):
    names = [file for name in arguments.names or ["*"] for file in files_in(name) or [name]]
    loader = unittest.TestLoader()
    tests = list(tests_in(loader.loadTestsFromNames([with_folder(name) for name in names])))
    if loader.errors and not arguments.list:
        sys.exit("\n".join(loader.errors))
    if arguments.timing:
        tests = [test for test in tests if timing.is_about_timing(test) == (arguments.timing == "only")]
    return [test for test in tests if re.search(arguments.filter, test.id())]


class TimedResult(unittest.TextTestResult):
    """Prints the duration of each test that passes."""

    def startTest(self, test):
        self.started = time.monotonic()
        super().startTest(test)

    def addSuccess(self, test):
        self.stream.write(f"{time.monotonic() - self.started:.1f} s, ")
        super().addSuccess(test)


def run(tests):
    runner = unittest.TextTestRunner(verbosity=2, stream=sys.stdout, resultclass=TimedResult)
    result = runner.run(unittest.TestSuite(tests))
    print(f"{sum(os.times()[:4]):.0f} s of CPU time")
    for test, reason in result.skipped:
        print(f"{test.id()}: skipped, because {reason}")
    # A test with several failed subtests is one failed test.
    failed = {getattr(test, "test_case", test) for test, _ in result.failures + result.errors}
    for name in sorted(test.id() for test in failed if isinstance(test, unittest.TestCase)):
        print(f"To repeat: RAFTBUS_BIN={cluster.PROGRAM} {sys.executable} tests/system/run.py {name}")
    return result.wasSuccessful()


def main():
    arguments = parse_arguments()
    if arguments.list:
        sys.stdout.writelines(f"{test.id()}\n" for test in select(arguments))
        return 0
    if not os.access(cluster.PROGRAM, os.X_OK):
        sys.exit(f"there is no program at {cluster.PROGRAM}: build it, or set RAFTBUS_BIN")
    timing.patient = not any("_soak" in name for name in arguments.names)
    return 0 if run(select(arguments)) else 1


if __name__ == "__main__":
    sys.exit(main())
