# SPDX-License-Identifier: MPL-2.0
"""The web UI in Chromium: of `raftbus demo`, a node, a login, `launch/cluster.sh page`, a recording, and the simulator.

Owns: the processes; page_scenes.mjs clicks. RAFTBUS_SCREENSHOTS names a folder for pictures.
"""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from harness import nodejs
from harness.cluster import PROGRAM, ROOT, Cluster, free_ports
from observability.metrics_test import run
from harness.secure import SecureCluster

LAUNCHER = ROOT / "launch/cluster.sh"


def with_packages(tests, script, *packages):
    """A folder with the script, Playwright and these packages, for as long as that class of tests runs."""
    folder = pathlib.Path(tests.enterClassContext(tempfile.TemporaryDirectory()))
    shutil.copy(ROOT / "tests/system" / script, folder)
    nodejs.install(folder, "playwright-core", *packages)
    return folder


class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = with_packages(cls, "web_ui/page_scenes.mjs", "axe-core")
        for module in ("page_browser.mjs", "page_data_scenes.mjs", "page_naming_scenes.mjs", "page_request_scenes.mjs"):
            shutil.copy(ROOT / "tests/system/web_ui" / module, cls.folder)

    def serve(self, *command, **more):
        """The process, and the link that it prints."""
        server = self.enterContext(subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **more))
        self.addCleanup(server.terminate)
        said = ""
        for line in server.stdout:
            if link := re.search(r"http://\S+", said := said + line):
                return server, link[0]
        self.fail(said)

    def play(self, scene, *arguments, **more):
        code, said = run("node", "page_scenes.mjs", shutil.which("chromium"), PROGRAM, scene, *arguments,
                         cwd=self.folder, **more)
        self.assertEqual(code, 0, said)

    def test_a_demo(self):
        port = str(free_ports(30))
        demo, link = self.serve(PROGRAM, "demo", "--port", port)
        data = pathlib.Path(re.search(r"(/.*), until", demo.stdout.readline() + demo.stdout.readline())[1])
        self.assertIn("use --port to choose", run(PROGRAM, "demo", "--port", port, input="")[1])
        self.play("demo", link, f":{port}")
        said, _ = demo.communicate("set k typed -t 20s\ncut 1|2|3\nget k -t 1s\nheal\nget k -t 20s\nkill 9\n",
                                   timeout=120)
        self.assertEqual(said.count("typed"), 1, said)
        self.assertIn("is not a member", said)
        self.assertFalse(data.exists())

    def launch(self, *options):
        """The first port of a new cluster of the launcher, and the launcher's environment."""
        port = free_ports(40)
        environment = {**os.environ, "RAFTBUS_HOME": str(self.folder / f"home-{port}"), "RAFTBUS_PORT": str(port),
                       "RAFTBUS_BIN": PROGRAM}
        self.addCleanup(run, LAUNCHER, "down", env=environment)
        code, said = run(LAUNCHER, "up", *options, env=environment)
        self.assertEqual(code, 0, said)
        return port, environment

    def test_the_launcher_and_a_node_under_load(self):
        port, environment = self.launch()
        page_port = free_ports(1)
        controls, link = self.serve(LAUNCHER, "page", str(page_port), env=environment)
        self.assertIn(f"//127.0.0.1:{page_port}/", link)
        self.play("node", f"http://127.0.0.1:{port + 2}/", f":{port}", link, str(controls.pid))

    def test_requests_are_followed_and_actions_hit_what_they_name(self):
        port, environment = self.launch("--etcd")
        self.assertEqual(run(PROGRAM, "set", "path/early", "v", "-e", f":{port}", "-t", "20s")[0], 0)
        for scene, *arguments in ["requests"], ["names"], ["locks", f"127.0.0.1:{port + 4}"], ["members", LAUNCHER]:
            with self.subTest(scene):
                server, link = self.serve(LAUNCHER, "page", env=environment)
                self.play(scene, link, f":{port}", *arguments, env=environment)
                server.terminate()

    def test_the_login_of_a_secured_node(self):
        cluster = SecureCluster(options=["--history", "1h"])
        tls = cluster.directory / "tls"
        uses = cluster.cli("keys", "certificate", "web", "--host", "127.0.0.1", "--out", tls)
        self.assertRegex(uses, r"web\.pem.*--http-cert.*\n.*web-key\.pem.*--http-key")
        for node in cluster.nodes.values():
            node.options += ["--http", node.http, "--http-cert", f"{tls}/web.pem", "--http-key", f"{tls}/web-key.pem"]
        self.enterContext(cluster)
        cluster.add("shop", "--read", "config/", "--write", "shop/", "--write", "lock/shop/")
        for i in range(25):
            cluster.done(1, "SET", key="config/flag", value=f"value {i}")
        cluster.done(1, "LEASE", ttl_ms=3_600_000, lease_id=2**64 - 1)
        first = cluster.node(1)
        self.play("login", f"https://{first.http}/", first.client, cluster.key_file, cluster.file("shop"),
                  str(first.process.pid))

    def test_binary_values_and_a_compacted_history(self):
        cluster = self.enterContext(Cluster(1, ["--history", "1h"]))
        cluster.wait_until_ready()
        endpoint = cluster.node(1).client
        with cluster.client(1) as client:
            written = [client.done("SET", key="colour", value=value) for value in ("black", "red", "blue")]
            client.done("COMPACT", revision=written[2]["revision"])
            first = client.done("HISTORY", key="colour")["first"]
        _, link = self.serve(PROGRAM, "page", "--write", "--http", f"127.0.0.1:{free_ports(1)}", "-e", endpoint)
        self.play("values", link, endpoint, str(first))

    def test_the_busiest_prefixes_and_clients(self):
        cluster = self.enterContext(Cluster(1))
        cluster.wait_until_ready()
        endpoint = cluster.node(1).client
        load = self.enterContext(subprocess.Popen(
            [PROGRAM, "bench", "--prefix", "<b>hot</b>/", "--keys", "50", "--rate", "200", "--seconds", "10m",
             "-e", endpoint],
            stdout=subprocess.DEVNULL))
        self.addCleanup(load.kill)
        _, link = self.serve(PROGRAM, "page", "--http", f"127.0.0.1:{free_ports(1)}", "-e", endpoint)
        self.play("busiest", link, endpoint)

    def test_the_waiters_of_a_lock(self):
        cluster = self.enterContext(Cluster(1))
        cluster.wait_until_ready()
        endpoint = cluster.node(1).client
        _, link = self.serve(PROGRAM, "page", "--http", f"127.0.0.1:{free_ports(1)}", "-e", endpoint)
        self.play("waiters", link, endpoint)

    def test_the_simulator(self):
        _, link = self.serve(PROGRAM, "sim", "--seed", "1", "--nodes", "5", "--duration", "4s", "--page",
                             "--speed", "3")
        self.play("sim", link)


class Scripts(unittest.TestCase):
    def test_labels_json_and_diffs(self):
        nodejs.require()
        code, said = run("node", ROOT / "tests/system/web_ui/page_scripts.mjs")
        self.assertEqual(code, 0, said)


if __name__ == "__main__":
    unittest.main()
