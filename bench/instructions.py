#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Counts the leader's instructions for one request, with its recorders and without.

usage: bench/instructions.py [ROUNDS] [set|get|update]     (default 3, set; needs valgrind)

`update` is the guarded update that Kubernetes sends to `raftbus etcd`, with TLS and a watcher. It needs Go and etcdctl.
If RAFTBUS_OLD_BIN names another program, this one is compared with that one instead, both with their recorders.
If RAFTBUS_PROFILE names a file, it receives the last profile of this program, for callgrind_annotate.

The leader of three nodes runs under callgrind, and has 256 requests in flight. Run it on a quiet machine:
the counts depend on the sizes of the batches.
"""

import os
import re
import shutil
import statistics
import subprocess
import sys

from measuring import etcd_load
os.environ["RAFTBUS_KEY"] = "none"
from etcd_takeover.etcd_switch import Members
from harness.cluster import PROGRAM, Cluster, eventually

REQUESTS = 40_000
UPDATE_SECONDS = 25
START_SECONDS = 180
OLD = os.environ.get("RAFTBUS_OLD_BIN")
PROFILE = os.environ.get("RAFTBUS_PROFILE")


def under_callgrind(directory):
    """Returns the words that precede the leader's command."""
    # Or glibc would copy with `rep movsb`: one instruction, which valgrind counts once for each byte.
    return ["env", f"GLIBC_TUNABLES=glibc.cpu.x86_rep_movsb_threshold={1 << 30}",
            "valgrind", "-q", "--tool=callgrind", f"--callgrind-out-file={directory / 'counts'}"]


def control_callgrind(process, option):
    subprocess.run(["callgrind_control", option, str(process.pid)], check=True, capture_output=True)


def dumped_instructions(directory):
    dump = directory / "counts.1"
    if PROFILE:
        shutil.copy(dump, PROFILE)
    return int(re.search(r"^totals: (\d+)", dump.read_text(), re.MULTILINE)[1])


def native_instructions(op, options, program):
    cluster = Cluster(options=["--election-timeout", "2s-4s", *options])
    leader = cluster.node(1)
    leader.prefix = under_callgrind(cluster.directory)
    for node in cluster.nodes.values():
        node.program = program

    def load(op):
        subprocess.run([PROGRAM, "-e", leader.client, "bench", "--op", op, "--in-flight", "256", "--count", str(REQUESTS),
                        "--keys", "1000", "--prefix", "key", "--keep", "--prepare", "off"], check=True, capture_output=True)

    with cluster:
        cluster.wait_until_ready()
        eventually(lambda: cluster.ask(1, "ELECT").get("leader") == 1, "it leads")
        load("set")
        control_callgrind(leader.process, "--zero")
        load(op)
        control_callgrind(leader.process, "--dump")
        return dumped_instructions(cluster.directory) / REQUESTS


def update_instructions(options, program):
    with Members(3, "https") as members:
        certificate, key = members.use_one_certificate()
        leader, *followers = members.all
        flags = ["--election-timeout", "3000", *options]
        members.launch([program, "etcd"], *followers, flags=flags)
        members.launch([*under_callgrind(members.directory), program, "etcd"], leader, flags=flags)
        eventually(lambda: all(map(members.healthy, members.all)), "the members serve", START_SECONDS)
        everyone = ",".join(member.client for member in followers)
        members.ctl("--endpoints", everyone, "move-leader", members.id_of(leader))

        def revision():
            return members.read("get", "no key", at=followers[0])["header"]["revision"]

        words = etcd_load("control-plane", [leader.client], certificate=certificate, key=key, keys=2000, value_bytes=500,
                          in_flight=256, warm_up="2s", duration=f"{UPDATE_SECONDS}s")
        with subprocess.Popen(words, stdout=subprocess.PIPE) as load:
            load.stdout.readline()  # The objects exist.
            control_callgrind(leader.process, "--zero")
            first_revision = revision()
            load.stdout.read()
        assert load.returncode == 0, "the load generator has failed"
        control_callgrind(leader.process, "--dump")
        return dumped_instructions(members.directory) / (revision() - first_revision)


def instructions(op, *options, program=PROGRAM):
    return update_instructions(options, program) if op == "update" else native_instructions(op, options, program)


def main(rounds="3", op="set"):
    def baseline():
        return instructions(op, program=OLD) if OLD else instructions(op, "--recording-bytes", "0")

    pairs = [(baseline(), instructions(op)) for _ in range(int(rounds))]
    names = ("old", "new") if OLD else ("without", "with")
    for before, after in pairs:
        print(f"{before:,.0f} {names[0]}, {after:,.0f} {names[1]}: {after / before - 1:+.1%}")
    print(f"median: {statistics.median(after / before for before, after in pairs) - 1:+.1%}")


if __name__ == "__main__":
    main(*sys.argv[1:])
