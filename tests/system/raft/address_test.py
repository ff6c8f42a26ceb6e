# SPDX-License-Identifier: MPL-2.0
"""Real nodes whose addresses change: one, all at once, two that take each other's place."""

import subprocess
import unittest

from harness.cluster import PROGRAM, Cluster, eventually, free_ports


def raftbus(*words):
    return subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, timeout=60)


def addresses(cluster, at):
    """{node: (peer, client)} as node `at` tells its clients."""
    status = cluster.status(at) or {"members": []}
    return {m["node"]: (m["peer"], m["client"]) for m in status["members"]}


SLOTS = 4  # the nodes and spares of a cluster here, each with ten ports


class Addresses(unittest.TestCase):
    def move(self, cluster, *numbers):
        """New ports for nodes that do not run."""
        count = 3 * len(numbers)
        # The ports of nodes that do not run look free, but those nodes need them later.
        reserved = {int(address.rsplit(":", 1)[1]) for node in cluster.nodes.values()
                    for address in (node.peer, node.client, node.trace)}
        reserved.update(range(cluster._first_port, cluster._first_port + 10 * SLOTS))
        port = free_ports(count)
        while reserved.intersection(range(port, port + count)):
            port = free_ports(count)
        for place, i in enumerate(numbers):
            node = cluster.node(i)
            node.peer, node.client, node.trace = (
                f"tcp://127.0.0.1:{port + 3 * place + k}" for k in range(3))
        self.list_anew(cluster)

    def list_anew(self, cluster):
        cluster.peers = ",".join(f"{n.number}={n.peer}" for n in cluster.nodes.values())
        for client in cluster._asking.values():
            client.close()
        cluster._asking.clear()

    def all_know(self, cluster):
        """Every node that runs tells its clients where all members are now."""
        now = {n.number: (n.peer, n.client) for n in cluster.nodes.values()}
        for i in cluster.numbers():
            if cluster.node(i).runs():
                eventually(lambda i=i: addresses(cluster, i) == now,
                           lambda i=i: f"node {i} knows {now}: {addresses(cluster, i)}")

    def test_a_node_comes_back_elsewhere(self):
        with Cluster() as cluster:
            leader = cluster.wait_until_ready()
            for moving in (cluster.others(leader)[0], leader):
                cluster.node(moving).kill()
                self.move(cluster, moving)
                cluster.start(moving)  # the others keep their old command lines
                cluster.wait_until_ready()
                self.all_know(cluster)
                cluster.ask(moving, "SET", key="from", value=str(moving))
            # The same words again are no news, and what the log says outlives them.
            cluster.kill_all()
            cluster.start()
            cluster.wait_until_ready()
            self.all_know(cluster)
            cluster.wait_until_equal()

    def test_all_have_moved(self):
        with Cluster() as cluster:
            cluster.wait_until_ready()
            cluster.ask(1, "SET", key="k", value="v")
            cluster.kill_all()
            self.move(cluster, *cluster.numbers())
            cluster.start()
            cluster.wait_until_ready()
            self.all_know(cluster)
            self.assertEqual(cluster.ask(2, "GET", key="k")["value"], b"v")
            cluster.kill_all()  # without the list: the log knows it by now
            for node in cluster.nodes.values():
                node.command = lambda peers, options=(), node=node: [
                    PROGRAM, "node", "--id", str(node.number), "--data", str(node.data),
                    "--client", node.client]
            cluster.start()
            cluster.wait_until_ready()

    def test_two_take_each_others_place(self):
        with Cluster() as cluster:
            leader = cluster.wait_until_ready()
            a, b = (cluster.node(i) for i in cluster.others(leader))
            for node in (a, b):
                node.kill()
            a.peer, b.peer, a.client, b.client = b.peer, a.peer, b.client, a.client
            a.trace, b.trace = b.trace, a.trace
            self.list_anew(cluster)
            cluster.start()
            cluster.wait_until_ready()
            self.all_know(cluster)
            cluster.ask(a.number, "SET", key="k", value="v")
            cluster.wait_until_equal()

    def test_an_operator_says_where_a_member_is(self):
        with Cluster() as cluster:
            leader = cluster.wait_until_ready()
            moving = cluster.others(leader)[0]
            at = cluster.node(leader).client
            eventually(lambda: cluster.status(leader)["cluster_version"] >= 2, "version 2")
            for words, why in (((9, "--peer", "tcp://127.0.0.1:9"), "not a member"),
                               ((moving, "--peer", cluster.node(leader).peer), "is in use by"),
                               ((moving, "--peer", "tcp://0.0.0.0:1"), "wildcard address"),
                               ((moving, "--client", "tcp://$HOST:1"), "'$'"),
                               ((moving,), "needs a new address")):
                refused = raftbus("members", "update", *words, "-e", at)
                self.assertEqual(refused.returncode, 2, refused)
                self.assertIn(why, refused.stderr)
            node = cluster.node(moving)
            new = free_ports(2)
            # It is told beforehand, and breaks no connection.
            done = raftbus("members", "update", moving, "--peer", f"tcp://127.0.0.1:{new}",
                           "--client", f"tcp://127.0.0.1:{new + 1}", "-e", at)
            self.assertEqual(done.returncode, 0, done)
            self.assertIn(f"127.0.0.1:{new}", done.stdout)
            self.assertEqual(cluster.ask(moving, "SET", key="k", value="v")["ok"], True)
            self.assertEqual(cluster.leader(), leader)
            node.kill()
            node.peer, node.client = f"tcp://127.0.0.1:{new}", f"tcp://127.0.0.1:{new + 1}"
            self.list_anew(cluster)
            cluster.start(moving)
            cluster.wait_until_ready()
            self.all_know(cluster)

    def test_a_survivor_goes_on_elsewhere(self):
        with Cluster(spares=1) as cluster:
            cluster.wait_until_ready()
            cluster.kill_all()
            for lost in (2, 3):
                cluster.nodes.pop(lost)
            self.move(cluster, 1)
            node = cluster.node(1)
            done = raftbus("recover", node.data, "--peer", node.peer, "--client", node.client,
                           "--yes")
            self.assertEqual(done.returncode, 0, done)
            cluster.start()
            eventually(lambda: cluster.leader() == 1, "it leads alone")
            self.all_know(cluster)
            cluster.join(4, 1)
            eventually(lambda: cluster.voters(1) == [1, 4], "a new node finds it and votes")


if __name__ == "__main__":
    unittest.main()
