# SPDX-License-Identifier: MPL-2.0
"""kube-apiserver and Patroni on the etcd port, while the leader is killed every few seconds.

tests/soak.sh etcd runs these tests, and sets RAFTBUS_KUBE_BIN to the folder of kube-apiserver.
"""

import glob
import http.client
import itertools
import json
import os
import shutil
import subprocess
import time
import unittest

from k8s.api_server import MAPS, ApiServer, fetch, running
from harness.cluster import PROGRAM, eventually, free_ports
from etcd_api.etcd_members import WithMembers, cluster_of
from etcd_api.etcd_port import EtcdCluster, etcdctl

SECONDS = float(os.environ.get("RAFTBUS_ETCD_SECONDS", "60"))
SECONDS_BETWEEN_KILLS = 3


def under_leader_kills(cluster, seconds):
    """Yields again and again for that time, and kills and restarts the leader in between."""
    began, kills = time.monotonic(), 0
    while (passed := time.monotonic() - began) < seconds:
        if passed > (kills + 1) * SECONDS_BETWEEN_KILLS:
            cluster.node(cluster.wait_until_ready()).kill()
            kills += 1
            yield
            cluster.start()
        yield
    print(f"the leader was killed {kills} times")


class Kubernetes(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(EtcdCluster())
        self.folder, self.port = self.cluster.directory, free_ports(2)
        self.api = ApiServer(self.folder)
        self.call = self.api.call

    def version_on_etcd(self):
        """Creates an object on etcd, moves all data to raftbus, and returns the object's resource version."""
        store, peer = f"127.0.0.1:{self.port}", f"http://127.0.0.1:{self.port + 1}"
        with running(["etcd", "--data-dir", self.folder / "etcd", "--listen-client-urls", f"http://{store}",
                      "--advertise-client-urls", f"http://{store}", "--listen-peer-urls", peer,
                      "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"],
                     self.folder / "etcd.log"):
            with self.api.serving([f"http://{store}"]):
                counter = {"metadata": {"name": "counter"}, "data": {"n": "0"}}
                eventually(lambda: self.call("POST", MAPS, counter)[0] == 201, "the object is created")
                version = int(self.call("GET", MAPS)[1][0]["metadata"]["resourceVersion"])
            (self.folder / "etcd.json").write_text(etcdctl(store, "get", "", "--prefix", "-w", "json"))
        subprocess.run([PROGRAM, "-e", self.cluster.node(1).client, "import", "--from", "etcd",
                        self.folder / "etcd.json", "--ephemeral-ttl", "1h"], check=True)
        return version

    def read_counter(self):
        return eventually(lambda: (answer := self.call("GET", f"{MAPS}/counter"))[0] == 200 and answer[1][0],
                          "the object is read")

    def test_a_control_plane_moves_in_and_loses_no_update(self):
        old_version = self.version_on_etcd()
        with self.api.serving(f"http://{node.etcd}" for node in self.cluster.nodes.values()):
            first = int(self.read_counter()["metadata"]["resourceVersion"])
            self.assertGreater(first, old_version)
            acknowledged, unknown = 0, 0
            for _ in under_leader_kills(self.cluster, SECONDS):
                counter = self.read_counter()
                counter["data"]["n"] = str(int(counter["data"]["n"]) + 1)
                status = self.call("PUT", f"{MAPS}/counter", counter)[0]
                acknowledged, unknown = acknowledged + (status == 200), unknown + (status != 200)
                time.sleep(0.05)
            count = int(self.read_counter()["data"]["n"])
            print(f"{acknowledged} updates were acknowledged, and {unknown} failed")
            self.assertTrue(SECONDS < acknowledged <= count <= acknowledged + unknown, count)
            events = self.call("GET", f"{MAPS}?watch=1&resourceVersion={first}&timeoutSeconds=5")[1]
            self.assertEqual([int(event["object"]["data"]["n"]) for event in events], list(range(1, count + 1)))

    def consistent_reads(self):
        """Returns how many lists of config maps the cache has served, and how many it has passed to the store."""
        metrics = fetch(self.api.connect(), "GET", "/metrics", headers=self.api.headers)[1]
        rows = [line for line in metrics.splitlines()
                if line.startswith("apiserver_watch_cache_consistent_read_total") and 'resource="configmaps"' in line]
        return [sum(int(row.split()[-1]) for row in rows if f'fallback="{fallback}"' in row)
                for fallback in ("false", "true")]

    def test_the_cache_serves_consistent_lists_on_a_quiet_store(self):
        """The cache waits until its watch has reached the revision in the header of a Range."""
        with self.api.serving(f"http://{node.etcd}" for node in self.cluster.nodes.values()):
            eventually(lambda: self.call("GET", MAPS)[0] == 200 and self.consistent_reads()[0], "the cache is ready")
            served, passed_on = self.consistent_reads()
            commands = 5 * ["lease grant 60", "del absent", "put unwatched value", "get unwatched"]
            for command in commands:
                etcdctl(self.cluster.etcd_endpoints(), *command.split())
                self.assertEqual(self.call("GET", MAPS)[0], 200)
            self.assertGreaterEqual(self.consistent_reads()[0], served + len(commands))
            self.assertEqual(self.consistent_reads()[1], passed_on)


class Patroni(unittest.TestCase):
    def setUp(self):
        self.start_store()
        self.folder, self.port = self.directory / "patroni", free_ports(4)
        self.programs = max(glob.glob("/usr/lib/postgresql/*/bin"))
        self.folder.mkdir()
        self.as_user = []
        if os.getuid() == 0:  # PostgreSQL refuses to run as root.
            self.directory.chmod(0o711)
            shutil.chown(self.folder, "postgres")
            self.as_user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups",
                            "env", f"HOME={self.folder}"]

    def start_store(self):
        self.cluster = self.enterContext(EtcdCluster())
        self.directory, self.store = self.cluster.directory, {"hosts": self.cluster.etcd_endpoints()}

    def under_faults(self, seconds):
        return under_leader_kills(self.cluster, seconds)

    def start_database(self, number):
        api, database = (f"127.0.0.1:{self.port + offset + number}" for offset in (0, 2))
        path = self.folder / f"{number}.yml"
        path.write_text(json.dumps({
            "scope": "soak", "name": f"db{number}", "etcd3": self.store,
            "restapi": {"listen": api, "connect_address": api}, "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": {"ttl": 20, "loop_wait": 2, "retry_timeout": 8},
                          "initdb": ["no-sync", {"auth": "trust"}]},
            "postgresql": {"listen": database, "connect_address": database, "bin_dir": self.programs,
                           "data_dir": str(self.folder / f"db{number}"), "pgpass": str(self.folder / f"pgpass{number}"),
                           "basebackup": [{"checkpoint": "fast"}],
                           "parameters": {"unix_socket_directories": str(self.folder)},
                           "authentication": {"superuser": {"username": "postgres"},
                                              "replication": {"username": "postgres"}}}}))
        self.addCleanup(self.stop_database, number)
        return self.enterContext(running([*self.as_user, "patroni", path], self.folder / f"{number}.log"))

    def stop_database(self, number):
        subprocess.run([*self.as_user, f"{self.programs}/pg_ctl", "stop", "-m", "immediate",
                        "-D", self.folder / f"db{number}"], capture_output=True, check=False, cwd="/")

    def has_role(self, number, role):
        time.sleep(0.2)
        connection = http.client.HTTPConnection("127.0.0.1", self.port + number, timeout=10)
        return fetch(connection, "GET", f"/{role}")[0] == 200

    def test_the_primary_keeps_its_lease_until_it_dies(self):
        primary = self.start_database(0)
        eventually(lambda: self.has_role(0, "primary"), "the first database is the primary", 120)
        self.start_database(1)
        eventually(lambda: self.has_role(1, "replica"), "the second database is a replica", 120)
        for _ in self.under_faults(SECONDS):
            self.assertTrue(self.has_role(0, "primary") and not self.has_role(1, "primary"))
        primary.kill()
        self.stop_database(0)
        self.assertTrue(any(self.has_role(1, "primary") for _ in self.under_faults(120)))


class PatroniWithPassword(Patroni, WithMembers):
    def start_store(self):
        WithMembers.setUp(self)
        self.members = self.start(*(self.member() for _ in range(3)))
        for command in ("user add root:top", "user grant-role root root", "role add databases",
                        "role grant-permission databases --prefix readwrite /service/", "user add patroni:secret",
                        "user grant-role patroni databases", "auth enable"):
            self.members[0].ctl(*command.split())
        # Without use_proxies, Patroni 3.0 asks for the members before it logs in, which etcd 3.5.30 refuses too.
        self.store = {"hosts": [member.url.removeprefix("http://") for member in self.members],
                      "username": "patroni", "password": "secret", "use_proxies": True}

    def under_faults(self, seconds):
        """Kills and restarts the members in turn. A restart makes the tokens of that member invalid."""
        end = time.monotonic() + seconds
        for member in itertools.cycle(self.members):
            member.kill()
            yield
            member.start(cluster_of(*self.members))
            member.wait()
            next_kill = time.monotonic() + SECONDS_BETWEEN_KILLS
            while time.monotonic() < next_kill:
                yield
            if next_kill > end:
                return
