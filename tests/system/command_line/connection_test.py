# SPDX-License-Identifier: MPL-2.0
"""Which cluster a command uses: its configuration file, and endpoints that lead to several clusters."""

import json
import os
import shutil
import subprocess
import unittest

from harness.cluster import PATIENCE, PROGRAM, eventually
from harness.commands import WithClusters
from harness.secure import SecureCluster

NOBODY = 65534


class Connection(WithClusters):
    def test_an_unreadable_configuration_is_refused(self):
        endpoint = self.cluster().node(1).client
        config = self.home / "user/raftbus/config"
        config.parent.mkdir(parents=True)
        config.write_text(f"endpoints = {endpoint}\n")
        self.home.chmod(0o755)
        program = shutil.copy(PROGRAM, self.home)  # The user may have no access to the build.

        def write(unreadable, *words):
            unreadable.chmod(0)
            done = subprocess.run([program, "set", "k", "v", *words], capture_output=True, text=True, check=False,
                                  env={"XDG_CONFIG_HOME": str(self.home / "user")}, timeout=PATIENCE,
                                  **{"user": NOBODY, "group": NOBODY} if os.geteuid() == 0 else {})
            unreadable.chmod(0o755)
            return done.returncode, f"cannot read {config}" in done.stderr

        for path in config, config.parent:
            self.assertEqual(write(path, "-e", endpoint), (2, True), path)
        self.assertEqual(write(self.home / "user"), (2, True))
        self.assertEqual(write(self.home / "user", "-e", endpoint), (0, False))

    def test_status_and_check_report_two_clusters(self):
        one, other = (self.cluster().node(1).client for _ in range(2))
        for words, code in (["status"], 2), (["check", "ready"], 1):
            done = subprocess.run([PROGRAM, *words, "-e", f"{one},{other}", "-t", "20s"], capture_output=True,
                                  text=True, check=False)
            self.assertEqual(done.returncode, code, done)
            self.assertRegex(done.stdout + done.stderr, f"{other.removeprefix('tcp://')}.* belongs to")

    def test_the_shell_sends_no_write_to_a_stranger(self):
        own, other = self.cluster(), self.cluster()
        other.node(1).kill()
        with subprocess.Popen([PROGRAM, "shell", "-e", f"{own.node(1).client},{other.node(1).client}"], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as shell:
            print("set first 1", file=shell.stdin, flush=True)
            eventually(lambda: self.contents(own), "the first write has arrived")
            own.node(1).kill()
            other.start()
            other.wait_until_ready()
            self.assertIn("belongs to another cluster", shell.communicate("set second 2\n", PATIENCE)[1])
        self.assertEqual(self.contents(other), {})

    def test_the_shell_repeats_no_refusal_whose_cause_is_gone(self):
        cluster = self.enterContext(SecureCluster(1))
        cluster.add("shop", "--write", "shop/")
        node = cluster.node(1)
        self.stop(cluster)
        subprocess.run([PROGRAM, "recover", node.data, "--yes"], capture_output=True, check=True)
        cluster.__enter__()
        with subprocess.Popen([PROGRAM, "shell", "-e", node.client, "--key-file", cluster.file("shop")], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as shell:
            print("set shop/a 1", file=shell.stdin, flush=True)
            self.assertIn("suspended", shell.stderr.readline())
            cluster.cli("keys", "resume", "shop")
            shell.communicate("set shop/b 2\n", PATIENCE)
        self.assertTrue(cluster.done(1, "GET", key="shop/b")["found"])

    def test_top_shows_no_stranger_but_follows_a_successor(self):
        own, other = self.cluster(), self.cluster()
        self.cli(own, "backup", self.file)
        other.node(1).kill()
        reports = self.home / "reports"
        endpoints = f"{own.node(1).client},{other.node(1).client}"
        with reports.open("w") as output:
            top = self.enterContext(subprocess.Popen(
                [PROGRAM, "top", "-e", endpoints, "-o", "json", "-n", "9999", "--every", "200ms"], stdout=output))
        self.addCleanup(top.kill)

        def later_state():
            """Skips the look that may be under way."""
            seen = reports.read_text().count("\n")
            eventually(lambda: reports.read_text().count("\n") > seen + 1, "top reports")
            return json.loads(reports.read_text().split("\n")[seen + 1])["diagnosis"]["state"]

        self.assertNotEqual(later_state(), "down")
        own.node(1).kill()
        other.start()
        other.wait_until_ready()
        self.assertEqual(later_state(), "down")
        self.cli(other, "restore", self.file, "--successor")
        eventually(lambda: later_state() != "down", "top shows the successor")

    def test_top_names_a_stranger_at_the_address_of_a_member(self):
        cluster, reports = self.cluster(), self.home / "reports"
        with reports.open("w") as output:
            top = self.enterContext(subprocess.Popen(
                [PROGRAM, "top", "-e", cluster.node(1).client, "-n", "9999", "--every", "200ms"], stdout=output))
        self.addCleanup(top.kill)
        eventually(reports.read_text, "top reports")
        cluster.node(1).kill()
        shutil.rmtree(cluster.node(1).data)
        cluster.start()
        eventually(lambda: "another cluster" in reports.read_text(), "top names the stranger")

    def test_a_recovery_names_all_predecessors(self):
        cluster, ids = self.cluster(), []
        for _ in range(2):
            ids.append(cluster.status(1)["cluster"])
            self.stop(cluster)
            subprocess.run([PROGRAM, "recover", cluster.node(1).data, "--yes"], capture_output=True, check=True)
            cluster.start()
            self.done(cluster, "NO-OP")
            self.assertEqual(cluster.status(1)["predecessors"], ids)
        for invalid in "", "production", f"{ids[0]},":
            self.assertEqual(cluster.ask(1, "INCARNATE", succeeds=invalid)["error"], "BAD_REQUEST")

    def test_a_restore_names_predecessors_only_for_a_successor(self):
        old, ids = self.cluster(), []
        for _ in range(2):
            ids.append(old.status(1)["cluster"])
            self.cli(old, "backup", self.file, "--force")
            old, staging = self.cluster(), self.cluster()
            self.cli(old, "restore", self.file, "--successor")
            self.cli(staging, "restore", self.file)
            self.assertEqual([cluster.status(1).get("predecessors") for cluster in (old, staging)], [ids, None])


if __name__ == "__main__":
    unittest.main()
