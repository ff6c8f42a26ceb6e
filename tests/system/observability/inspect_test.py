# SPDX-License-Identifier: MPL-2.0
"""What running nodes tell about themselves: log-level, SIGHUP, slow requests, top, debug; who may use the page."""

import json
import signal
import subprocess
import tarfile
import unittest
import urllib.request

from harness.cluster import PROGRAM, Cluster, eventually
from observability.diagnosis_test import Tab, ask_node
from observability.metrics_test import get, run, with_http
from harness.secure import SecureCluster


class Logs(unittest.TestCase):
    def test_levels_change_by_actor_and_by_node(self):
        with Cluster(2) as cluster:
            cluster.wait_until_ready()
            node = cluster.node(1)

            def levels(*words):
                return run(PROGRAM, "log-level", "-e", node.client, "-t", "20s", "-o", "json", *words)
            eventually(lambda: levels("error")[0] == 0, "both are known")
            levels("info", "--actor", "election", "--node", "n1")
            self.assertEqual(json.loads(levels()[1]),
                             [{"node": 1, "level": "error, election info"}, {"node": 2, "level": "error"}])
            for words in (["loud"], ["info", "--node", "7"], ["info", "--actor", "nobody"]):
                self.assertEqual(levels(*words)[0], 2)
            for each in cluster.nodes.values():
                each.log.write_text("")
            for leader in (2, 1):
                eventually(lambda: cluster.ask(leader, "ELECT")["ok"], "it leads")
            node.wait_for_line("leader of term")
            self.assertNotRegex(node.log.read_text(), "actor=(?!election)")
            self.assertEqual(cluster.node(2).log.read_text(), "")

    def test_every_line_of_a_log_in_json_is_an_object(self):
        cluster = Cluster(1)
        node = cluster.node(1)
        node.options += ["--log-format", "json"]
        with cluster:
            cluster.wait_until_ready()
            node.terminate()
            self.assertEqual(node.process.wait(), 0)
            lines = [json.loads(line) for line in node.log.read_text().splitlines()]
        for line in lines:
            self.assertRegex(line["ts"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$")
        elected = next(line for line in lines if "leader of term" in line["msg"])
        self.assertEqual([elected[field] for field in ("level", "node", "actor")], ["info", "1", "election"])
        self.assertEqual(lines[-1]["msg"], "stopped")

    def test_sighup_rereads_and_a_slow_request_shows_its_path(self):
        cluster = Cluster(1)
        node, config = cluster.node(1), cluster.directory / "conf"
        config.write_text("")
        node.options += ["--config", config, "--allow-faults"]
        with cluster:
            cluster.wait_until_ready()
            eventually(lambda: cluster.ask(1, "NO-OP", needs_version=6)["ok"], "it has formed")
            for text, says in (("slow-request = soon", "was not reloaded"), ("heartbeat = 40ms", "restart the node to apply it"),
                               ("slow-request = 200ms", "slow-request is now 200ms")):
                config.write_text(text)
                node.process.send_signal(signal.SIGHUP)
                node.wait_for_line(says)
            self.assertIn("slow-request = 200ms", ask_node(node, ask="options")["answer"])
            ask_node(node, ask="faults", sync_us=250_000)
            request = cluster.ask(1, "SET", key="k", value="v", trace=True)["request"]
            self.assertRegex(node.wait_for_line(request), r"SET took .* Propose, .* storage Append, [\d.]{3,} replicator Appended, .*OutcomesReady")


class WithKeys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(with_http(SecureCluster()))
        cls.cluster.add("app", "--read", "app/", "--write", "app/")
        cls.cluster.cli("set", "private-key", "private-value")
        cls.cluster.node(3).kill()
        cls.cluster.cli("no-op")

    def test_a_bundle_has_all_but_values_and_secrets(self):
        file = self.cluster.directory / "a:bundle.tar.gz"
        said = self.cluster.cli("debug", "bundle", file)
        self.assertRegex(said, "(?s)n3 does not respond.*missing: n3")
        self.assertEqual(run(PROGRAM, "debug", "read", file), (0, said))
        with tarfile.open(file) as archive:
            parts = {part.name.split("/")[1]: archive.extractfile(part).read() for part in archive if part.isfile()}
        for name, has in (("n1-status.json", b"commit"), ("n2-options.txt", b"id = 2"), ("n1-log.txt", b"actor=election"),
                          ("n2-metrics.txt", b"raftbus_live 1"), ("n1-machine.txt", b"Linux version"), ("recorders.rbt", b"Propose")):
            self.assertIn(has, parts[name])
        for secret in ("private-", self.cluster.key["secret"]):
            self.assertNotIn(secret.encode(), b"".join(parts.values()))
        self.assertIn("choose a file that does not exist", self.cluster.cli("debug", "bundle", file, exits=2))
        self.assertIn("as a bundle", self.cluster.cli("debug", "read", __file__, exits=2))

    def test_questions_need_the_right_to_trace(self):
        file = self.cluster.directory / "refused"
        for words in (["log-level", "debug"], ["debug", "bundle", file]):
            self.cluster.cli(*words, key=self.cluster.file("app"), exits=6)
        self.assertFalse(file.exists())

    def test_top(self):
        def top():
            return json.loads(self.cluster.cli("top", "--every", "200ms", "--node", "1", "--sort", "messages", "-o", "json"))
        counts = [actor["messages"] for actor in eventually(lambda: top()["actors"], "n1 answers twice")]
        self.assertEqual((len(counts), counts), (6, sorted(counts, reverse=True)))
        self.assertGreater(counts[0], 0)

    def page(self, name, *options):
        """A function that calls as the page does; and a tab."""
        server = self.enterContext(subprocess.Popen(
            [PROGRAM, "page", "-e", self.cluster.node(1).client, "-t", "20s", "--key-file", self.cluster.file(name), *options],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(server.terminate)
        address, ticket = server.stdout.readline().strip().removeprefix("http://").split("/#")
        self.assertEqual(get(address, f"/enter?{ticket}", "POST", Origin="http://example.org")[0], 403)
        token = json.loads(get(address, f"/enter?{ticket}", "POST")[1])
        for path, method in ((f"/enter?{ticket}", "POST"), (f"/call?{ticket}", "POST"), ("/events", "GET")):
            self.assertEqual(get(address, path, method)[0], 403)

        def call(**request):
            direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with direct.open(f"http://{address}/call?{token}", json.dumps(request).encode()) as reply:
                return json.load(reply)
        return call, Tab(address, token)

    def test_the_page_is_read_only_unless_told(self):
        call, _ = self.page("admin")
        self.assertEqual(call(op="GET", key="private-key")["value"], "private-value")
        for op in ("SET", "DELETE", "ELECT", "SNAPSHOT", "REMOVE", "fault"):
            self.assertRegex(call(op=op, key="private-key", value="", node=2, line="heal")["message"], "read-only|not allowed")

    def test_the_page_may_only_what_its_key_may(self):
        call, tab = self.page("app", "--write")
        self.assertTrue(call(op="SET", key="app/k", value="v")["ok"])
        for op in ("GET", "SET", "history"):
            self.assertFalse(call(op=op, key="private-key", value="")["ok"])
        tab.names("dead-node", 3)
        self.assertEqual(tab.frame["events"], [])

    def test_faults_need_the_nodes_consent(self):
        call, _ = self.page("admin", "--write", "--control", "true")
        self.assertIn("without --allow-faults", call(op="fault", line="slow-disk 1")["message"])
        self.assertEqual(call(op="faults")["faults"], [])

    def test_the_port_of_a_node_offers_no_calls(self):
        at = self.cluster.node(1).http
        self.assertEqual(json.loads(get(at, "/offer")[1])["mode"], "locked")
        self.assertEqual([get(at, path, "POST")[0] for path in ("/enter", "/call")], [405, 405])
        self.assertLess(len(get(at, "/")[1].encode()), 150_000)


if __name__ == "__main__":
    unittest.main()
