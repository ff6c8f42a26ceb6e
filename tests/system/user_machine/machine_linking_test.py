# SPDX-License-Identifier: MPL-2.0
"""The installed libraries export only their interface, and fit into a user's own program.

RAFTBUS_OTHER_LIBRARIES names a prefix with other versions of spdlog, fmt and nlohmann's JSON.
"""

import concurrent.futures
import http.client
import os
import pathlib
import re
import signal
import subprocess
import threading
import unittest

from user_machine import machine_examples_test
from harness.cluster import PROGRAM, ROOT, Cluster, eventually, free_ports
from user_machine.machines import MachineClient, run, with_machine

OTHER_LIBRARIES = os.environ.get("RAFTBUS_OTHER_LIBRARIES")
NODE = {f"raftbus::embedded::Node::{name}"
        for name in ("Node", "~Node", "operator=", "start", "apply", "query", "leadership", "stop")}
REPLACED = {"recv", "getpid", "clock_gettime", "gettimeofday", "time"}


def symbols(file, *options):
    """Returns the names of the file's global symbols, without their parameters."""
    listing = run("nm", "--extern-only", "--demangle", *options, file)
    return set(re.findall(r"(?m)^[0-9a-f ]{16} \w ([^(\n]+)", listing))


class Linking(machine_examples_test.Installed):
    def build_user(self, *options):
        build = self.folder / "user"
        run("cmake", "-S", ROOT / "tests/system/user_machine/machine_user", "-B", build, "-G", "Ninja",
            f"-DCMAKE_PREFIX_PATH={self.prefix}", *options)
        run("cmake", "--build", build, "-j", "2")
        return build

    def serve(self, program):
        """Returns the log of a node that has executed a command and has stopped."""
        with with_machine(Cluster(1), program) as cluster:
            self.assertEqual(MachineClient(cluster).apply("[1]"), "[1]")
            self.assertIn('"leader"', run(program, "status", "-o", "json", cluster=cluster))
            cluster.node(1).terminate()
            self.assertEqual(cluster.node(1).process.wait(120), 0)
            return cluster.node(1).log.read_text()

    def test_the_libraries_define_only_their_interface_and_take_no_logging_from_the_program(self):
        for name, interface in (("embedded_node", NODE), ("machine", NODE | REPLACED | {"raftbus::run"})):
            [library] = self.prefix.rglob(f"libraftbus_{name}.a")
            self.assertEqual(symbols(library, "--defined-only"), interface)
            self.assertEqual([symbol for symbol in symbols(library, "--undefined-only")
                              if re.search(r"\b(spdlog|fmt|nlohmann|msgpack|raftbus)::", symbol)], [])

    def test_a_machine_runs_in_a_shared_library(self):
        build = self.build_user()
        self.assertLessEqual(REPLACED, symbols(build / "libecho.so", "--dynamic", "--defined-only"))
        log = self.serve(build / "in_shared_library")
        self.assertIn("stopped", log)
        self.assertNotIn("cannot replace recv", log)

    def test_status_and_top_judge_a_node_without_a_client_port_by_its_peers(self):
        program, port, nodes = self.build_user() / "embedded", free_ports(4), {}
        client = f"tcp://127.0.0.1:{port}"
        peers = ",".join(f"{number}=tcp://127.0.0.1:{port + number}" for number in (1, 2, 3))
        for number in 1, 2, 3:
            nodes[number] = self.enterContext(subprocess.Popen(
                [program, "id", str(number), "data", self.folder / f"idle{number}", "peers", peers,
                 "disk-reserve", "0", "segment-bytes", "1MiB", *(["client", client] if number == 1 else [])],
                stderr=subprocess.DEVNULL))
            self.addCleanup(nodes[number].kill)

        def printed(*words):
            return subprocess.run([PROGRAM, *words, "-e", client], capture_output=True, text=True, check=False).stdout

        def shows(pattern):
            eventually(lambda: re.search(pattern, printed("status")), lambda: printed("status"))

        for leader in "1", "2":
            eventually(lambda: printed("elect", leader) and
                       f"healthy: n{leader} is the leader, and 3 of 3" in printed("top", "--every", "100ms"),
                       lambda: printed("top"))
            shows(r"digest\n1 .*\n2 +connected .*\n3 +connected ")
        nodes[3].kill()
        shows(r"\n2 +connected .*\n3 +unreachable ")

    @unittest.skipUnless(OTHER_LIBRARIES, "tests/soak.sh machine downloads the other libraries")
    def test_a_program_has_its_own_spdlog_fmt_and_json(self):
        build = self.build_user(f"-DOTHER_LIBRARIES={OTHER_LIBRARIES}")
        for program in ("with_headers", "with_shared_libraries"):
            log = self.serve(build / program)
            self.assertIn("the user's spdlog logs [1]", log)
            self.assertIn("stopped", log)

    def test_the_http_server_counts_each_hit_once_while_its_leader_is_killed(self):
        self.assertLess(len((ROOT / "docs/examples/hits/hits.cpp").read_text().splitlines()), 100)
        program = self.build("hits")
        self.assertEqual(symbols(program, "--defined-only") & {*REPLACED, "malloc"}, set())
        servers = HitServers(program, self.folder)
        self.addCleanup(servers.kill_all)
        counts, unknown, stop = [], [], threading.Event()

        def send_hits(number):
            while not stop.is_set():
                status, body = servers.request(number, "POST")
                if status == 200:
                    counts.append(int(body))
                elif status == "refused":
                    stop.wait(0.05)
                elif status != 503:
                    unknown.append(number)

        def wait_for_hits():
            before = len(counts)
            eventually(lambda: len(counts) > before + 50, "hits are counted", seconds=120)

        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            senders = [pool.submit(send_hits, number) for number in (1, 2, 3) * 2]
            try:
                for _ in range(2):
                    wait_for_hits()
                    leader = eventually(servers.leader, "a server leads", seconds=120)
                    servers.end(leader, signal.SIGKILL)
                    wait_for_hits()
                    servers.start(leader)
            finally:
                stop.set()
            for sender in senders:
                sender.result()

        self.assertEqual(len(set(counts)), len(counts), "two hits have the same count")
        for number in (1, 2, 3):
            [total] = eventually(lambda: servers.total(number), "the counter is read", seconds=120)
            self.assertLessEqual(max(counts), total)
            self.assertLessEqual(total, len(counts) + len(unknown))
            self.assertEqual(servers.caught_signals(number), set())
        for number in (1, 2, 3):
            self.assertEqual(servers.end(number, signal.SIGTERM), 0)


class HitServers:
    """Three processes of docs/examples/hits."""

    def __init__(self, program, folder):
        self._program, self._folder, self._port, self._processes = program, folder, free_ports(6), {}
        for number in (1, 2, 3):
            self.start(number)

    def start(self, number):
        peers = ",".join(f"{peer}=tcp://127.0.0.1:{self._port + 2 + peer}" for peer in (1, 2, 3))
        with open(self._folder / f"out{number}", "w", encoding="utf-8") as out:
            self._processes[number] = subprocess.Popen(
                [self._program, "-i", str(number), "-d", self._folder / f"n{number}", "-p", peers,
                 "-l", str(self._port + number - 1)], stdin=subprocess.DEVNULL, stdout=out)

    def end(self, number, how):
        self._processes[number].send_signal(how)
        code = self._processes[number].wait(120)
        del self._processes[number]
        return code

    def kill_all(self):
        for number in list(self._processes):
            self.end(number, signal.SIGKILL)

    def leader(self):
        return next((number for number in self._processes
                     if (self._folder / f"out{number}").read_text().splitlines()[-1:] == ["leading"]), None)

    def request(self, number, method):
        """Returns the status and the body. The status is "refused" or "lost" without a response."""
        connection = http.client.HTTPConnection("127.0.0.1", self._port + number - 1, timeout=60)
        try:
            connection.request(method, "/page")
            response = connection.getresponse()
            return response.status, response.read()
        except ConnectionRefusedError:
            return "refused", None
        except (OSError, http.client.HTTPException):
            return "lost", None
        finally:
            connection.close()

    def total(self, number):
        status, body = self.request(number, "GET")
        return status == 200 and [int(body)]

    def caught_signals(self, number):
        status = pathlib.Path(f"/proc/{self._processes[number].pid}/status").read_text()
        mask = int(re.search(r"SigCgt:\s*(\w+)", status)[1], 16)
        return {caught for caught in range(1, 32) if mask >> (caught - 1) & 1}


if __name__ == "__main__":
    unittest.main()
