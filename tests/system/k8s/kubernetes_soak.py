# SPDX-License-Identifier: MPL-2.0
"""The Helm chart, and the commands of docs/operations/kubernetes.md, on the cluster of kubernetes_hosts.py.

tests/soak.sh kubernetes runs these tests, and puts helm and the Kubernetes programs in PATH.
"""

import contextlib
import json
import pathlib
import re
import subprocess
import tempfile
import time
import unittest

import yaml

from harness.cluster import PROGRAM, ROOT, Cluster, eventually
from k8s.kubernetes_hosts import NETWORK, PODS, POLL_SECONDS, Workstation, forwarded_port, start_cluster
from manual.pages import blocks_of

CHART = ROOT / "launch/helm/raftbus"
PAGE = "docs/operations/kubernetes.md"
LOCAL = "-e ipc:///run/raftbus/socket --key-file none --consistency local"
EVERY_OPTION = {
    "image": {"tag": "1", "pullSecrets": ["registry"]}, "replicas": 5, "firstOrdinal": 2, "bootstrap": False,
    "keysSecret": "keys", "options": {"flush-entries": 10_000_000, "fast-failover": False, "history": "1h,2GiB"},
    "storage": {"className": "ssd"}, "backup": {"enabled": False}, "metrics": {"tlsSecret": "metrics"},
    "etcd": {"enabled": True, "tlsSecret": "etcd"}, "antiAffinity": "preferred", "nodeSelector": {"disk": "ssd"},
    "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule",
                                   "labelSelector": {"matchLabels": {"team": "a"}}}],
    "tolerations": [{"key": "database", "operator": "Exists"}], "priorityClassName": "high",
    "clusterDomain": "example.org", "listenAddress": "[::]", "podLabels": {"team": "a"}, "podAnnotations": {"a": "b"}}


def helm_template(*words, values=None, release="raftbus"):
    return subprocess.run(["helm", "template", release, CHART, "--set=image.repository=raftbus", "-f", "-", *words],
                          input=json.dumps(values or {}), capture_output=True, text=True, check=False)


def rendered(kind, *words, values=None):
    done = helm_template(*words, values=values)
    assert done.returncode == 0, done.stderr
    return [one for one in yaml.safe_load_all(done.stdout) if one and one["kind"] == kind]


class Templates(unittest.TestCase):
    def test_the_chart_passes_lint_and_names_this_release(self):
        subprocess.run(["helm", "lint", "--quiet", "--strict", CHART, "--set=image.repository=raftbus"], check=True)
        version = yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"]
        self.assertRegex((ROOT / "CMakeLists.txt").read_text(), rf"project\(raftbus\s+VERSION {version}\b")

    def test_bad_values_are_refused_with_a_reason(self):
        for setting, reason in {
                "image.repository=": "image.repository is not set", "replica=3": "replica", "replicas=0": "replicas",
                "replicas=1": "Set initialNodes", "firstOrdinal=1": "firstOrdinal=0", "backup.every=6": "every",
                "etcd.enabled=true": "requires TLS", "options.EXPECT_EXISTING=true": "conflicts"}.items():
            self.assertIn(reason, helm_template("--set", setting).stderr, setting)
        self.assertIn("52 characters", helm_template(release="a" * 45).stderr)

    def test_only_an_installation_may_form_a_cluster(self):
        for words, forms in ([], True), (["--is-upgrade"], False), (["--set=bootstrap=false"], False), \
                (["--is-upgrade", "--set=bootstrap=true"], True):
            self.assertEqual("--discover" in str(rendered("StatefulSet", *words)), forms, words)

    def test_options_reach_the_configuration_file_unchanged(self):
        [config] = rendered("ConfigMap", values=EVERY_OPTION)
        self.assertEqual(config["data"]["raftbus.conf"].splitlines(), [
            'fast-failover = "false"', 'flush-entries = "10000000"', 'history = "1h,2GiB"', 'memory = "1GiB"'])

    def test_the_service_monitor_selects_one_service_that_includes_unready_pods(self):
        [monitor] = rendered("ServiceMonitor", "--set=metrics.serviceMonitor.enabled=true,metrics.tlsSecret=tls")
        [service] = [one for one in rendered("Service")
                     if monitor["spec"]["selector"]["matchLabels"].items() <= one["metadata"]["labels"].items()]
        [endpoint] = monitor["spec"]["endpoints"]
        self.assertTrue(service["spec"]["publishNotReadyAddresses"])
        self.assertIn(endpoint["port"], [port["name"] for port in service["spec"]["ports"]])
        self.assertEqual(endpoint["scheme"], "https")


class Lifecycle(unittest.TestCase):
    def setUp(self):
        stack = self.enterContext(contextlib.ExitStack())
        self.hosts = start_cluster(stack, pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory())))
        stack.enter_context(forwarded_port(self.hosts, 7238))
        self.api = self.hosts.api
        workstation = Workstation(self.api, {"CHART": str(CHART), "TAG": "next"})
        self.type, self.home = workstation.type, workstation.home
        self.type("kubectl label namespace default pod-security.kubernetes.io/{enforce,warn}=restricted")
        self.unread = [block for block in blocks_of(PAGE) if not block.mark]
        self.written = {}  # what the cluster must hold

    def follow(self, sign, values=""):
        """Types the page's blocks up to the next one that contains `sign`, whose Helm command also gets `values`."""
        while sign not in (text := self.unread.pop(0).text):
            self.type(text)
        print(f"    {sign}", flush=True)
        self.type(re.sub(r"helm .*", rf"\g<0> --set {values}", text) if values else text)

    def wait(self, condition, what):
        return eventually(lambda: time.sleep(POLL_SECONDS) or condition(), what, 90)

    def addresses(self):
        return {name: pod.address for name, pod in self.hosts.current().items()}

    def expect_cluster(self, *nodes):
        """These nodes run on separate hosts, are the voters, accept a write, and hold all earlier writes."""
        names = [f"raftbus-{node - 1}" for node in nodes]
        self.wait(lambda: {name: pod.ready for name, pod in self.hosts.current().items()} == dict.fromkeys(names, True),
                  f"{names} are ready")
        self.assertEqual(len({pod.spec["nodeName"] for pod in self.hosts.current().values()}), len(nodes))
        members = json.loads(self.type("raftbus members -o json"))
        self.assertEqual([(member["node"], member["kind"]) for member in members], [(node, "voter") for node in nodes])
        key = f"test/{len(self.written)}"
        self.written[key] = f"written by {names}"
        self.type(f'raftbus set {key} "{self.written[key]}" --timeout 60s')
        for name in names:
            self.wait(lambda: self.stored_in(name) == self.written, lambda: f"{name} holds only {self.stored_in(name)}")

    def stored_in(self, name):
        items = json.loads(self.type(f"kubectl exec {name} -- raftbus scan test/ {LOCAL} -o json"))
        return {item["key"]: item["value"] for item in items}

    def expect_no_crash(self):
        for pod in self.hosts.pods.values():
            self.assertEqual({code for container, code in pod.exits if container == "raftbus"} - {0}, set(),
                             pod.log.read_text())

    def evict(self, name):
        return self.api.call("POST", f"{PODS}/{name}/eviction",
                             {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})[0]

    def test_a_cluster_from_its_installation_to_the_loss_of_its_quorum(self):
        try:
            self.validate()
            self.install()
            self.restart_with_new_addresses()
            self.upgrade_and_turn_tls_on()
            self.drain_two_hosts()
            self.withdraw_a_pod_that_never_joined()
            self.scale_up_and_down()
            self.replace_a_volume_and_a_credential()
            self.copy_a_backup()
            self.expect_no_crash()
            self.lose_two_volumes()
            self.restore_the_last_backup()
        except AssertionError:
            print(self.hosts.log_tails())
            raise

    def validate(self):
        check = "kubectl create --dry-run=server --validate=strict --warnings-as-errors -f - <<'END'\n{}\nEND"
        for values in {}, EVERY_OPTION:
            self.assertEqual(self.type(check.format(helm_template(values=values).stdout)).count("created"), 5)
        for values, reason in ({"resources": {"limit": {}}}, "unknown field"), \
                ({"podSecurityContext": {"runAsNonRoot": False}}, "PodSecurity"):
            self.assertIn(reason, self.type(check.format(helm_template(values=values).stdout), fails=True))

    def install(self):
        self.follow("helm install", values="minReadySeconds=0,backup.every=20s,backup.keep=2,"
                                           "options.election-timeout=1s-2s,options.disk-reserve=0")
        self.expect_cluster(1, 2, 3)
        self.assertEqual(self.type("kubectl exec raftbus-0 -- sh -c 'id -u; stat -Lc %a /etc/raftbus/keys/n1.key'"),
                         "7238\n440\n")

    def restart_with_new_addresses(self):
        before = self.addresses()
        self.follow("bootstrap=false")
        self.assertFalse(set(before.values()) & set(self.addresses().values()))
        self.expect_cluster(1, 2, 3)
        self.follow("raftbus keys add shop")

    def upgrade_and_turn_tls_on(self):
        self.type(f"raftbus keys certificate node --host {NETWORK}.{{10..30}}\n"
                  "raftbus keys certificate shop\n"
                  "kubectl create secret generic tls "
                  "--from-file={tls.crt=tls/node.pem,tls.key=tls/node-key.pem,ca.crt=tls/ca.pem}\n"
                  "raftbus config set key-versions on")
        self.follow("image.tag", values="etcd.enabled=true,etcd.tlsSecret=tls,metrics.tlsSecret=tls")
        self.expect_cluster(1, 2, 3)
        pod = self.hosts.current()["raftbus-0"]
        self.assertTrue(pod.spec["containers"][0]["image"].endswith(":next"))
        self.assertIn("raftbus_live 1\n", pod.get("HTTPS", 7242, "/metrics")[1])
        self.assertEqual(self.type(f"etcdctl --endpoints https://{pod.address}:2379 --cacert tls/ca.pem "
                                   "--cert tls/shop.pem --key tls/shop-key.pem get shop/greeting"),
                         "shop/greeting\nhello\n")

    def drain_two_hosts(self):
        evicted = self.hosts.current()["raftbus-0"]
        self.type("kubectl cordon -l kubernetes.io/hostname")
        self.wait(lambda: self.evict("raftbus-0") == 201, "the first pod is evicted")
        self.assertEqual(self.evict("raftbus-1"), 429)
        self.type("kubectl uncordon -l kubernetes.io/hostname")
        self.wait(evicted.deleted.is_set, "the evicted pod stops")
        self.expect_cluster(1, 2, 3)

    def withdraw_a_pod_that_never_joined(self):
        scale_to = 'helm upgrade raftbus "$CHART" --reuse-values --set replicas={}'.format
        self.type(f"kubectl cordon -l kubernetes.io/hostname\n{scale_to(4)}")
        self.wait(lambda: "raftbus-3" in self.type("kubectl get pods"), "the fourth pod is pending")
        self.assertIn("delete it with kubectl scale first", self.type(scale_to(3), fails=True))
        self.type(f"kubectl scale statefulset/raftbus --replicas=3\n{scale_to(3)}")
        self.wait(lambda: "raftbus-3" not in self.type("kubectl get pods"), "the fourth pod is deleted")
        self.type("kubectl uncordon -l kubernetes.io/hostname")
        self.expect_cluster(1, 2, 3)

    def scale_up_and_down(self):
        before = self.addresses()
        helm_3 = self.type("helm version --short").startswith("v3")
        self.follow("replicas=5", values="" if helm_3 else "replicas=5 --force-conflicts")  # kubectl scale has run.
        self.expect_cluster(1, 2, 3, 4, 5)
        self.assertLess(before.items(), self.addresses().items(), "scaling has restarted a pod")
        self.assertIn("would delete the pod raftbus-4",
                      self.type('helm upgrade raftbus "$CHART" --reuse-values --set replicas=3', fails=True))
        before = self.addresses()
        self.follow("firstOrdinal=2")
        self.expect_cluster(3, 4, 5)
        self.assertLess(self.addresses().items(), before.items(), "scaling has restarted a pod")

    def replace_a_volume_and_a_credential(self):
        volume = self.hosts.current()["raftbus-2"].volumes["data"]
        self.follow("kubectl delete pod")
        self.expect_cluster(3, 4, 5)
        self.assertNotEqual(self.hosts.current()["raftbus-2"].volumes["data"], volume)
        self.follow("raftbus keys rotate")
        self.wait(lambda: "now uses its new credential" in self.hosts.current()["raftbus-3"].log.read_text(),
                  "the running node loads its new key file")
        self.expect_cluster(3, 4, 5)

    def copy_a_backup(self):
        self.wait(lambda: list(self.hosts.current()["raftbus-3"].volumes["backups"].glob("*.rbb")), "a backup exists")
        self.follow("newest.rbb")
        self.assertEqual(self.unread, [])

    def lose_two_volumes(self):
        self.type("kubectl cordon -l kubernetes.io/hostname\n"
                  "kubectl delete pvc data-raftbus-{2,3} --wait=false\n"
                  "kubectl delete pod raftbus-{2,3}\n"
                  "kubectl uncordon -l kubernetes.io/hostname")
        for name in "raftbus-2", "raftbus-3":
            pod = self.wait(lambda: (pod := self.hosts.current().get(name)) and pod.exits and pod, f"{name} gives up")
            self.assertNotEqual(pod.exits[0], ("repair", 0))
            self.assertFalse((pod.volumes["data"] / "data/identity").exists())
        self.wait(lambda: not self.hosts.current()["raftbus-4"].ready, "the survivor is not ready")
        self.type(f"kubectl exec raftbus-4 -- raftbus backup - {LOCAL} > last.rbb\nraftbus backup --verify last.rbb")

    def restore_the_last_backup(self):
        """The new cluster is outside Kubernetes, because the hosts run only the pods of one namespace."""
        with Cluster(1) as new:
            new.wait_until_ready()
            subprocess.run([PROGRAM, "restore", self.home / "last.rbb", "-e", new.node(1).client, "--key-file", "none",
                            "--without", "authentication"], check=True)
            items = new.ask(1, "SCAN", prefix="test/")["items"]
        self.assertEqual({key.decode(): value.decode() for key, value, *_ in items}, self.written)


if __name__ == "__main__":
    unittest.main()
