# SPDX-License-Identifier: MPL-2.0
"""The history of a key in the web UI contains all that `raftbus history` shows, however the history was cut."""

import json
import subprocess
import unittest
import urllib.request
from typing import Any

from harness.cluster import PATIENCE, Cluster, eventually, free_ports
from harness.commands import WithClusters


class KeyHistory(WithClusters):
    def serve(self, *options: object, size: int = 1) -> Cluster:
        """Starts a cluster and its web UI."""
        cluster = self.cluster(*options, size=size)
        command = self.command(cluster, "page", "--http", f"127.0.0.1:{free_ports(1)}")
        server = self.enterContext(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                                    stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(server.terminate)
        assert server.stdout
        self.site, _, ticket = server.stdout.readline().strip().partition("#")
        self.token = self.post(f"enter?{ticket}", {})
        return cluster

    def post(self, path: str, body: dict[str, Any]) -> Any:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(self.site + path, json.dumps(body).encode(), PATIENCE) as response:
            return json.load(response)

    def write(self, cluster: Cluster, *values: object) -> list[int]:
        return [self.done(cluster, "SET", key="colour", value=str(value))["revision"] for value in values]

    def shown(self, cluster: Cluster) -> tuple[list[int], int]:
        """Reads all pages. Returns the revisions of the changes, oldest first, and where the history begins."""
        revisions: list[int] = []
        while True:
            at = {"at": revisions[-1] - 1} if revisions else {}
            page = self.post(f"call?{self.token}", {"op": "history", "key": "colour", **at})
            self.assertTrue(page["ok"] and page["complete"], page)
            revisions += [change["revision"] for change in page["changes"]]
            if not page["more"]:
                break
        printed = subprocess.run(self.command(cluster, "history", "colour", "-o", "json"), capture_output=True,
                                 timeout=PATIENCE, check=False).stdout
        listed = [change["revision"] for change in json.loads(printed)]
        self.assertEqual(revisions[:len(listed)], listed)
        return revisions[::-1], page["from"]

    def test_changes_after_a_compaction_are_shown(self) -> None:
        cluster = self.serve("--history", "1h", size=3)
        self.done(cluster, "SET", key="other", value="compacted")
        floor = self.done(cluster, "SET", key="other", value="")["revision"]
        self.done(cluster, "COMPACT", revision=floor)
        written = self.write(cluster, "red", "blue")
        self.assertEqual(self.shown(cluster), (written, floor - 1))  # HISTORY also knows what the floor replaced.

    def test_the_value_before_the_floor_ends_the_last_page(self) -> None:
        cluster = self.serve("--history", "1h")
        written = self.write(cluster, *range(50))
        self.done(cluster, "COMPACT", revision=written[5])
        self.assertEqual(self.shown(cluster), (written[4:], written[5] - 1))

    def test_without_a_history_the_log_reaches_back_to_the_floor(self) -> None:
        cluster = self.serve()
        written = self.write(cluster, *range(50))
        self.assertEqual(self.shown(cluster), (written, 1))
        self.done(cluster, "COMPACT", revision=written[5])
        self.assertEqual(self.shown(cluster), (written[5:], written[5]))

    def test_a_deleted_key_has_a_history_until_it_is_compacted(self) -> None:
        cluster = self.serve()
        written = [*self.write(cluster, "red"), self.done(cluster, "DELETE", key="colour")["revision"]]
        self.assertEqual(self.shown(cluster), (written, 1))
        floor = self.done(cluster, "NO-OP")["revision"]
        self.done(cluster, "COMPACT", revision=floor)
        self.assertEqual(self.shown(cluster)[0], [])

    def test_the_history_restarts_with_a_new_incarnation(self) -> None:
        cluster = self.serve("--history", "1h")
        self.write(cluster, "red", "green")
        self.cli(cluster, "restore", "--volumes")
        written = self.write(cluster, "blue", "black")
        self.assertEqual(self.shown(cluster)[0][-2:], written)

    def test_a_value_older_than_the_log_precedes_the_later_changes(self) -> None:
        cluster = self.serve()
        written = self.write(cluster, "red")

        def log_is_cut() -> bool:
            self.done(cluster, "SET", key="filler", value="x" * 500_000)
            self.done(cluster, "SNAPSHOT")
            return bool(cluster.status(1)["first"] > written[0])
        eventually(log_is_cut, "the log no longer contains the first write")
        self.done(cluster, "NO-OP")
        self.cli(cluster, "config", "set", "history", "1h")
        written += self.write(cluster, "blue")
        self.assertEqual(self.shown(cluster)[0], written)


if __name__ == "__main__":
    unittest.main()
