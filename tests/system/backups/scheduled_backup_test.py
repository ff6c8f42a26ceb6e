# SPDX-License-Identifier: MPL-2.0
"""Backups that a node writes on a schedule, and the metrics of backups and archives."""

import time
import unittest

from harness.cluster import PROGRAM, Cluster, eventually
from observability.metrics_test import figure, run, with_http
from harness.secure import SecureCluster
from raft.snapshot_test import SMALL, write_many


class ScheduledBackups(unittest.TestCase):
    def start(self, cluster, every):
        self.cluster, self.node, self.folder = with_http(cluster), cluster.node(1), cluster.directory / "backups"
        self.node.options += ["--backup-dir", self.folder, "--backup-every", every, "--backup-keep", "2"]
        self.enterContext(cluster)
        return eventually(self.files, "the first backup exists")[0]

    def files(self):
        return sorted(self.folder.glob("*.rbb"))

    def test_a_secured_node_keeps_its_newest_backups_and_they_restore(self):
        first = self.start(SecureCluster(1), "1s")
        self.assertTrue(first.name.startswith(self.cluster.status(1)["cluster"] + "-n1-"))
        content = first.read_bytes()
        kept = [self.folder / name for name in (first.name.replace("-n1-", "-n2-"), first.name + ".copy",
                                                first.name.replace("-n1-2", "-n1-9"), "0" * 16 + first.name[16:])]
        for file in kept:
            file.write_bytes(content)
        large = b"x" * 900_000
        for key in "abc":
            revision = self.cluster.done(1, "SET", key=key, value=large)["revision"]
        eventually(lambda: self.node.log.read_text().count(f"of revision {revision} ") >= 3, "three more backups")
        self.node.terminate()
        self.assertEqual(self.node.process.wait(), 0)
        own = sorted(set(self.folder.iterdir()) - set(kept))
        self.assertTrue(all(file.exists() for file in kept))
        self.assertEqual([file.stat().st_mode & 0o777 for file in own], [0o600, 0o600])
        with Cluster(1) as other:
            code, said = run(PROGRAM, "restore", own[-1], "-e", other.node(1).client, "--wait-ready", "30s",
                             "--without", "authentication")
            self.assertEqual(code, 0, said)
            self.assertEqual(other.ask(1, "GET", key="c")["value"], large)

    def test_a_restart_keeps_the_schedule_and_the_metrics(self):
        first = self.start(Cluster(1), "1h")
        made = eventually(lambda: figure(self.node, "backup_last_success_timestamp_seconds"), "it is measured")
        self.node.wait_for_line("wrote and verified")
        self.node.kill()
        self.cluster.start()
        eventually(lambda: figure(self.node, "backup_last_success_timestamp_seconds") == made, "the file is found")
        self.assertEqual(figure(self.node, "backup_size_bytes"), first.stat().st_size)
        self.assertEqual(self.node.log.read_text().count("wrote and verified"), 1)
        self.node.kill()
        first.write_bytes(b"")
        self.cluster.start()
        eventually(lambda: self.node.log.read_text().count("wrote and verified") == 2, "the empty file does not count")

    def test_a_backup_that_was_damaged_meanwhile_is_replaced_after_a_restart(self):
        self.start(Cluster(1), "1h")
        for done, offset in enumerate((0, 2_000), 1):  # The header and the state have separate checks.
            eventually(lambda: self.node.log.read_text().count("wrote and verified") == done, "a backup is written")
            self.node.kill()
            content = bytearray(self.files()[-1].read_bytes())
            content[offset] ^= 1
            self.files()[-1].write_bytes(content)
            self.cluster.start()
        eventually(lambda: self.node.log.read_text().count("wrote and verified") == 3, "a backup is written")
        self.assertEqual(self.node.log.read_text().count("the newest backup does not count"), 2)
        self.assertEqual(run(PROGRAM, "backup", "--verify", self.files()[-1])[0], 0)

    def newest_has(self, key):
        return key in run(PROGRAM, "export", "--backup", self.files()[-1])[1]

    def test_a_restore_and_an_import_are_backed_up_at_once(self):
        self.start(Cluster(3), "1h")
        source, lines = self.cluster.directory / "source.rbb", self.cluster.directory / "keys.jsonl"
        with Cluster(1) as old, old.client(1) as client:
            client.done("SET", key="restored", value="1")
            self.assertEqual(run(PROGRAM, "backup", source, "-e", old.node(1).client)[0], 0)
        other_node = self.cluster.node(2).client
        self.assertEqual(run(PROGRAM, "restore", source, "--keep-revisions", "-e", other_node)[0], 0)
        eventually(lambda: self.newest_has("restored"), "the newest backup has the restored key")
        lines.write_text('{"key": "imported", "value": "2"}\n')
        self.assertEqual(run(PROGRAM, "import", lines, "--keep-revisions", "-e", other_node)[0], 0)
        eventually(lambda: self.newest_has("imported"), "the newest backup has the imported key")

    def test_a_series_of_imports_keeps_the_backup_from_before_them(self):
        first = self.start(Cluster(1), "1h")
        lines = self.cluster.directory / "keys.jsonl"
        for key in "one", "two", "three":
            newest = self.files()[-1].stat().st_mtime
            eventually(lambda newest=newest: time.time() > newest + 1, "the next file gets another name")
            lines.write_text(f'{{"key": "{key}", "value": ""}}\n')
            self.assertEqual(run(PROGRAM, "import", lines, "--keep-revisions", "-e", self.node.client)[0], 0)
            eventually(lambda key=key: self.newest_has(key) and len(self.files()) == 2, "the import is backed up")
        self.assertEqual(self.files()[0], first)

    def test_a_node_notices_a_restore_that_it_has_missed(self):
        self.start(Cluster(1), "1h")
        self.node.kill()
        with_backups, self.node.options = self.node.options, self.node.options[:-6]
        self.cluster.start()
        with self.cluster.client(1) as client:
            client.done("SET", key="restored", value="1")
        self.assertEqual(run(PROGRAM, "restore", "--volumes", "-e", self.node.client)[0], 0)
        self.node.terminate()
        self.node.process.wait()
        self.node.options = with_backups
        self.cluster.start()
        eventually(lambda: self.newest_has("restored"), "the newest backup has the key")

    def test_a_node_notices_a_restore_that_it_applies_after_its_first_check(self):
        self.start(Cluster(3), "1h")
        self.node.kill()
        with self.cluster.client(2) as client:
            client.done("SET", key="restored", value="1")
        self.assertEqual(run(PROGRAM, "restore", "--volumes", "-e", self.cluster.node(2).client)[0], 0)
        for other in 2, 3:
            self.cluster.node(other).kill()
        self.cluster.start(1)
        eventually(lambda: figure(self.node, "backup_last_success_timestamp_seconds"), "the old backup is found")
        self.cluster.start(2, 3)
        eventually(lambda: self.newest_has("restored"), "the newest backup has the key")
        self.assertEqual(figure(self.node, "backup_failures_total"), 0)

    def test_an_unusable_directory_does_not_keep_a_node_from_starting(self):
        with with_http(Cluster(1, options=["--backup-dir", "/dev/null/backups"])) as cluster:
            cluster.wait_until_ready()
            eventually(lambda: figure(cluster.node(1), "backup_failures_total"), "an attempt has failed")
            advice = "cannot use /dev/null/backups: Not a directory; --backup-dir must be"
            eventually(lambda: advice in cluster.node(1).log.read_text(), "the log names the cause")

    def test_a_failure_is_counted_and_retried_while_the_node_serves(self):
        self.start(Cluster(1), "1s")
        self.node.pause()
        self.folder.rename(self.cluster.directory / "moved")
        self.folder.touch()
        self.node.resume()
        eventually(lambda: figure(self.node, "backup_failures_total"), "an attempt has failed")
        self.assertTrue(self.cluster.ask(1, "NO-OP")["ok"])
        self.folder.unlink()
        eventually(self.files, "the next attempt succeeds")

    def test_mistakes_are_refused_at_the_start(self):
        cluster = Cluster(1)
        self.addCleanup(cluster.close)
        usable = ["--backup-dir", cluster.directory]
        for options, says in ((["--backup-every", "1h"], "needs --backup-dir"),
                              ([*usable, "--backup-every", "6"], "has no unit"),
                              ([*usable, "--backup-every", "0s"], "from 1s"),
                              ([*usable, "--backup-keep", "0"], "backup-keep")):
            code, said = run(*cluster.node(1).command(cluster.peers, options))
            self.assertEqual(code, 2)
            self.assertIn(says, said)


class ArchiveMetrics(unittest.TestCase):
    def test_a_snapshot_leaves_a_gap(self):
        cluster = with_http(Cluster(options=SMALL))
        for node in cluster.nodes.values():
            node.options += ["--archive", cluster.directory / f"archive{node.number}"]
        with cluster:
            leader = cluster.wait_until_ready()
            behind = cluster.node(cluster.others(leader)[0])
            cluster.ask(behind.number, "SET", key="k", value="")
            cluster.wait_until_equal()
            behind.terminate()
            behind.process.wait()
            with cluster.client(leader) as client:
                write_many(client, 10_000)
            eventually(lambda: cluster.status(leader)["first"] > 5000, "the leader has compacted its log")
            cluster.kill_all()  # The leader still has the entries in memory.
            cluster.start()
            cluster.wait_until_ready()
            cluster.wait_until_equal()
            cluster.ask(behind.number, "SET", key="k", value="")
            eventually(lambda: figure(behind, "archive_gaps_total") == 1, "the gap is counted")
            eventually(lambda: figure(behind, "archive_lag_entries") == 0, "the archive is written")
            self.assertEqual(figure(cluster.node(leader), "archive_gaps_total"), 0)
            with cluster.client(behind.number) as client:
                for jump in range(1, 21):
                    client.done("INCARNATE", above=jump * 10**9, skip_only=True)
                    self.assertLess(figure(behind, "archive_lag_entries"), 1_000)


if __name__ == "__main__":
    unittest.main()
