# SPDX-License-Identifier: MPL-2.0
"""Runs the tests below this folder against real processes and ends with one line of counts.

usage: python3 tests/system/run.py [-j N] [--group GROUP] [NAME...]
  NAME  protocol_ops_test, failover_test.AllDie, …: these only (default: all of */*_test.py);
        the name of a folder selects all of its *_test.py
  -j N  N files at a time (default 1); what each of them says is printed when it has ended
  --group GROUP   only the files of a group: core, alone, interop or sanitized

RAFTBUS_BIN names the program (default: build/raftbus).

Owns: which tests run, when, and on which ports. Must not know: what a test is about.
"""

import argparse
import concurrent.futures
import os
import pathlib
import queue
import re
import subprocess
import sys
import unittest

from harness import cluster

os.environ["RAFTBUS_KEY"] = "none"  # whatever key the user has for another cluster
HERE = pathlib.Path(__file__).resolve().parent
# These keep all processors busy on purpose, and judge what the system makes of it.
ALONE = {"threads_test"}
# These need other languages, a browser or other large packages (cmake/packages-test-extra.txt).
INTEROP = {"clients_test", "etcd_chaos_test", "etcd_differential_test", "etcd_fields_test", "etcd_takeover_test",
           "library_test", "recipes_test", "robustness_test", "site_test", "trace_views_test", "wire_secrecy_test"}
# CI runs these on the program with ASan and UBSan; page_test runs only there.
SANITIZED = {"etcd_cluster_test", "etcd_command_test",
             "etcd_memory_test", "etcd_node_test", "etcd_test", "etcd_tls_test", "etcd_users_test", "http_ports_test",
             "malformed_test", "page_history_test", "page_test", "restart_test", "whole_node_test"}
GROUPS = {"core": lambda name: name not in {*ALONE, *INTEROP, "page_test"},
          "alone": ALONE.__contains__, "interop": INTEROP.__contains__, "sanitized": SANITIZED.__contains__}
# These take longest, so they begin first.
LONG = ["library_test", "clients_test", "page_test", "protocol_ops_test", "failover_test",
        "recipes_test", "protocol_wire_test", "power_cut_test"]
COUNTS = re.compile(r"^(\d+) passed, (\d+) failed, (\d+) skipped$", re.MULTILINE)


def main():
    options = argparse.ArgumentParser(usage="run.py [-j N] [--group GROUP] [NAME...]")
    options.add_argument("-j", type=int, default=1, dest="jobs")
    options.add_argument("--group", choices=GROUPS)
    options.add_argument("names", nargs="*")
    asked = options.parse_args()
    if not os.access(cluster.PROGRAM, os.X_OK):
        sys.exit(f"there is no program at {cluster.PROGRAM}: build it, or set RAFTBUS_BIN")
    names = [file for name in asked.names for file in files_of(name)] or every_file()
    if asked.group:
        names = list(filter(GROUPS[asked.group], names))
    if asked.jobs > 1:
        passed, failed, skipped = run_files(names, asked.jobs)
    else:
        passed, failed, skipped = run_here(names)
    print(f"{passed} passed, {failed} failed, {skipped} skipped")
    return 1 if failed else 0


def files_of(name):
    """The files of tests in the folder of that name; any other name selects only itself."""
    return every_file(name) if (HERE / name).is_dir() else [name]


def with_folder(name):
    """failover_test.AllDie becomes raft.failover_test.AllDie. A module from PYTHONPATH keeps its name."""
    paths = list(HERE.glob(f"*/{name.partition('.')[0]}.py"))
    if len(paths) > 1:
        sys.exit(f"several folders of tests/system have a file {paths[0].name}; rename one of those files")
    return f"{paths[0].parent.name}.{name}" if paths else name


def every_file(folder="*"):
    names = sorted(path.stem for path in HERE.glob(f"{folder}/*_test.py"))
    return sorted(names, key=lambda name: LONG.index(name) if name in LONG else len(LONG))


def run_here(names):
    """(passed, failed, skipped) of these tests, one after the other."""
    suite = unittest.TestLoader().loadTestsFromNames([with_folder(name) for name in names])
    result = unittest.TextTestRunner(verbosity=2, stream=sys.stdout).run(suite)
    print(f"{sum(os.times()[:4]):.0f} s of CPU time")
    # A test with several failed subtests is one failed test.
    failed = len({getattr(test, "test_case", test) for test, _ in result.failures + result.errors}
                 | set(result.unexpectedSuccesses))
    skipped = len(result.skipped)
    return max(result.testsRun - failed - skipped, 0), failed, skipped


def run_files(names, jobs):
    """The same, with `jobs` processes that take one file after the other. Each has ports of its own,
    since a port that is free when it is looked for may be another's a moment later."""
    ports = queue.SimpleQueue()
    for shares in cluster.share_ports(jobs):
        ports.put(shares)

    def run_file(name):
        mine = ports.get()
        try:
            done = subprocess.run(
                [sys.executable, "-u", __file__, name], stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
                env={**os.environ, "RAFTBUS_TEST_PORTS": mine}, check=False)
        finally:
            ports.put(mine)
        print(f"---- {name}\n{done.stdout}", end="", flush=True)
        counts = COUNTS.findall(done.stdout)
        return tuple(map(int, counts[-1])) if counts else (0, 1, 0)  # it did not come to its end

    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        results = list(pool.map(run_file, [name for name in names if name not in ALONE]))
    results += [run_file(name) for name in names if name in ALONE]
    return tuple(map(sum, zip(*results)))


if __name__ == "__main__":
    sys.exit(main())
