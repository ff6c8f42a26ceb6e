# SPDX-License-Identifier: MPL-2.0
"""A base for tests that run commands against clusters of their own."""

import json
import pathlib
import subprocess
import tempfile
import unittest
from typing import Any

from harness.cluster import PROGRAM, Cluster, Node, eventually

HOUR_MS = 3_600_000
NOT_EXECUTED, UNANSWERED = 4, 5  # These are exit codes.


def refusal_without_quorum(node: Node, *words: object) -> str:
    """Runs a command that the node refuses at its deadline, and returns the error.

    A node that is stalled at that moment gives no answer at all, so the command is repeated until the node answers.
    """
    def answered() -> subprocess.CompletedProcess[str] | None:
        done = subprocess.run([PROGRAM, *map(str, words), "-e", node.client, "-t", "2s"], capture_output=True,
                              text=True, timeout=120, check=False)
        return None if done.returncode == UNANSWERED else done

    done = eventually(answered, "the node answers before the deadline")
    assert done.returncode == NOT_EXECUTED, done
    return str(done.stderr)


class WithClusters(unittest.TestCase):
    def setUp(self) -> None:
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.home / "backup.rbb"

    def cluster(self, *options: object, size: int = 1) -> Cluster:
        """A running cluster that has agreed on its version."""
        cluster = self.enterContext(Cluster(size, [str(option) for option in options]))
        cluster.wait_until_ready()
        cluster.wait_for_version()
        return cluster

    def done(self, cluster: Cluster, op: str, at: int = 1, **fields: Any) -> dict[str, Any]:
        with cluster.client(at) as client:
            return client.done(op, timeout_ms=19_000, **fields)

    def command(self, cluster: Cluster, *words: object) -> list[str]:
        endpoints = ",".join(node.client for node in cluster.nodes.values())
        patience = [] if "-t" in words else ["-t", "20s"]
        return [PROGRAM, *map(str, words), "-e", endpoints, *patience]

    def cli(self, cluster: Cluster, *words: object, exits: int = 0) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(self.command(cluster, *words), capture_output=True, text=True, timeout=120,
                              stdin=subprocess.DEVNULL, check=False, umask=0o022)
        self.assertEqual(done.returncode, exits, done)
        return done

    def stop(self, cluster: Cluster, number: int = 1) -> None:
        cluster.node(number).terminate()
        self.assertEqual(cluster.node(number).process.wait(60), 0)

    def contents(self, cluster: Cluster) -> dict[bytes, bytes]:
        """All keys but the notes of mirrors and imports."""
        found: dict[bytes, bytes] = {}
        while True:
            page = self.done(cluster, "SCAN", start=max(found) + b"\0" if found else b"", end=b"\xff" * 300)
            found |= {key: value for key, value, _ in page["items"]}
            if not page["more"]:
                return {key: value for key, value in found.items() if not key.startswith(b".raftbus/")}

    def ttls(self, cluster: Cluster) -> dict[str, int]:
        lines = map(json.loads, self.cli(cluster, "export").stdout.splitlines())
        return {line["key"]: line["ttl_ms"] for line in lines if "ttl_ms" in line}

    def leases(self, cluster: Cluster) -> dict[int, tuple[int, int]]:
        """The time to live and the number of keys of each lease."""
        return {one["lease"]: (one["ttl_ms"], one["keys"]) for one in self.done(cluster, "LEASES")["leases"]}

    def token(self, cluster: Cluster) -> int:
        return self.done(cluster, "NO-OP")["revision"]
