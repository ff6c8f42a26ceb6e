# SPDX-License-Identifier: MPL-2.0
"""Faults on real nodes: the page of a node names each, also in a browser, and then lets it go (docs/operations/web-ui.md).

RAFTBUS_SHOW_TIMES=1 prints how long that took.
"""

import glob
import json
import os
import random
import re
import shutil
import subprocess
import time
import unittest

import msgpack
import zmq

from harness.client import use_key
from harness.cluster import PROGRAM, ROOT, Cluster, eventually, free_ports
from harness.secure import SecureCluster
from durability import rot_test
from raft.digest_test import spoil
from durability.full_disk_test import FullDisks, may_mount
from observability.metrics_test import get, with_http
from web_ui.overview import start_overview


def ask_node(node, key=None, /, **question):
    """As observe/trace/format.md describes it."""
    name, text = random.randrange(1, 2**53), ""
    with zmq.Context.instance().socket(zmq.SUB) as port:
        port.rcvtimeo = 30_000
        if key:
            use_key(port, key)
        port.subscribe(f"!{name}.")
        port.subscribe(b"?" + msgpack.packb([name, [], [], 0, [0, 0], 0, 0, json.dumps(question)]))
        port.connect(node.trace)
        while (event := msgpack.unpackb(port.recv_multipart()[1]))[7] == "Answer":
            text += event[-1]
    return json.loads(text)


class Tab:
    """Reads frames as the page does."""

    overview = None  # While this is a browser, names() also looks there.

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
        if self.overview:
            eventually(lambda: (meanwhile(), self.overview.findings(f"http://{self.address}/", kind))[1],
                       f"the browser shows {kind}")
        return finding["text"]

    def drops(self, kind):
        eventually(lambda: all(one["kind"] != kind for one in self.next()["diagnosis"]["findings"]),
                   lambda: f"no {kind} in {self.frame['diagnosis']}")
        return self


class Diagnosis(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        Tab.overview = start_overview(cls)
        cls.addClassCleanup(setattr, Tab, "overview", None)

    def start(self, cluster):
        """The leader's page, the leader, and the followers."""
        cluster.options += ["--allow-faults", "--election-timeout", "1s-2s"]
        leader = self.enterContext(with_http(cluster)).wait_until_ready()
        return Tab(cluster.node(leader).http).drops("dead-node"), leader, *cluster.others(leader)

    def expect_in_commands(self, asked, text):
        """`status` in both formats, `top` and `trace why` print the page's finding, and still exit with 0."""
        def prints_it(words):
            done = subprocess.run([PROGRAM, *words, "-e", asked.client], capture_output=True, text=True, check=False)
            return done.returncode == 0 and text in done.stdout
        for words in ["status"], ["status", "-o", "json"], ["top", "--every", "100ms"], ["trace", "why"]:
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

    def expect_from_page_command(self, kind, text, *options, stage=lambda: None):
        """For a cluster whose nodes cannot serve the overview themselves."""
        if not Tab.overview:
            self.skipTest("there is no browser")
        server = self.enterContext(subprocess.Popen([PROGRAM, "page", "--http", f"127.0.0.1:{free_ports(1)}", *options],
                                                    stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(server.terminate)
        link = server.stdout.readline().strip()
        stage()
        eventually(lambda: text in Tab.overview.findings(link, kind), f"the browser shows {kind}")

    def test_each_kind_of_the_manual_is_staged(self):
        table = (ROOT / "observe/why/findings.md").read_text()
        kinds = re.findall(r"`([a-z-]+)`", " ".join(re.findall(r"(?m)^\|([^|]*)", table)))
        tests = "".join((ROOT / "tests/system/observability" / name).read_text()
                        for name in ("diagnosis_test.py", "trace_faults_test.py", "slow_stages.py", "slow_stages_test.py"))
        self.assertGreater(len(kinds), 25)
        self.assertEqual([kind for kind in kinds if f'"{kind}"' not in tests], [])

    def test_no_answer(self):
        with Cluster(1) as cluster:
            cluster.wait_until_ready()
            self.expect_from_page_command("no-answer", "No node", "-e", cluster.node(1).client, stage=cluster.kill_all)

    def test_a_secured_node_that_also_accepts_plain_clients(self):
        cluster = self.enterContext(SecureCluster(1, ["--plain-client", f"tcp://127.0.0.1:{free_ports(1)}"]))
        self.expect_from_page_command("insecure", "n1 still accepts unauthenticated connections",
                                      "-e", cluster.node(1).client, "--key-file", cluster.key_file)

    def test_a_founder_that_waits_and_nodes_that_hear_nobody(self):
        cluster = with_http(Cluster(options=["--allow-faults", "--election-timeout", "1s-2s"]))
        self.addCleanup(cluster.close)
        cluster.start(1)
        tab = Tab(cluster.node(1).http)
        self.assertIn("founds no cluster until", tab.names("founding", 1))
        cluster.start()
        cluster.wait_until_ready()
        for node in cluster.nodes.values():
            ask_node(node, ask="faults", deaf_to=0b1110)
        tab.names("no-leader")
        tab.names("isolated", 1)

    def test_a_node_that_is_restarted_kept_out_and_removed(self):
        tab, leader, one, other = self.start(cluster := Cluster())
        cluster.wait_for_version(leader)
        eventually(lambda: all(member["bound"] for member in cluster.status(leader)["members"]), "directories are known")
        cluster.node(one).kill()
        tab.names("dead-node", one)
        shutil.rmtree(cluster.node(one).data)
        cluster.start(one)
        tab.names("kept-out", one)
        eventually(lambda: "restarted" in [finding["kind"] for finding in tab.next()["diagnosis"]["recent"]],
                   lambda: f"a restart in {tab.frame['diagnosis']}")
        if tab.overview:
            eventually(lambda: tab.overview.findings(f"http://{tab.address}/", "restarted"), "the browser shows it")
        self.assertTrue(cluster.ask(leader, "REMOVE", node=one)["ok"])
        self.assertTrue(cluster.ask(leader, "REMOVE", node=other)["ok"])
        Tab(cluster.node(other).http).names("removed", other)

    def test_an_alarm_of_etcd(self):
        tab, leader = self.start(cluster := Cluster(1))
        with cluster.client(leader) as client:
            client.done("QUOTA", action="raise-alarm", node=leader)
            self.assertIn("NOSPACE", tab.names("alarm"))
            client.done("QUOTA", action="disarm")
        tab.drops("alarm")

    def test_an_overload(self):
        def overload():
            for _ in range(4000):
                client.send("APPEND", key="journal", value="+", timeout_ms=600_000)
            client.ask("SET", key="price", value="4", timeout_ms=1000)

        tab, _ = self.start(cluster := Cluster(1))
        ask_node(cluster.node(1), ask="faults", sync_us=200_000)
        with cluster.client(1) as client:
            self.assertIn("faster than the log commits", tab.names("overload", 1, overload))

    def test_a_damaged_state(self):
        tab, _ = self.start(cluster := Cluster(1))
        with cluster.client(1) as client:
            client.ask_all([("SET", {"key": key, "value": rot_test.value_of(key)}) for key in rot_test.KEYS])
            client.done("SNAPSHOT")
        cluster.empty_caches()
        rot_test.rot(cluster, 1)
        with cluster.client(1) as client:
            tab.names("damaged", 1, lambda: rot_test.read_by_scan(client))

    def test_a_diverged_state(self):
        tab, _, one, _ = self.start(cluster := Cluster())
        spoil(cluster, one)
        tab.names("diverged", one)

    def test_a_version_held_back_and_a_wrong_clock(self):
        cluster = Cluster()
        cluster.node(3).hooks = {"RAFTBUS_FAKE_VERSIONS": "15"}
        tab, _, one, _ = self.start(cluster)
        self.assertIn("at version 15", tab.names("version", 3))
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
