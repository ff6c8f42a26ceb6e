# SPDX-License-Identifier: MPL-2.0
"""The changes of credentials in docs/operations/credentials.md and security.md, on real nodes."""

import json
import re
import shutil
import subprocess
import unittest

from harness.client import Client
from harness.cluster import PROGRAM, eventually, free_ports
from harness.secure import Flawless, SecureCluster, read_key

SMALL_LOG = ["--segment-bytes", "64KiB", "--log-keep-bytes", "1", "--log-keep-entries", "1"]


def rotate_node(cluster, number, *options):
    cluster.cli("keys", "rotate", f"n{number}", "--node-file", cluster.file(f"n{number}"), "--grace", "1h", *options)
    cluster.node(number).wait_for_line("uses its new credential")


def wait_for_record(directory, words):
    eventually(lambda: any(words in file.read_text() for file in directory.glob("*.tsv")), f"{words} is recorded")


def compact(cluster, *numbers):
    """Takes all that was written so far out of the logs of these nodes."""
    last = cluster.done(numbers[0], "NO-OP")["revision"]

    def gone():
        cluster.done(numbers[0], "SET", key="filler", value=b"x" * 40_000)
        for i in numbers:
            cluster.done(i, "SNAPSHOT")
        return all(cluster.done(i, "STATUS")["first"] > last for i in numbers)
    eventually(gone, "the logs are compacted")


class Rotation(unittest.TestCase):
    def test_all_keys_rotate_under_load_and_no_request_fails(self):
        with SecureCluster() as cluster:
            cluster.add("app", "--write", "load/")
            with Flawless(cluster, cluster.file("app")) as load:
                for name in ("app", "admin"):
                    load.wait_for_more()
                    old = read_key(cluster.file(name))
                    cluster.cli("keys", "rotate", name, "--grace", "1h", "--out", cluster.file(name))
                    self.assertNotEqual(old, read_key(cluster.file(name)))
                for i in cluster.nodes:
                    rotate_node(cluster, i)
                    load.wait_for_more()
            cluster.kill_all()
            cluster.start()
            for i in cluster.nodes:
                cluster.done(i, "NO-OP")

    def test_a_node_that_was_away_learns_of_new_keys_and_of_revocations(self):
        with SecureCluster(options=SMALL_LOG) as cluster:
            leaver = cluster.add("leaver", "--read", "")
            cluster.done(3, "KEYS")
            cluster.node(3).kill()
            self.assertIn("node 3 would not learn",
                          cluster.cli("keys", "rotate", "n1", "--node-file", cluster.file("n1"), "--grace", "1h", exits=2))
            rotate_node(cluster, 1, "--force")
            cluster.cli("keys", "revoke", "leaver")
            compact(cluster, 1, 2)
            for i in (2, 1):  # they forget the entries that they have in memory
                cluster.restart(i)
            cluster.done(1, "NO-OP")
            cluster.done(1, "ELECT")
            cluster.start(3)  # node 2 tells it the leader's key
            with cluster.client(3, leaver) as client:
                reply = client.ask("GET", key="k", consistency="local", timeout_ms=19_000)
            self.assertEqual(reply.get("error"), "UNAUTHORIZED", reply)
            cluster.node(3).wait_for_line("installed a snapshot")

    def test_a_node_that_knows_no_key_of_a_peer_gets_a_fresh_file(self):
        with SecureCluster() as cluster:
            cluster.node(3).kill()
            for i in (1, 2):
                rotate_node(cluster, i, "--force")
            cluster.start(3)
            cluster.node(3).wait_for_line("raftbus keys refresh")
            cluster.cli("keys", "refresh", "--node-file", cluster.file("n3"))
            cluster.restart(3)
            cluster.done(3, "NO-OP")

    def test_volumes_from_before_a_rotation_come_back_with_their_audit(self):
        cluster = SecureCluster(2, ["--disk-reserve", "0", *SMALL_LOG])
        audit, public = cluster.directory / "audit", cluster.directory / "public"
        cluster.node(1).options += ["--audit", audit]
        with cluster:
            cluster.kill_all()
            for node in cluster.nodes.values():
                shutil.copytree(node.data, f"{node.data}.copy")
            cluster.start()
            for i in cluster.nodes:
                cluster.done(i, "KEYS")
            for i in cluster.nodes:
                rotate_node(cluster, i)
            wait_for_record(audit, "rotate n2")
            cluster.kill_all()
            for node in cluster.nodes.values():
                shutil.rmtree(node.data)
                shutil.move(f"{node.data}.copy", node.data)
            self.assertIn("is older", cluster.cli("keys", "refresh", "--node-file", cluster.file("n2"),
                                                  "--from", cluster.file("n1"), exits=2))
            public.write_text("".join(re.findall(r"(?m)^(?:serial|peer) .*\n", cluster.file("n2").read_text())))
            cluster.cli("keys", "refresh", "--node-file", cluster.file("n1"), "--from", public, key="none")
            cluster.start()
            cluster.done(1, "SET", key="afterwards", value="v")
            wait_for_record(audit, "afterwards")
            self.assertNotIn("rotate n2", cluster.cli("audit", "--audit", audit))
            self.assertIn("rotate n2", cluster.cli("audit", "--audit", *audit.glob("undone-*")))

    def test_a_node_joins_and_leaves(self):
        with SecureCluster(spares=1) as cluster:
            cluster.add("n4", "--node-file", cluster.file("n1"))
            cluster.add("ops", "--role", "operator")
            cluster.join(4, 1, "--keys", cluster.file("n4"), "--key-file", cluster.file("ops"))
            eventually(lambda: 4 in cluster.voters(1), "node 4 votes")
            cluster.done(4, "NO-OP")
            self.assertIn("is a cluster member", cluster.cli("keys", "revoke", "n4", exits=2))
            cluster.cli("members", "remove", 4)
            cluster.cli("keys", "revoke", "n4")
            cluster.done(1, "KEYS")
            removed = {**read_key(cluster.file("n4")), "server": read_key(cluster.file("n1"))["public"]}
            with Client(cluster.node(1).peer, key=removed):
                cluster.node(1).wait_for_line("its credential does not belong to a known node")
            self.assertRegex(cluster.cli("audit", "--by", "ops"), r"ops +members .*learners=\[n4")


class Losses(unittest.TestCase):
    def test_a_node_without_a_majority_stops_serving_names(self):
        with SecureCluster() as cluster, cluster.client(1) as client:
            client.done("WATCH", key="k")
            for i in (2, 3):
                cluster.node(i).pause()
            self.assertIn("may have been revoked", client.receive()["message"])
            reply = client.ask("GET", key="k", consistency="local", timeout_ms=100)
            self.assertEqual(reply.get("error"), "NO_LEADER")
            client.done("STATUS")

    def test_a_majority_makes_a_new_admin_once(self):
        with SecureCluster() as cluster:
            new = cluster.file("new")
            cluster.cli("keys", "recover", "--node-file", cluster.file("n1"), "--out", new, key="none")
            cluster.restart(1)
            eventually(lambda: "n1 endorses" in cluster.cli("audit"), "node 1 has endorsed the key")
            cluster.cli("keys", "list", key=new, exits=6)
            cluster.cli("keys", "recover", "--node-file", cluster.file("n2"),
                        "--public=" + read_key(new)["public"], key="none")
            cluster.restart(2)
            cluster.node(3).wait_for_line("endorsed a new admin")
            name = json.loads(cluster.cli("keys", "list", "-o", "json", key=new))["names"][-1]["name"]
            cluster.cli("keys", "revoke", name)
            cluster.kill_all()
            cluster.start()
            for i in cluster.nodes:
                self.assertEqual([n["standing"] for n in cluster.done(i, "KEYS")["names"]],
                                 ["active", "revoked"])

    def test_going_back_in_time_revives_no_revoked_name(self):
        def recover(cluster):
            subprocess.run([PROGRAM, "recover", cluster.node(1).data, "--yes"], check=True, capture_output=True)
            cluster.start()
            cluster.done(1, "KEYS")

        def restore(cluster):
            cluster.start()
            cluster.done(1, "KEYS")
            cluster.cli("restore", "--volumes")

        for go_on in (recover, restore):
            with SecureCluster(1, ["--disk-reserve", "0", *SMALL_LOG]) as cluster:
                data, copy = cluster.node(1).data, cluster.directory / "copy"
                for name in ("good", "bad"):
                    cluster.add(name, "--read", "")
                cluster.kill_all()
                shutil.copytree(data, copy)
                cluster.start()
                cluster.done(1, "CHANGE-KEY", action="revoke", name="bad")
                cluster.kill_all()
                shutil.rmtree(data)
                copy.rename(data)
                go_on(cluster)
                cluster.cli("keys", "resume", "good")
                cluster.cli("scan", key=cluster.file("good"))
                self.assertIn("suspended", cluster.cli("scan", key=cluster.file("bad"), exits=6))

    def test_a_backup_brings_no_name_back(self):
        with SecureCluster(1) as cluster:
            backup = cluster.directory / "backup"
            cluster.cli("set", "k", "v")
            cluster.add("second", "--role", "admin")
            cluster.cli("keys", "revoke", "admin")
            cluster.cli("backup", backup, key=cluster.file("second"))
            cluster.kill_all()
            shutil.rmtree(cluster.node(1).data)
            cluster.start()  # its key file still names the first admin
            cluster.done(1, "KEYS")
            self.assertIn("keys init", cluster.cli("restore", backup, exits=6))
            cluster.add("third", "--role", "admin")
            cluster.cli("restore", backup, key=cluster.file("third"))
            self.assertEqual(cluster.cli("get", "k", key=cluster.file("third")).strip(), "v")
            for name in ("admin", "second"):
                cluster.cli("get", "k", key=cluster.file(name), exits=6)


class Upgrade(unittest.TestCase):
    def test_a_plain_cluster_becomes_an_encrypted_one_node_by_node(self):
        cluster = SecureCluster()
        self.addCleanup(cluster.close)
        keys = {i: node.options for i, node in cluster.nodes.items()}
        plain = {i: node.client for i, node in cluster.nodes.items()}
        for node in cluster.nodes.values():
            node.options = []
        cluster.start()

        def write_at_all(value):
            for i, endpoint in plain.items():
                with Client(endpoint) as client:
                    client.done("SET", key=f"k{i}", value=value, timeout_ms=19_000)
        write_at_all("plain")
        for step in ("allow", "prefer", "require"):
            for i, node in cluster.nodes.items():
                if step == "allow":
                    node.client = f"tcp://127.0.0.1:{free_ports(1)}"
                if step == "require":
                    plain[i] = f"ipc://{cluster.directory}/{i}.sock"
                node.options = [*keys[i], "--peer-encryption", step, "--plain-client", plain[i]]
                cluster.restart(i)
                write_at_all(step)
            self.assertEqual(cluster.cli("get", "k1").strip(), step)
            self.assertEqual("unauthenticated connections" in cluster.cli("status"), step != "require")
        self.assertEqual((cluster.directory / "1.sock").stat().st_mode & 0o777, 0o660)
        self.assertIn("role admin", cluster.cli("keys", "list", at=plain[1], exits=6))
        cluster.node(3).options = []
        cluster.restart(3)
        cluster.node(1).wait_for_line("refused a peer")


class Audit(unittest.TestCase):
    def test_the_files_outlive_the_log_and_a_crash(self):
        cluster = SecureCluster(options=SMALL_LOG)
        files = cluster.directory / "audit"
        cluster.node(1).options += ["--audit", files]

        def told(*words, at=1):
            text = cluster.cli("audit", "-o", "json", *words, at=cluster.node(at).client)
            return [(r["by"], r["what"], r["subject"]) for r in map(json.loads, text.splitlines())]

        with cluster, cluster.client(2, cluster.add("shop", "--write", "s")) as shop:
            first = shop.done("SET", key="s\t\\", value="private")["revision"]
            shop.ask("SET", key="s\t\\", value="no", if_revision=1)
            shop.ask("SET", key="denied", value="no")
            shop.done("TXN", **{"if": [{"key": "s1", "present": True}],
                                "then": [{"op": "SET", "key": "s1", "value": "no"}],
                                "else": [{"op": "SET", "key": "s2", "value": "private"}]})
            cluster.done(1, "DELETE", key="s2")
            by_shop = [("shop", "set", "s\t\\"), ("shop", "set", "s2")]
            self.assertEqual(told("--by", "shop", at=2), by_shop)
            cluster.node(1).kill()
            cluster.start(1)
            compact(cluster, 1, 2)
            self.assertEqual(told("--by", "shop"), by_shop)
            self.assertEqual(told("--by", "shop", "--since", first + 1), by_shop[1:])
            self.assertEqual(told("s2"), [by_shop[1], ("admin", "delete", "s2")])
            self.assertIn(("admin", "keys", "add shop: app, write s*"), told())
            self.assertEqual({what for _, what, _ in told("s2", at=2)}, {"gap"})
            cluster.kill_all()
            self.assertEqual(told("--by", "shop", "--audit", files), by_shop)
            self.assertNotIn("private", "".join(file.read_text() for file in files.iterdir()))


if __name__ == "__main__":
    unittest.main()
