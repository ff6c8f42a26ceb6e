# SPDX-License-Identifier: MPL-2.0
"""Host names on separate machines: a name for loopback, for IPv6 only, and for several addresses.

clients_test.py tests the client libraries, and runbooks_test.py the deployment page.
"""

import contextlib
import re
import subprocess
import unittest
from collections.abc import Iterator

from harness.cluster import PATIENCE, PROGRAM, Cluster, Node, eventually
from harness.namespaces import WORKSTATION, Network


class Machines:
    """Runs node N on the machine dbN."""

    def __init__(self, cluster: Cluster, network: Network) -> None:
        self.cluster, self.network = cluster, network

    def start(self, *host_names: str, options: tuple[str, ...] = ("--insecure-bind",)) -> Node:
        """Node N advertises the Nth name. Returns node 1 once it listens."""
        self.cluster.peers = ",".join(f"{n}=tcp://{name}:7239" for n, name in enumerate(host_names, 1))
        for n, name in enumerate(host_names, 1):
            node = self.cluster.node(n)
            node.client, node.trace = f"tcp://{name}:7238", f"tcp://{name}:7241"
            node.prefix, node.options = self.network.on(f"db{n}"), list(options)
            self.cluster.start(n)
        first = self.cluster.node(1)
        eventually(lambda: "serves clients at" in first.log.read_text(), first.log_tail)
        return first

    def raftbus(self, *words: str) -> str:
        done = subprocess.run([*self.network.on(WORKSTATION), PROGRAM, *words], capture_output=True, text=True,
                              timeout=2 * PATIENCE)
        assert done.returncode == 0, f"{words}: {done.stderr}{self.cluster.log_tails()}"
        return done.stdout

    def listeners(self) -> dict[str, str]:
        """The inode of each listening socket of db1, by its address."""
        table = subprocess.check_output([*self.network.on("db1"), "ss", "-ltnHe"], text=True)
        return dict(re.findall(r"^(?:\S+ +){3}(\S+) .* ino:(\d+)", table, re.MULTILINE))


@contextlib.contextmanager
def machines(size: int = 1) -> Iterator[Machines]:
    with (contextlib.closing(Cluster(size, ["--disk-reserve", "0", "--segment-bytes", "1MiB"])) as cluster,
          Network(cluster.directory, *(f"db{n}" for n in cluster.nodes)) as network):
        yield Machines(cluster, network)


class Names(unittest.TestCase):
    def test_a_node_warns_if_its_name_resolves_to_loopback(self) -> None:
        log = self.enterContext(machines()).start("db1", options=("--metrics", "db1:7242")).log.read_text()
        for port, advice in (("peers", "--peer-bind tcp://0.0.0.0:7239"), ("clients", "--client-bind"),
                             ("traces", "--trace-bind"), ("metrics scrapers", "--metrics")):
            self.assertRegex(log, rf"level=warn.*{port} listens only on loopback.*127\.0\.1\.1.*{advice}.*/etc/hosts")

    def test_localhost_is_both_loopback_addresses_and_causes_no_warning(self) -> None:
        site = self.enterContext(machines())
        self.assertNotIn("loopback", site.start("localhost", options=()).log.read_text())
        self.assertLessEqual({"127.0.0.1:7238", "[::1]:7238"}, set(site.listeners()))

    def test_a_node_listens_on_each_address_of_its_name_that_the_machine_has(self) -> None:
        site = self.enterContext(machines())
        ipv4, ipv6 = site.network.ipv4("db1"), site.network.ipv6("db1")
        site.network.publish("both", "10.72.0.99", ipv4, ipv6)
        self.assertIn("both also resolves to 10.72.0.99", site.start("both").log.read_text())
        self.assertEqual(set(site.listeners()),
                         {f"{host}:{port}" for host in (ipv4, f"[{ipv6}]") for port in (7238, 7239, 7241)})

    def test_without_keys_a_node_listens_only_on_the_loopback_addresses_of_its_name(self) -> None:
        site = self.enterContext(machines())
        site.network.publish("db1", site.network.ipv4("db1"))
        self.assertIn("and not on tcp://10.72.0.1:7238", site.start("db1", options=()).log.read_text())
        self.assertEqual(set(site.listeners()), {"127.0.1.1:7238", "127.0.1.1:7239", "127.0.1.1:7241"})

    def test_all_addresses_of_the_peer_port_reopen_after_a_key_rotation(self) -> None:
        site = self.enterContext(machines())
        keys = site.cluster.directory / "keys"
        site.raftbus("keys", "init", str(keys), "--nodes", "1")
        site.network.publish("both", site.network.ipv4("db1"), site.network.ipv6("db1"))
        node = site.start("both", options=("--keys", f"{keys}/n1.key"))
        before = site.listeners()
        site.raftbus("keys", "rotate", "n1", "--node-file", f"{keys}/n1.key", "--key-file", f"{keys}/admin.key",
                     "--grace", "1h", "-e", "both:7238", "--timeout", "30s")
        eventually(lambda: "now uses its new credential" in node.log.read_text(), node.log_tail)
        eventually(lambda: all(site.listeners().get(address, before[address]) != before[address]
                               for address in ("10.72.0.1:7239", "[fd00:72::1]:7239")),
                   "both addresses of the peer port have new sockets")

    def test_peers_and_commands_reach_names_that_have_only_ipv6(self) -> None:
        site = self.enterContext(machines(2))
        for n in 1, 2:
            site.network.publish(f"six{n}", site.network.ipv6(f"db{n}"))
        site.start("six1", "six2")
        site.raftbus("set", "k", "v", "-e", "six1:7238", "--timeout", "30s")
        site.raftbus("log-level", "info", "--node", "1", "-e", "six1:7238")
        site.raftbus("bench", "--count", "1", "--keys", "1", "-e", "six1:7238")

    def test_a_command_passes_over_an_address_that_drops_packets(self) -> None:
        site = self.enterContext(machines())
        site.network.ip(WORKSTATION, "neighbour add fd00:72::99 lladdr 02:00:00:00:00:99 dev lan")
        site.network.publish("filtered", "fd00:72::99", site.network.ipv4("db1"))
        site.start("filtered", options=("--insecure-bind", "--client-bind", "tcp://0.0.0.0:7238", "--peer-bind",
                                        "tcp://0.0.0.0:7239", "--trace-bind", "tcp://0.0.0.0:7241"))
        site.raftbus("set", "k", "v", "-e", "filtered:7238", "--timeout", "20s")


if __name__ == "__main__":
    unittest.main()
