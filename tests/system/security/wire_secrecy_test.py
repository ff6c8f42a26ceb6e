# SPDX-License-Identifier: MPL-2.0
"""What tshark sees of a cluster on loopback. Skipped where this user may not capture."""

import shutil
import subprocess
import unittest

from harness.client import Client
from harness.cluster import eventually
from harness.secure import SecureCluster


class Wire(unittest.TestCase):
    def test_no_value_key_or_name_travels_in_clear(self):
        if not shutil.which("tshark"):
            self.skipTest("not installed: tshark")
        cluster = SecureCluster()
        first = int(cluster.node(1).client.rpartition(":")[2])
        plain = f"tcp://127.0.0.1:{first + 5}"
        cluster.node(1).options += ["--plain-client", plain]
        self.enterContext(cluster)
        capture = cluster.directory / "capture"
        with open(capture, "wb") as file:
            tshark = subprocess.Popen(["tshark", "-q", "-i", "lo", "-w", "-", "-f", f"portrange {first}-{first + 29}"],
                                      stdout=file, stderr=subprocess.PIPE)
        self.addCleanup(tshark.communicate)
        self.addCleanup(tshark.terminate)

        def sees(mark):
            if tshark.poll() is not None:
                self.skipTest(f"tshark cannot capture: {tshark.stderr.read()}")
            with Client(plain) as client:
                client.done("GET", key=mark)
            return mark in capture.read_bytes()

        eventually(lambda: sees(b"the capture has begun"), "tshark sees what is plain", 120)
        key = cluster.add("hidden-name", "--role", "operator", "--write", "")
        for node in cluster.nodes.values():
            for words in (("set", "hidden-key", "hidden-value", "--trace"), ("get", "hidden-key"), ("audit",)):
                cluster.cli(*words, key=cluster.file("hidden-name"), at=node.client)
        eventually(lambda: sees(b"the capture is complete"), "tshark has written everything")
        seen = capture.read_bytes()
        self.assertIn(b"CURVE", seen)
        for secret in (b"hidden-", b"raftbus", b"AppendEntries", key["public"].encode()):
            self.assertFalse(secret in seen, secret)


if __name__ == "__main__":
    unittest.main()
