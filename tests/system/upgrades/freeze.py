# SPDX-License-Identifier: MPL-2.0
"""Lets a release write a fixture for frozen_data_test.py. Run it in tests/system:

  python3 -m upgrades.freeze KIND PROGRAM VERSION

The fixture is fixtures/KIND-VERSION.tar.xz. It holds the data directories n1 to n3 of killed nodes, backup.rbb,
the folder archive, and expected.json with everything that the release has reported about them.
A store takes about four minutes, most of them idle.
"""

import argparse
import json
import pathlib
import shutil
import subprocess
import tarfile
import time

from harness.cluster import eventually
from upgrades.frozen_cluster import ABSENT, FIXTURES, FOLLOWER, KINDS, LAGGING, LEADER, FrozenCluster, has_archive
from upgrades.frozen_workloads import WORKLOADS
from upgrades.released_log_test import anonymous

ELECTION_MS = 40_000  # The leader must remain in office while it is paused, and while it appends the tail.
# The fixture omits the server logs, RocksDB's diagnostics, and the sockets of `raftbus etcd`.
LEFT_OUT = shutil.ignore_patterns("n?.log", "LOG", "LOG.old.*", "sockets")


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kind", choices=KINDS)
    parser.add_argument("program", type=pathlib.Path,
                        help="the release's raftbus, or its raftbus-test-machine for the kind machine")
    parser.add_argument("version", type=int,
                        help="the release's cluster version, or 3 for a store with a member that never starts")
    parser.add_argument("--into", type=pathlib.Path, default=FIXTURES, metavar="FOLDER")
    return parser.parse_args()


def elect_leader(cluster, version):
    """Makes the node LEADER lead, and waits until the running nodes have reached the version."""
    running = [number for number, node in cluster.nodes.items() if node.runs()]
    for number in running:
        cluster.done(number, "STATUS")
    eventually(lambda: cluster.ask(LEADER, "ELECT", timeout_ms=2000).get("leader") == LEADER, cluster.describe, 120)
    eventually(lambda: all(cluster.done(number, "STATUS")["cluster_version"] == version for number in running),
               f"the cluster has version {version}")


def found_with_an_absent_member(cluster):
    """A cluster stays at version 3 until it has heard from all members. A learner that never starts keeps it there."""
    cluster.start(LEADER, LAGGING)
    absent = cluster.new_node(ABSENT)
    cluster.done(LEADER, "ADD", node=ABSENT, peer=absent.peer, client=absent.client, learner=True)
    cluster.start(FOLLOWER)
    cluster.done(FOLLOWER, "NO-OP")
    cluster.wait_until_equal()
    cluster.kill_all()


def come_to_rest(cluster, seconds=4):
    """Waits until the short times to live have ended and all running nodes are equal. Returns a revision of now."""
    time.sleep(seconds)
    revision = cluster.done(LEADER, "NO-OP")["revision"]
    cluster.wait_until_equal()
    return revision


def flush(cluster, number):
    cluster.done(number, "SNAPSHOT")


def append_tail(cluster, requests):
    """Appends the requests to the log of a leader whose followers are dead."""
    with cluster.client(LEADER) as client:
        for request in requests:
            reply = client.ask(**request, timeout_ms=1000)
            assert reply.get("executed") == "unknown", reply


def run_workload(cluster, version):
    """Leaves three killed nodes, a backup and an archive. Returns what the release has reported meanwhile."""
    if cluster.kind == "secured":
        subprocess.run([cluster.program, "keys", "init", cluster.directory / "keys"], capture_output=True, check=True)
    if version == 3:
        found_with_an_absent_member(cluster)
    for node in cluster.nodes.values():
        node.election_ms = ELECTION_MS
        node.environment["RAFTBUS_STORAGE_STALL"] = f"{ELECTION_MS}ms"
    cluster.start()
    elect_leader(cluster, version)
    workload = WORKLOADS[cluster.kind](cluster, version)
    workload.begin()
    workload.round("first")
    flush(cluster, LAGGING)
    workload.round("second")
    # A long deletion makes each running node flush. This node misses the rare scenes, and so has to replay them.
    cluster.wait_until_equal()
    cluster.node(LAGGING).kill()
    # A deletion enters the digest up to two minutes after it began.
    come_to_rest(cluster, 125 if workload.rare_scenes() else 4)
    flush(cluster, LEADER)
    cluster.wait_until_equal()
    cluster.kill_all()

    # The history and the archive begin here, so that they do not repeat the many keys of the rare scenes.
    has_past = has_archive(cluster.kind, version)
    if has_past:
        cluster.keep_past()
    cluster.start(LEADER, FOLLOWER)
    elect_leader(cluster, version)
    workload.round("third")
    expected = {"backup": {"revision": come_to_rest(cluster), "state": cluster.state(LEADER)}}
    cluster.cli("backup", cluster.directory / "backup.rbb")
    workload.round("fourth")
    revision = come_to_rest(cluster)
    expected |= {"committed": cluster.state(LEADER), "retries": workload.retries}
    if has_past:
        expected["archive"] = {"revision": revision}
    if cluster.kind == "etcd":
        response = cluster.etcd_range(LEADER)
        expected["etcd"] = {"revision": response["header"]["revision"], "kvs": response["kvs"]}
    digest = cluster.wait_until_equal()["digest"]
    flush(cluster, LEADER)
    cluster.node(FOLLOWER).kill()
    append_tail(cluster, workload.tail())
    cluster.kill_all()
    workload.client.close()
    return expected, digest


def inspect(cluster, version):
    """Lets the release open the killed nodes, which changes them, and returns what it reports."""
    flushed = {}
    for number in cluster.nodes:
        flushed[number] = cluster.flushed(number)
        cluster.kill_all()
    assert len({position["applied"] for position in flushed.values()}) == 3, f"the flushes differ: {flushed}"
    cluster.start(LEADER, FOLLOWER)
    elect_leader(cluster, version)
    with_tail = cluster.state(LEADER)
    assert "tail/2" in with_tail["keys"], "the tail has reached the leader's disk"
    return {"flushed": flushed, "with_tail": with_tail}


def pack(folder, file):
    with tarfile.open(file, "w:xz", preset=9) as archive:
        for part in sorted(folder.iterdir()):
            archive.add(part, part.name, filter=anonymous)


def main():
    arguments = parse_arguments()
    program = str(arguments.program.resolve())
    with FrozenCluster(arguments.kind, arguments.version, program) as cluster:
        expected, digest = run_workload(cluster, arguments.version)
        frozen = cluster.directory / "frozen"
        shutil.copytree(cluster.directory, frozen, ignore=LEFT_OUT)
        expected |= inspect(cluster, arguments.version)
        assert expected["flushed"][LEADER]["digest"] == digest, "the leader has flushed every committed command"
        (frozen / "expected.json").write_text(json.dumps(expected, indent=1))
        file = arguments.into / f"{arguments.kind}-{arguments.version}.tar.xz"
        pack(frozen, file)
    print(f"{file}: {file.stat().st_size} bytes")


if __name__ == "__main__":
    main()
