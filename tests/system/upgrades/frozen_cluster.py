# SPDX-License-Identifier: MPL-2.0
"""The cluster of a fixture, which freeze.py runs with a release and frozen_data_test.py with today's program.

Owns: the addresses, the options, and how the state of each kind of cluster is read. Must not know: the workload.
"""

import contextlib
import errno
import json
import os
import pathlib
import socket
import subprocess

from etcd_api.etcd_port import JsonClient
from harness.client import Client, NoAnswer
from harness.cluster import Cluster, Node, eventually
from harness.secure import read_key

FIXTURES = pathlib.Path(__file__).with_name("fixtures")
# "secured" has key files, "machine" runs the counter machine, and "etcd" runs `raftbus etcd` with passwords.
KINDS = ("store", "secured", "machine", "etcd")
# The roles of the three nodes. All three were killed.
LEADER = 1  # It has flushed every committed command, and alone holds the uncommitted tail.
FOLLOWER = 2  # It holds every committed command, and has flushed only when a deletion or the keyring forced it to.
LAGGING = 3  # It has flushed the first round of the workload, and its log ends after the second of four rounds.
ABSENT = 4  # At version 3, the cluster also has this learner, which has never started.

_TEMPORARY_ERRORS = ("NO_LEADER", "TIMEOUT", "BUSY")


def has_archive(kind, version):
    """The first release had neither an archive nor a history, and neither of them records a user's machine."""
    return version > 1 and kind != "machine"


class EtcdUser(JsonClient):
    """A client of the JSON gateway. The password of each user is the user's name."""

    def __init__(self, address, name=None):
        super().__init__(address)
        self._headers = {}
        if name:
            self._headers = {"Authorization": self.auth("authenticate", name=name, password=name)["token"]}

    def raw(self, path, body=None, headers=None):
        return super().raw(path, body, self._headers)

    def auth(self, path, **fields):
        """The names in these requests are text, not bytes, so this method encodes nothing."""
        status, response = self.raw(f"/v3/auth/{path}", json.dumps(fields))
        assert status == 200, f"{path}: {response}"
        return response


class FrozenNode(Node):
    def __init__(self, number, directory, host, kind):
        super().__init__(number, directory, 0)
        port = 7000 + 10 * number
        self.kind, self.election_ms = kind, 300
        self.client, self.peer = f"tcp://{host}:{port}", f"tcp://{host}:{port + 1}"
        if kind == "etcd":
            self.client, self.peer = f"ipc://{self.data}/sockets/client", f"http://{host}:{port + 1}"
            self.etcd = f"{host}:{port}"
        # Every release and `raftbus etcd` read their options from variables.
        self.environment = {"RAFTBUS_SEGMENT_BYTES": "1MiB", "RAFTBUS_DISK_RESERVE": "0"}

    def command(self, peers, options=()):
        if self.kind == "etcd":
            return [self.program, "etcd", "--name", str(self.number), "--data-dir", str(self.data),
                    "--listen-client-urls", f"http://{self.etcd}", "--advertise-client-urls", f"http://{self.etcd}",
                    "--listen-peer-urls", self.peer, "--initial-advertise-peer-urls", self.peer,
                    "--initial-cluster", peers, "--heartbeat-interval", "50",
                    "--election-timeout", str(self.election_ms), "--bcrypt-cost", "4",
                    "--quota-backend-bytes", "1000000", *options]
        keys = ["--keys", str(self.data.parent / f"keys/n{self.number}.key")] if self.kind == "secured" else []
        return [self.program, "node", "--id", str(self.number), "--data", str(self.data), "--peers", peers,
                "--client", self.client, "--election-timeout", f"{self.election_ms}ms-{2 * self.election_ms}ms",
                *keys, *options]


class FrozenCluster(Cluster):
    """Nodes that have not started. A context manager.

    The data directories record the members' addresses, so the nodes cannot choose free ports. Each kind and cluster
    version has a loopback address of its own instead, and a second user of that address waits for the first.
    """

    def __init__(self, kind, version, program, size=3):
        super().__init__(size)
        self.kind, self.program = kind, program
        self._host = f"127.77.{version}.{KINDS.index(kind) + 1}"
        self._lock = socket.socket(socket.AF_UNIX)
        self.nodes = {i: self.new_node(i) for i in self.nodes}
        self.peers = ",".join(f"{node.number}={node.peer}" for node in self.nodes.values())

    def new_node(self, number):
        node = FrozenNode(number, self.directory, self._host, self.kind)
        node.program = self.program
        return node

    def __enter__(self):
        eventually(self._try_lock, f"no other process uses {self._host}", seconds=600)
        return self

    def __exit__(self, *exception):
        with self._lock:
            super().__exit__(*exception)

    def _try_lock(self):
        try:
            self._lock.bind(f"\0raftbus-fixture-{self._host}")
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            return False
        return True

    def keep_past(self):
        """Gives the node LEADER a history and an archive from its next start on."""
        self.node(LEADER).environment |= {"RAFTBUS_HISTORY": "1GiB", "RAFTBUS_ARCHIVE": str(self.directory / "archive")}

    def key_file(self, user="admin"):
        return self.directory / f"keys/{user}.key" if self.kind == "secured" else None

    def client(self, number, user="admin"):
        file = self.key_file(user)
        return Client(self.node(number).client, key=file and read_key(file))

    def cli(self, *words, at=LEADER):
        done = subprocess.run([self.program, *map(str, words), "-e", self.node(at).client, "-t", "30s"],
                              env={**os.environ, "RAFTBUS_KEY": str(self.key_file() or "none")},
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == 0, f"{words} exits with {done.returncode}: {done.stdout}{done.stderr}"

    def answer(self, at, /, op, **fields):
        """Repeats the request through starts and elections, and returns the first reply that is final."""
        def attempt():
            assert self.node(at).runs(), self.node(at).log_tail()
            with contextlib.suppress(NoAnswer), self.client(at) as client:
                reply = client.ask(op, seconds=4, timeout_ms=3000, **fields)
                return reply.get("error") not in _TEMPORARY_ERRORS and reply
        return eventually(attempt, lambda: f"node {at} answers {op}: {self.describe()}")

    def done(self, at, /, op, **fields):
        reply = self.answer(at, op, **fields)
        assert reply["ok"], f"{op} {fields}: {reply}"
        return reply

    def keys(self, number, **fields):
        """Returns the value and the revision of each key, apart from the notes of raftbus's own commands."""
        page = self.done(number, "SCAN", prefix="", **fields)
        assert not page["more"], "the keys of a fixture fit into one page"
        return {key.decode(): [value.decode(), revision] for key, value, revision in page["items"]
                if not key.startswith(b".raftbus/")}

    def state(self, number):
        """Returns what the node reports of the data, in the types of JSON."""
        state = {"keys": self.keys(number)}
        if self.kind == "machine":
            state["machine"] = {question: self.done(number, "QUERY", value=question)["value"].decode()
                                for question in ("total", "additions", "ballast")}
        return state

    def flushed(self, number):
        """Starts one node without a quorum, so that it commits nothing, and returns the position of its state."""
        self.start(number)
        status = self.done(number, "STATUS")
        return {"applied": status["applied"], "digest": status["digest"]}

    def etcd_range(self, number):
        """Returns the response to a Range of all keys, which has their create revisions, versions and leases."""
        def attempt():
            with contextlib.suppress(OSError, AssertionError), EtcdUser(self.node(number).etcd, "root") as root:
                return root.done("kv/range", key="\0", range_end="\0")
        return eventually(attempt, lambda: f"root logs in and reads: {self.log_tails()}")


def outcome(reply):
    """Returns the part of a reply that a retry in the same session must get again, whatever the release."""
    return {field: reply[field] for field in ("ok", "error", "revision", "deleted", "succeeded") if field in reply}
