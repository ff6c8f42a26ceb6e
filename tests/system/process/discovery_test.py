# SPDX-License-Identifier: MPL-2.0
"""Nodes that take their ids from their host names, and find each other through SRV records."""

import os
import socket
import struct
import subprocess
import sys
import threading
import unittest

from harness.cluster import MODULE_ENVIRONMENT, PROGRAM, eventually
from harness.secure import SecureCluster

SERVICE = "_peer._tcp.raftbus.test"
ADDRESSES = {f"pod-{ordinal}.raftbus.test": f"127.0.9.{ordinal + 1}" for ordinal in range(4)}


def dns_name(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


class NameServer:
    """Answers each query with an SRV record for each of `targets`."""

    def __init__(self):
        self.targets = []
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind(("127.0.0.53", 53))
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self):
        while True:
            query, sender = self._socket.recvfrom(512)
            records = [struct.pack("!HHH", 0, 0, 7239) + dns_name(target) for target in self.targets]
            header = query[:2] + struct.pack("!5H", 0x8180, 1, len(records), 0, 0)
            answers = b"".join(struct.pack("!HHHIH", 0xC00C, 33, 1, 0, len(data)) + data for data in records)
            self._socket.sendto(header + query[12:query.index(b"\0", 12) + 5] + answers, sender)


class Pods(SecureCluster):
    def __init__(self):
        super().__init__(4)
        for name, text in (("resolv.conf", "nameserver 127.0.0.53\n"),
                           ("hosts", "".join(f"{address} {host}\n" for host, address in ADDRESSES.items()))):
            (self.directory / name).write_text(text)
            subprocess.run(["mount", "--bind", self.directory / name, f"/etc/{name}"], check=True)
        for node, address in zip(self.nodes.values(), ADDRESSES.values()):
            self.file(f"n{node.number}").chmod(0o440)
            node.client = f"tcp://{address}:7238"
            node.command = lambda *_, node=node: self.command(node, f"pod-{node.number - 1}")

    def command(self, node, host):
        return ["unshare", "--uts", "sh", "-c", 'echo "$0" >/proc/sys/kernel/hostname && exec "$@"', host, PROGRAM,
                "node", "--id", "hostname", "--discover", SERVICE, "--data", node.data, "--client", node.client,
                "--keys", self.key_file.parent, "--key-file", self.key_file]


class Discovery(unittest.TestCase):
    def test_three_nodes_form_a_cluster_and_a_fourth_joins(self):
        if "RAFTBUS_NAMES" not in os.environ:
            return self.run_in_namespaces()
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        dns, cluster = NameServer(), Pods()
        self.addCleanup(cluster.close)
        refused = subprocess.run(cluster.command(cluster.node(1), "db"), capture_output=True, text=True)
        self.assertIn("the host name db does not end in a number", refused.stderr)

        dns.targets = [host for host in ADDRESSES if not host.startswith("pod-1")]
        cluster.start(1, 3, 4)
        cluster.node(3).wait_for_line("no record names node 2")
        cluster.node(3).terminate()
        self.assertEqual(cluster.node(3).process.wait(), 143)
        dns.targets = list(ADDRESSES)
        cluster.start()
        eventually(lambda: len(cluster.voters(1)) == 4, lambda: f"all nodes vote: {cluster.log_tails()}", 60)
        self.assertEqual([member["peer"] for member in cluster.done(1, "MEMBERS")["members"]],
                         [f"tcp://{host}:7239" for host in ADDRESSES])

        dns.targets = []
        for number in (1, 4):
            cluster.restart(number)
            cluster.done(number, "NO-OP")

    def run_in_namespaces(self):
        if subprocess.run(["unshare", "-m", "-n", "ip", "link", "set", "lo", "up"], capture_output=True).returncode:
            self.skipTest("only root may give a process another name server")
        inside = subprocess.run(["unshare", "-m", "-n", sys.executable, "-m", __spec__.name], timeout=150,
                                capture_output=True, text=True,
                                env={**os.environ, **MODULE_ENVIRONMENT, "RAFTBUS_NAMES": "inside"})
        self.assertEqual(inside.returncode, 0, inside.stdout + inside.stderr)


if __name__ == "__main__":
    unittest.main()
