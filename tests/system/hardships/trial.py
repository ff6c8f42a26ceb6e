# SPDX-License-Identifier: MPL-2.0
"""Runs tasks on a cluster that suffers one hardship, beside a polite client.

usage: python3 -m hardships.trial MODE HARDSHIP TASK...

The process must have a network namespace of its own. The polite client must lose no write and no lock, and no member
may report a stall. RAFTBUS_SLOW_KILOBITS is the rate of a slow link, by default 256.
"""

import contextlib
import os
import sys

from hardships.loads import CpuQuota, PoliteClient, SteadyWriter
from hardships.modes import MODES
from harness import shaped_loopback
from harness.cluster import eventually

SLOW_KILOBITS = int(os.environ.get("RAFTBUS_SLOW_KILOBITS", 256))
PATIENCE = 400  # This many seconds suffice for the largest transfer, twice.
WRITES_MIN = 40  # A hardship lasts for at least this many writes of the polite client.


class Trial:
    """`near` is the first leader, and serves all clients. The hardships of one member hit `far`."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.near = cluster.wait_for_leader()
        self.far, self.third = cluster.others(self.near)
        self.quorum_is_slow = False  # The polite client may then fail, but service must resume.
        self.last_checks = []  # They run after the hardship has ended.

    def count(self, prefix):
        with self.cluster.client(self.near) as client:
            return client.done("COUNT", prefix=prefix, timeout_ms=19_000)["count"]

    def term(self):
        return eventually(lambda: self.cluster.status(self.near), "the member answers")["term"]

    def running(self):
        return [number for number, node in self.cluster.nodes.items() if node.runs()]

    def wait_until_all_have_applied(self):
        """Waits until every running member has applied what is committed now."""
        index = eventually(lambda: self.cluster.status(self.near), "the member answers")["commit"]
        running = self.running()
        eventually(lambda: all((self.cluster.status(number) or {}).get("applied", 0) >= index for number in running),
                   self.cluster.describe, PATIENCE)

    @contextlib.contextmanager
    def switched_on(self, name):
        """Turns on a hardship of disks/hardships.c."""
        (self.cluster.hardships / name).touch()
        yield
        (self.cluster.hardships / name).unlink()

    @contextlib.contextmanager
    def steady_writer(self):
        with SteadyWriter(self.cluster.client(self.near), 50, 32 << 10, timeout_ms=5000) as writer:
            yield
        assert not writer.failures, f"{len(writer.failures)} steady writes have failed: {writer.failures[0]}"

    def far_ports(self):
        return [self.cluster.peer_port(node) for node in (self.cluster.node(self.far), self.cluster.spare)]


# ---- hardships

@contextlib.contextmanager
def slow_link(trial):
    shaped_loopback.slow_down(SLOW_KILOBITS, *trial.far_ports())
    yield
    print(f"the slow links have carried {shaped_loopback.bytes_carried()} bytes")
    shaped_loopback.speed_up()


@contextlib.contextmanager
def slow_quorum(trial):
    trial.quorum_is_slow = True
    trial.cluster.node(trial.third).kill()
    with slow_link(trial):
        yield


@contextlib.contextmanager
def lossy_link(trial):
    shaped_loopback.drop(5, *trial.far_ports())
    yield
    shaped_loopback.drop_nothing()


@contextlib.contextmanager
def slow_merges(trial):
    with trial.switched_on("slow-merges"), trial.steady_writer():
        yield


@contextlib.contextmanager
def hanging_files(trial):
    with trial.switched_on("hanging-files"):
        yield


@contextlib.contextmanager
def cpu_quota(trial):
    with CpuQuota(trial.cluster.node(trial.near).process):
        yield


@contextlib.contextmanager
def member_down(trial):
    trial.cluster.node(trial.third).kill()
    yield


@contextlib.contextmanager
def neighbours(trial):
    hasty = SteadyWriter(trial.cluster.client(trial.near), 100, 8 << 10, timeout_ms=500)
    with trial.switched_on("slow-syncs"), hasty, trial.steady_writer():
        yield


HARDSHIPS = {one.__name__: one for one in (slow_link, slow_quorum, lossy_link, slow_merges, hanging_files, cpu_quota,
                                           member_down, neighbours)}


# ---- tasks

def backup(trial):
    file = trial.cluster.directory / "backup.rbb"
    trial.cluster.tool(trial.near, "backup", file)
    trial.cluster.tool(trial.near, "backup", "--verify", file)


def etcd_snapshot(trial):
    file = trial.cluster.directory / "snapshot.db"
    trial.cluster.etcdctl(trial.near, "snapshot", "save", file)
    assert b"doomed/000000" in file.read_bytes() or trial.count("doomed/") == 0


def hash_of_keys(trial):
    assert trial.cluster.etcdctl(trial.near, "endpoint", "hashkv").stdout.split(",")[1].strip().isdigit()


def long_deletion(trial):
    with trial.cluster.client(trial.near) as client:
        client.done("DELETE", prefix="doomed/", timeout_ms=19_000)
    assert trial.count("doomed/") == 0


def replaced_member(trial):
    cluster = trial.cluster
    down = [number for number, node in cluster.nodes.items() if not node.runs()]
    cluster.spare.environment["HARDSHIPS"] = "/nonexistent"  # No member can start while its certificate hangs.
    cluster.replace(down[0] if down else trial.far, at=trial.near)
    eventually(lambda: "installed a snapshot" in cluster.spare.log.read_text(), cluster.log_tails, PATIENCE)


def renewed_certificate(trial):
    renewed = trial.cluster.renew_certificate()
    trial.last_checks.append(lambda: eventually(lambda: trial.cluster.presented_certificate(trial.near) == renewed,
                                                "the port presents the new certificate"))


def write_large(trial, size, op, **fields):
    before, term = shaped_loopback.bytes_carried(), trial.term()
    with trial.cluster.client(trial.near) as client:
        reply = client.ask(op, timeout_ms=PATIENCE * 1000, seconds=PATIENCE + 10, **fields)
    assert reply["ok"], reply
    trial.wait_until_all_have_applied()
    carried = [now - then for then, now in zip(before, shaped_loopback.bytes_carried())]
    if trial.term() == term:  # A new leader begins again.
        assert max(carried, default=0) < 1.6 * size, f"{size} bytes were repeated: the links have carried {carried}"


def largest_value(trial):
    size = trial.cluster.value_bytes_max
    write_large(trial, size, "SET", key="largest", value=os.urandom(size))


def huge_transaction(trial):
    """The body of such a transaction travels in pieces."""
    steps = [{"op": "SET", "key": f"huge/{number}", "value": os.urandom(720_000)} for number in range(3)]
    write_large(trial, sum(len(step["value"]) for step in steps), "TXN", then=steps)


TASKS = {one.__name__: one for one in (backup, etcd_snapshot, hash_of_keys, long_deletion, replaced_member,
                                       renewed_certificate, largest_value, huge_transaction)}
NEED_ETCD_PORT = {"etcd_snapshot", "hash_of_keys", "renewed_certificate"}


def fill(cluster, prefix, count, value_bytes):
    """Writes the keys, and lets every member flush them."""
    with cluster.client(1) as client:
        for first in range(0, count, 100):
            steps = [{"op": "SET", "key": f"{prefix}{number:06}", "value": os.urandom(value_bytes)}
                     for number in range(first, first + 100)]
            client.done("TXN", then=steps, timeout_ms=19_000)
    cluster.wait_until_equal()
    for number in cluster.nodes:
        cluster.tool(number, "snapshot")


def fill_store(cluster, hardship, tasks):
    fill(cluster, "doomed/", 30_000 if long_deletion in tasks else 1000, 1)
    for part in "ab":  # A backup merges the files of these flushes.
        fill(cluster, f"ballast/{part}/", 9000 if hardship is slow_merges else 700, 900)
    if replaced_member in tasks:  # The new member needs a snapshot only if the leader has no entries in memory.
        cluster.kill_all()
        cluster.__enter__()


def run(cluster, hardship, tasks):
    fill_store(cluster, hardship, tasks)
    trial = Trial(cluster)
    polite = PoliteClient(cluster.caller(trial.near))
    with polite, hardship(trial):
        for task in tasks:
            task(trial)
        trial.wait_until_all_have_applied()
        enough = max(WRITES_MIN if hardship is not neighbours else 25, len(polite.written) + 3)
        eventually(lambda: len(polite.written) >= enough, lambda: f"writes succeed: {polite.failures}", 60)
    for check in trial.last_checks:
        check()
    trial.wait_until_all_have_applied()
    if not trial.quorum_is_slow:
        assert not polite.failures, f"the polite client has failed: {polite.failures}"
        assert trial.count("polite/") == len(polite.written)
    for node in cluster.nodes.values():
        assert "is stalled" not in node.log.read_text(), f"node {node.number} has stalled"


def main(mode, hardship, *tasks):
    with MODES[mode]() as cluster:
        run(cluster, HARDSHIPS[hardship], [TASKS[task] for task in tasks])


if __name__ == "__main__":
    main(*sys.argv[1:])
