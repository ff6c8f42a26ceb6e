# SPDX-License-Identifier: MPL-2.0
"""LEASE_DURATION in a configuration file, and the command line's wait for the failover that it causes."""

import re
import subprocess
import unittest

from harness.cluster import PATIENCE, PROGRAM, Cluster, eventually
from process.configuration_test import InDirectory


class Unit(InDirectory):
    def lease(self, content):
        return re.search(r"^lease-duration = (\S+)", self.printed(content), re.MULTILINE)[1]

    def test_a_small_number_counts_seconds(self):
        for content, lease in [("[DEFAULT]\nLEASE_DURATION = 5\n", "5s"), ("[DEFAULT]\nLEASE_DURATION: 5\n", "5s"),
                               ("lease_duration:1 ; a=b", "1s"), ('LEASE_DURATION : "2.5"', "2.5s"),
                               ("LEASE_DURATION = 29", "29s"), ("LEASE_DURATION = 5\nheartbeat = 4", "5s"),
                               ("LEASE_DURATION = 5\nelection-timeout = 6s-7s", "5s")]:
            with self.subTest(content):
                self.assertEqual(self.lease(content), lease)
        self.assertIn("election-timeout = 5110ms-5620ms", self.printed("LEASE_DURATION = 5"))

    def test_a_large_number_is_refused_with_both_spellings(self):
        for content, number in ("LEASE_DURATION = 30", 30), ("LEASE_DURATION: 250", 250):
            self.assertRegex(self.printed(content, exits=2), f"{number}ms .* {number}s ")
        for lease in "30s", "30ms":
            self.assertEqual(self.lease(f"LEASE_DURATION = {lease}"), lease)

    def test_nothing_else_is_guessed(self):
        for content, message in [("LEASE_DURATION = 5ms", "longer than the heartbeat"),
                                 ("LEASE_DURATION = 30ms\nheartbeat = 50", "longer than the heartbeat"),
                                 ("LEASE_DURATION = 0", "not a lease"), ("HEARTBEAT: 5", "name = value"),
                                 ("LEASE_DURATION = 5\nelection-timeout = 300-600", "read as seconds")]:
            with self.subTest(content):
                self.assertIn(message, self.printed(content, exits=2))
        self.write("node.conf", "LEASE_DURATION = 7")
        self.assertIn("write 5s", self.raftbus("node", "--config", "node.conf", "--lease-duration", "5",
                                               "--print-config", exits=2))


class DefaultTimeout(unittest.TestCase):
    def start(self, cluster, *words, typed=""):
        endpoints = ",".join(node.client for node in cluster.nodes.values())
        process = self.enterContext(subprocess.Popen(
            [PROGRAM, *words, "-e", endpoints], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(process.kill)
        process.stdin.write(typed)
        process.stdin.close()
        return process

    def test_it_outlasts_a_failover_and_an_explicit_timeout_does_not(self):
        cluster = self.enterContext(Cluster(options=["--lease-duration", "6s"]))
        eventually(lambda: cluster.ask(1, "ELECT")["ok"], "a node leads")
        cluster.node(cluster.wait_until_ready()).kill()
        impatient = self.start(cluster, "set", "d", "4", "--timeout", "1s")
        patient = [self.start(cluster, "set", "a", "1"), self.start(cluster, "shell", typed="set b 2\n"),
                   self.start(cluster, "menu", typed="2 c 3\n")]
        self.assertIn(impatient.wait(PATIENCE), (4, 5))
        for process in patient:
            self.assertEqual(process.wait(PATIENCE), 0, process.args)
            self.assertIn("OK revision", process.stdout.read())


if __name__ == "__main__":
    unittest.main()
