# SPDX-License-Identifier: MPL-2.0
"""`raftbus import`: the dumps that other stores have made (dumps/make.sh), and an import that is
killed."""

import collections
import json
import subprocess
import unittest

import zmq

from harness.client import unpack
from harness.cluster import PROGRAM, ROOT, Cluster, free_ports
from harness.secure import SecureCluster

DUMPS = ROOT / "tests/system/dumps"
STRINGS = {b"colour": "grün".encode(), b"empty": b"", b"\0\xff": b"\xfe\n", b"int8": b"-7",
           b"int16": b"-3000", b"int32": b"2000000000", b"int64": b"9000000000",
           b"packed": b"abc" * 100, b"timed": b"soon"}


def raftbus(*words, data=None):
    return subprocess.run([PROGRAM, *map(str, words)], capture_output=True, input=data, timeout=120,
                          check=False)


def contents(client):
    return {key: value for key, value, _ in
            client.done("SCAN", prefix=b"", limit=10_000)["items"]}


class Dumps(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.cluster.wait_until_ready()
        cls.client = cls.enterClassContext(cls.cluster.client(1))

    def imported(self, store, file, *options):
        """The keys, and {key: reason} for what was not carried over."""
        self.client.ask_all([("DELETE", {"key": key}) for key in contents(self.client)])
        report = self.cluster.directory / "report"
        done = raftbus("import", "--from", store, "--report", report, "--accept-loss", *options,
                       "-e", self.cluster.node(1).client, data=(DUMPS / file).read_bytes())
        self.assertEqual(done.returncode, 0, done)
        lines = map(json.loads, report.read_text().splitlines())
        lost = {str(line["key"]): line["reason"] for line in lines}
        for reason in lost.values():
            self.assertIn(reason, done.stdout.decode())
        return contents(self.client), lost

    def with_a_time_to_live(self):
        lines = raftbus("export", "-e", self.cluster.node(1).client).stdout.splitlines()
        return {line["key"]: line["ttl_ms"] for line in map(json.loads, lines) if "ttl_ms" in line}

    def refused(self, store, data, words):
        done = raftbus("import", "--from", store, "--dry-run", data=data)
        self.assertEqual(done.returncode, 2, (data, done))
        self.assertRegex(done.stderr.decode(), f"(?s){words}.*nothing was written; ")

    def test_etcd(self):
        keys = {b"/app/colour": "grün".encode(), b"/app/empty": b"", b"/app/\xfe": b"\0\xff\n"}
        self.assertEqual(self.imported("etcd", "etcd-3.4.json"), (
            {**keys, b"/other": b"kvs"},
            {"/app/leader": "left out: the key has a lease (--ephemeral-ttl keeps it)"}))
        found, _ = self.imported("etcd", "etcd-3.4.json", "--ephemeral-ttl=1h", "--prefix=/app/")
        self.assertEqual(found, {**keys, b"/app/leader": b"me"})
        self.assertEqual(list(self.with_a_time_to_live()), ["/app/leader"])

    def test_zookeeper(self):
        found, lost = self.imported("zookeeper", "zookeeper-3.8.jsonl")
        self.assertEqual(found, {
            b"/app": b"", b"/app/a colour": "grün\n".encode(), b"/app/bytes": b"\0\xff",
            b"/app/fixed": b"read only", b"/app/job-0000000003": b"first", b"/app/null": b""})
        for path, words in [("/app/fixed", "ACL"), ("/app/leader", "ephemeral"),
                            ("/secret", "not allowed"), ("/zookeeper/quota", "ZooKeeper's own")]:
            self.assertIn(words, lost[path])

    def test_redis(self):
        kinds = {"list": ["list"], "set": ["numbers", "words", "large-set"], "stream": ["stream"],
                 "sorted set": ["ranks", "large-ranks"],
                 "hash": ["hash", "large-hash", "timed-hash", "large-timed-hash"]}
        expected = {key: f"left out: the value is a {kind}" for kind in kinds for key in kinds[kind]}
        expected |= {"": "left out: the key is empty", "expired": "left out: the key has expired",
                     "#!lua name=library": "left out: a library of functions",
                     "colour": "left out: the key is in database 3 (--database 3 imports that)"}
        for file in "redis-7.0.rdb", "redis-8.8.rdb", "valkey-9.1.rdb":
            with self.subTest(file):
                self.assertEqual(self.imported("redis", file), (STRINGS, expected))
        self.assertEqual(list(self.with_a_time_to_live()), ["timed"])
        self.assertEqual(self.imported("redis", "redis-7.0.rdb", "--database=3")[0],
                         {b"colour": b"blue"})
        _, lost = self.imported("redis", "redis-7.0.rdb", "--value-bytes-max=9")
        self.assertEqual({key for key in lost if "longer than" in lost[key]},
                         {"packed", "int32", "int64"})

    def test_if_absent_keeps_the_first_value_of_a_key(self):
        lines = b"".join(b'{"key": "twice", "value": "\\t%d"}\n' % value for value in range(2))
        done = raftbus("import", "--if-absent", "-e", self.cluster.node(1).client, data=lines)
        self.assertEqual(done.stdout, b"wrote 1 keys; 1 existed and were left alone\n")
        self.assertEqual(contents(self.client)[b"twice"], b"\t0")

    def test_wrong_input_is_named(self):
        etcd, tree, rdb = ((DUMPS / name).read_bytes() for name in
                           ("etcd-3.4.json", "zookeeper-3.8.jsonl", "redis-7.0.rdb"))
        self.refused("etcd", etcd[:-20], "cut short")
        self.refused("etcd", etcd.replace(b'"count":5', b'"count":9'), "5 of 9 keys")
        self.refused("etcd", etcd.replace(b"a3Zz", b"k*vs"), "not base64")
        self.refused("etcd", b"[]", "not from etcdctl")
        self.refused("zookeeper", tree[:tree.index(b'{"end')], "cut short")
        self.refused("zookeeper", b"Connecting to localhost:2181\n", "line 1: not JSON")
        self.refused("redis", etcd, "not an RDB file")
        self.refused("redis", rdb[:-20], "ends too early")
        self.refused("redis", rdb.replace(b"nameless", b"Nameless"), "checksum is wrong")
        self.refused("redis", b"REDIS0010\x63\x01k", '"k" has the unknown type 99')
        self.refused("redis", b"REDIS0010\0\x01k\x81" + b"\xff" * 8, "ends too early")
        self.refused("redis", b"REDIS0010\0\x01k\xc3\x02\x05\x20\x09", "compressed string")
        for end in b"", b",}", b"}}", b', "revision": }':
            self.refused("raftbus", b'{"key": "k", "value": "v"' + end, "not JSON")
        self.refused("raftbus", b'{"key": "k", "value": "%s"}' % (b"v" * (1 << 20 | 1)), "line 1")


class Interruptions(unittest.TestCase):
    def kill_an_import(self, file, node):
        """Passes ten transactions of 126 keys on to the node, and returns the next one."""
        with zmq.Context.instance().socket(zmq.ROUTER) as relay:
            relay.linger, relay.rcvtimeo = 0, 60_000
            relay.bind(endpoint := f"tcp://127.0.0.1:{free_ports(1)}")
            passed = set()
            with subprocess.Popen([PROGRAM, "import", file, "-e", endpoint, "-t", "30s",
                                   "--window=1"]) as first:
                while True:
                    *route, body = relay.recv_multipart()
                    if len((request := unpack(body)).get("then", [])) > 100:
                        passed.add(request["seq"])
                    if len(passed) > 10:
                        first.kill()
                        return body
                    node.send_body(body)
                    relay.send_multipart([*route, node.receive_frames()[1]])

    def test_each_line_is_written_once_and_in_order_though_import_and_leader_are_killed(self):
        keys, rounds = 3_000, 5
        with Cluster() as cluster:
            leader = cluster.wait_until_ready()
            file = cluster.directory / "lines"
            file.write_text("".join(f'{{"key": "k{key}", "value": "{value}"}}\n'
                                    for value in range(rounds) for key in range(keys)))
            watcher = self.enterContext(cluster.client(cluster.others(leader)[0]))
            late = self.kill_an_import(file, watcher)
            endpoints = ",".join(cluster.node(i).client for i in [leader, *cluster.others(leader)])
            watcher.done("WATCH", prefix=b"k", **{"from": 1})
            with subprocess.Popen([PROGRAM, "import", file, "-e", endpoints, "-t", "30s", "-o", "json",
                                   "--window=4"], stdout=subprocess.PIPE) as second:
                changes = [watcher.receive(60) for _ in range(keys)]
                cluster.node(leader).kill()
                told = json.loads(second.communicate(timeout=120)[0])
            self.assertEqual((told["written"], told["written_before"]), (keys * rounds - 1260, 1260))
            changes += [watcher.receive(60) for _ in range(keys * rounds - keys)]
            watcher.send_body(late)
            self.assertIs(watcher.receive().get("succeeded"), False, "it is written twice")
            values = collections.defaultdict(list)
            for change in changes:
                values[change["key"]].append(int(change["value"]))
            self.assertEqual({tuple(seen) for seen in values.values()}, {tuple(range(rounds))})
            self.assertEqual(watcher.done("SCAN", prefix=b".")["items"], [], "notes are left")

    def test_a_client_that_may_not_write_notes_is_warned(self):
        lines = b"".join(b'{"key": "app/%d", "value": ""}\n' % key for key in range(300))
        with SecureCluster(1) as cluster:
            cluster.add("app", "--read", "app/", "--write", "app/")
            command = ["import", "-e", cluster.node(1).client, "--key-file", cluster.file("app")]
            done = raftbus(*command, data=lines)
            self.assertEqual(done.stdout, b"wrote 300 keys\n")
            self.assertIn(b"cannot be resumed", done.stderr)
            done = raftbus(*command, "--notes", "app/notes/", data=lines)
            self.assertEqual(done.stdout, b"wrote 300 keys\n")
            self.assertRegex(done.stderr, rb"\Athis user may not start backups.*\n\Z")


if __name__ == "__main__":
    unittest.main()
