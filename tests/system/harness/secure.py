# SPDX-License-Identifier: MPL-2.0
"""A cluster with keys, and what its admin does.

Owns: the key files. Must not know: what is asked with them.
"""

import pathlib
import subprocess
import threading

import zmq

from harness.client import Client
from harness.cluster import PROGRAM, Cluster, eventually


def read_key(path):
    return dict(line.split(None, 1) for line in pathlib.Path(path).read_text().splitlines())


class SecureCluster(Cluster):
    def __init__(self, size=3, options=(), spares=0):
        super().__init__(size, options, spares)
        self.key_file = self.file("admin")
        self.cli("keys", "init", self.key_file.parent, "--nodes", size, key="none")
        self.key = read_key(self.key_file)
        for i, node in self.nodes.items():
            node.options = ["--keys", str(self.file(f"n{i}"))]

    def __enter__(self):
        self.start()
        self.wait_until_ready()
        for i in self.nodes:
            self.done(i, "KEYS")
        return self

    def file(self, name):
        return self.directory / "keys" / f"{name}.key"

    def client(self, number, key=None):
        return Client(self.nodes[number].client, key=key or self.key)

    def done(self, at, op, **fields):
        with self.client(at) as client:
            return client.done(op, timeout_ms=19_000, **fields)

    def cli(self, *words, key=None, exits=0, at=None):
        """What the command prints, on stdout if it succeeds and on stderr if not."""
        endpoints = at or ",".join(node.client for node in self.nodes.values())
        done = subprocess.run(
            [PROGRAM, "-e", endpoints, "-t", "20s", "--key-file", key or self.key_file, *map(str, words)],
            capture_output=True, text=True, timeout=60, check=False)
        if done.returncode != exits:
            raise AssertionError(f"{words} exits with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stderr if exits else done.stdout

    def add(self, name, *options):
        self.cli("keys", "add", name, *options, "--out", self.file(name))
        return read_key(self.file(name))

    def unknown_key(self):
        public, secret = zmq.curve_keypair()
        return {**self.key, "public": public.decode(), "secret": secret.decode()}

    def save(self, name, key):
        self.file(name).write_text("".join(f"{word} {value}\n" for word, value in key.items()))
        self.file(name).chmod(0o600)
        return self.file(name)

    def restart(self, number):
        self.node(number).terminate()
        self.node(number).process.wait()
        self.start(number)


class Flawless:
    """A writer at each node, none of whose requests may fail. Each takes up the key file anew after
    some writes. A context manager."""

    def __init__(self, cluster, key_file):
        self._stop = threading.Event()
        self._failures = []
        self._rounds = dict.fromkeys(cluster.nodes, 0)
        self._threads = [threading.Thread(target=self._write, args=(cluster, i, key_file))
                         for i in cluster.nodes]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        for thread in self._threads:
            thread.join()
        if self._failures:
            raise self._failures[0]

    def wait_for_more(self):
        before = dict(self._rounds)
        eventually(lambda: self._failures or all(self._rounds[i] > n + 1 for i, n in before.items()),
                   "every writer gets on")

    def _write(self, cluster, at, key_file):
        try:
            while not self._stop.is_set():
                with cluster.client(at, read_key(key_file)) as client:
                    for _ in range(10):
                        client.done("SET", key=f"load/{at}", value="v", timeout_ms=19_000)
                        client.done("GET", key=f"load/{at}", timeout_ms=19_000)
                        self._stop.wait(0.005)
                self._rounds[at] += 1
        except Exception as failure:  # told to the test on the way out
            self._failures.append(failure)
