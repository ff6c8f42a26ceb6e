# SPDX-License-Identifier: MPL-2.0
"""Twelve faults on real nodes: the page of a node names each, and then lets it go (docs/operations/web-ui.md).

RAFTBUS_SHOW_TIMES=1 prints how long that took.
"""

import glob
import json
import os
import random
import subprocess
import time
import unittest

import msgpack
import zmq

from harness.cluster import PROGRAM, Cluster, eventually
from raft.digest_test import spoil
from durability.full_disk_test import FullDisks, may_mount
from observability.metrics_test import get, with_http


def ask_node(node, **question):
    """As observe/trace/format.md describes it."""
    name, text = random.randrange(1, 2**53), ""
    with zmq.Context.instance().socket(zmq.SUB) as port:
        port.rcvtimeo = 30_000
        port.subscribe(f"!{name}.")
        port.subscribe(b"?" + msgpack.packb([name, [], [], 0, [0, 0], 0, 0, json.dumps(question)]))
        port.connect(node.trace)
        while (event := msgpack.unpackb(port.recv_multipart()[1]))[7] == "Answer":
            text += event[-1]
    return json.loads(text)


class Tab:
    """Reads frames as the page does."""

    def __init__(self, address, token=""):
        self.address, self.token, self.last, self.frame = address, token, "", None

    def next(self):
        def fresh():
            time.sleep(0.1)
            return get(self.address, f"/events?{self.token}", **{"Last-Event-ID": self.last})[1].split("\n\n")[1:-1]
        self.last, data = (line.split(": ", 1)[1] for line in eventually(fresh, "a frame comes")[-1].split("\n"))
        self.frame = json.loads(data)
        return self.frame

    def names(self, kind, node=0, meanwhile=lambda: None):
        def found():
            meanwhile()
            return [one for one in self.next()["diagnosis"]["findings"] if (one["kind"], one["node"]) == (kind, node)]
        began = time.monotonic()
        finding = eventually(found, lambda: f"{kind} of n{node} in {self.frame['diagnosis']}")[0]
        if os.environ.get("RAFTBUS_SHOW_TIMES"):
            print(f"\n{time.monotonic() - began:.1f} s: {finding['text']}")
        assert finding["advice"]
        return finding["text"]

    def drops(self, kind):
        eventually(lambda: all(one["kind"] != kind for one in self.next()["diagnosis"]["findings"]),
                   lambda: f"no {kind} in {self.frame['diagnosis']}")
        return self


class Diagnosis(unittest.TestCase):
    def start(self, cluster):
        """The leader's page, the leader, and the followers."""
        cluster.options += ["--allow-faults", "--election-timeout", "1s-2s"]
        leader = self.enterContext(with_http(cluster)).wait_until_ready()
        return Tab(cluster.node(leader).http).drops("dead-node"), leader, *cluster.others(leader)

    def expect_in_commands(self, asked, text):
        """`status` in both formats and `top` print the page's finding, and still exit with 0."""
        def prints_it(words):
            done = subprocess.run([PROGRAM, *words, "-e", asked.client], capture_output=True, text=True, check=False)
            return done.returncode == 0 and text in done.stdout
        for words in ["status"], ["status", "-o", "json"], ["top", "--every", "100ms"]:
            eventually(lambda: prints_it(words), f"{words} prints {text}")

    def test_dead_nodes_and_the_quorum(self):
        tab, _, one, other = self.start(cluster := Cluster())
        eventually(lambda: tab.next()["diagnosis"]["state"] == "healthy", "all is as it should be")
        cluster.node(one).kill()
        tab.names("dead-node", one)
        self.assertIn("2 of 3", tab.names("quorum-one-away"))
        cluster.node(other).pause()
        tab.names("no-quorum")
        self.assertIn("cannot accept writes", tab.frame["diagnosis"]["sentence"])
        cluster.heal()
        tab.drops("dead-node")

    def test_a_cut_link_a_slow_disk_and_an_election_loop(self):
        tab, leader, one, other = self.start(cluster := Cluster())
        for deaf_to in (1 << one, 0):  # only in one direction
            for node in (leader, other):
                ask_node(cluster.node(node), ask="faults", deaf_to=deaf_to)
            tab.names("cut-link", one) if deaf_to else tab.drops("cut-link")
            if deaf_to:
                self.expect_in_commands(cluster.node(leader), f"n{one} is cut off from the leader")
        ask_node(cluster.node(one), ask="faults", sync_us=300_000)
        tab.names("slow-disk", one, lambda: cluster.ask(leader, "NO-OP"))
        ask_node(cluster.node(one), ask="faults", sync_us=0)
        tab.drops("slow-disk")
        tab.names("election-loop", 0, lambda: [cluster.ask(node, "ELECT") for node in (other, leader)])
        self.assertRegex(get(tab.address, "/metrics")[1], r'reason="handover"} [1-9]')

    def test_a_lagging_learner_and_a_slow_client(self):
        tab, leader = self.start(cluster := Cluster(1, spares=1))
        cluster.join(2, leader, "--learner")
        cluster.wait_until_equal()
        ask_node(cluster.node(2), ask="faults", deaf_to=1 << leader)
        cluster.ask(leader, "SET", key="k", value=bytes(500_000))
        self.assertIn("a learner", tab.names("lagging", 2))
        self.expect_in_commands(cluster.node(leader), "n2, a learner, lags behind")
        with zmq.Context.instance().socket(zmq.DEALER) as deaf:
            deaf.rcvhwm, deaf.rcvbuf, deaf.linger = 1, 4096, 0
            deaf.connect(cluster.node(leader).client)
            for _ in range(50):
                deaf.send_multipart([b"", msgpack.packb({"op": "GET", "key": "k"})])
            tab.names("slow-client", leader)
        tab.drops("slow-client")

    def test_a_node_that_is_full_of_clients_is_not_dead(self):
        cluster = Cluster()
        cluster.node(3).options = ["--connections-max", "3"]
        self.start(cluster)
        tab = Tab(cluster.node(1).http).drops("dead-node")
        tab.names("crowded", 3, lambda: self.enterContext(cluster.client(3)).send("STATUS"))

    def test_a_diverged_state(self):
        tab, _, one, _ = self.start(cluster := Cluster())
        spoil(cluster, one)
        tab.names("diverged", one)

    def test_a_version_held_back_and_a_wrong_clock(self):
        cluster = Cluster()
        cluster.node(3).hooks = {"RAFTBUS_FAKE_VERSIONS": "14"}
        tab, _, one, _ = self.start(cluster)
        self.assertIn("at version 14", tab.names("version", 3))
        cluster.node(one).kill()
        cluster.node(one).environment = {"LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0],
                                         "FAKETIME": "-600", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        cluster.start(one)
        self.assertIn("s behind the other nodes", tab.names("clock", one))
        self.expect_in_commands(cluster.node(one), "s behind the other nodes")

    def test_a_full_disk(self):
        if not may_mount():
            self.skipTest("this user may not mount")
        disks = self.enterContext(FullDisks(1))
        cluster = with_http(disks.cluster)
        cluster.wait_until_ready()
        cluster.kill_all()
        cluster.start()
        cluster.wait_until_ready()
        disks.fill()
        eventually(lambda: cluster.ask(1, "SET", key=os.urandom(8), value=os.urandom(60_000)).get("error") == "NO_SPACE",
                   "the disk is full")
        Tab(cluster.node(1).http).names("full-disk", 1, disks.fill)

    def test_a_collection_that_is_behind(self):
        tab, leader = self.start(cluster := Cluster(1, ["--collect-rate", "1MiB", "--segment-bytes", "4MiB",
                                                        "--log-keep-bytes", "1MiB"]))
        with cluster.client(leader) as client:
            for i in range(1000):
                client.done("SET", key=str(i), value=bytes(256_000))
            client.done("SNAPSHOT")
            tab.drops("collection-behind")
            cluster.kill_all()  # recent writes would raise the rate
            cluster.start()
        with cluster.client(cluster.wait_until_ready()) as client:
            for part in (1, 2, 3, 4, 6, 7, 8, 9):
                client.done("TXN", then=[{"op": "DELETE", "key": str(i)} for i in range(part, 1000, 10)])
        tab.names("collection-behind", leader)


if __name__ == "__main__":
    unittest.main()
