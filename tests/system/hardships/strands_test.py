# SPDX-License-Identifier: MPL-2.0
"""A strand that is not declared blocking uses no file outside /proc and /sys, resolves no name, and never sleeps.

The test program marks the turns of such strands, and strace shows the system calls between the marks. A look-up of a
name appears as the files and the socket of the resolver.
"""

import re
import subprocess
import unittest

from hardships import trial
from hardships.loads import PoliteClient
from hardships.modes import Plain, Tls
from harness.cluster import eventually

WATCHED = "%file,nanosleep,clock_nanosleep,fsync,fdatasync,connect"
HARMLESS = re.compile("|".join([
    r'\w+\([^"]*"/(proc|sys)/',
    r'\w+\(\d+, "",',  # An empty path means that the call inspects an open descriptor.
    r"connect\(\d+, \{sa_family=AF_INET6?, sin6?_port=htons\((?!53\))",
    r'connect\(\d+, \{sa_family=AF_UNIX, sun_path="[^"]*/sockets/',  # The kernel pins the node's own sockets.
    r"<\.\.\. \w+ resumed>",
]))


def blocking_calls(strace_output):
    """Returns the number of marked turns, and the calls in them that may block."""
    in_turn, turns, calls = set(), 0, set()
    for thread, call in (line.split(maxsplit=1) for line in strace_output.splitlines() if "(" in line):
        if '"/proc/turns-begin"' in call:
            in_turn.add(thread)
            turns += 1
        elif '"/proc/turns-end"' in call:
            in_turn.discard(thread)
        elif thread in in_turn and not HARMLESS.match(call):
            calls.add(call)
    return turns, calls


def write_empty_revocation_list(directory):
    (directory / "index").touch()
    (directory / "ca.conf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n")
    subprocess.run(["openssl", "ca", "-config", "ca.conf", "-cert", "ca.crt", "-keyfile", "ca.key", "-gencrl",
                    "-crldays", "1", "-out", "ca.crl"], cwd=directory, capture_output=True, check=True)
    return directory / "ca.crl"


class Strands(unittest.TestCase):
    def check(self, cluster):
        outputs = []
        for node in *cluster.nodes.values(), cluster.spare:
            outputs.append(cluster.directory / f"calls{node.number}")
            node.prefix = ["strace", "--daemonize", "--follow-forks", "--seccomp-bpf", f"--trace={WATCHED}",
                           "--output-append-mode", "--output", outputs[-1]]
            node.hooks = {"RAFTBUS_MARK_TURNS": "1"}
        with cluster:
            tasks = [task for task in trial.TASKS.values() if task is not trial.huge_transaction]
            trial.fill_store(cluster, hardship=None, tasks=[trial.replaced_member])
            running = trial.Trial(cluster)
            with PoliteClient(cluster.caller(running.near)):
                for task in tasks:
                    task(running)
                for words in ("endpoint", "status"), ("member", "list"), ("alarm", "list"), ("defrag",):
                    cluster.etcdctl(running.near, *words)
                for check in running.last_checks:
                    check()
            for output in outputs:
                eventually(lambda: blocking_calls(output.read_text())[0] > 100, f"{output} has marks")
                self.assertEqual(blocking_calls(output.read_text())[1], set())

    def test_a_node_with_an_etcd_port(self):
        self.check(Plain())

    def test_members_with_tls_and_a_revocation_list(self):
        cluster = Tls()
        revoked = write_empty_revocation_list(cluster.tls)
        for node in *cluster.nodes.values(), cluster.spare:
            node.options += [f"--peer-crl-file={revoked}"]
        self.check(cluster)

    def test_the_check_finds_each_kind_of_call(self):
        blocking = {'openat(AT_FDCWD, "/etc/hosts", O_RDONLY) = 3', 'newfstatat(AT_FDCWD, "ca.crl", {}, 0) = 0',
                    "clock_nanosleep(CLOCK_REALTIME, 0, {tv_sec=1},  <unfinished ...>",
                    "connect(5, {sa_family=AF_INET, sin_port=htons(53)}, 16) = 0"}
        calls = ['access("/proc/turns-begin", F_OK)', *blocking, 'openat(AT_FDCWD, "/proc/stat", O_RDONLY) = 3',
                 'access("/proc/turns-end", F_OK)', "fsync(3) = 0"]
        self.assertEqual(blocking_calls("".join(f"7 {call}\n8 fsync(4) = 0\n" for call in calls)), (1, blocking))


if __name__ == "__main__":
    unittest.main()
