# SPDX-License-Identifier: MPL-2.0
"""Follows docs/etcd/kubeadm.md with the manifests and certificates of the real kubeadm.

tests/soak.sh kubeadm runs it. The test has its own network and processes, and its own view of /etc and /var/lib.
"""

import http.client
import json
import os
import pathlib
import re
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import unittest

import yaml

from harness.cluster import MODULE_ENVIRONMENT, PROGRAM, ROOT, eventually
from k8s.api_server import MAPS, UNVERIFIED_TLS, fetch, running

ADDRESS = "192.0.2.1"
MANIFESTS = pathlib.Path("/etc/kubernetes/manifests")
KEYS = pathlib.Path("/etc/kubernetes/pki")
IMAGE_USER = 65534  # Like the image's default user, it does not own kubeadm's files.
CONFIGURATION = """\
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {{advertiseAddress: {address}}}
nodeRegistration: {{name: cp1, criSocket: "unix:///run/none.sock"}}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: {version}
"""


def section(heading):
    page = (ROOT / "docs/etcd/kubeadm.md").read_text()
    return page.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]


def blocks_under(heading):
    return re.findall(r"```sh\n(.*?)```", section(heading), re.DOTALL)


class Kubelet(threading.Thread):
    """Runs the command of etcd's manifest, and stops it when that file changes. It does not restart a command."""

    def __init__(self, folder):
        super().__init__(daemon=True)
        self.folder, self.process, self.pod = folder, None, None

    def run(self):
        while True:
            time.sleep(0.2)
            try:
                pod = yaml.safe_load((MANIFESTS / "etcd.yaml").read_text())
            except FileNotFoundError:
                pod = None
            if pod != self.pod:
                self.replace(pod)

    def replace(self, pod):
        if self.process:
            self.process.terminate()
            self.process.wait()
        if pod:
            [container] = pod["spec"]["containers"]
            is_raftbus = "raftbus" in container["image"]
            path = f"{self.folder}/image" if is_raftbus else os.environ["PATH"]
            user = pod["spec"]["securityContext"].get("runAsUser", IMAGE_USER if is_raftbus else 0)
            with open(self.folder / "member.log", "ab") as log:
                self.process = subprocess.Popen(container["command"], env={"PATH": path}, user=user, cwd="/",
                                                stdout=log, stderr=log)
        self.pod = pod

    def has_read_manifest(self):
        return self.pod == yaml.safe_load((MANIFESTS / "etcd.yaml").read_text())

    def passes_probes(self):
        [container] = self.pod["spec"]["containers"]
        [port] = container["ports"]
        probes = (container[f"{kind}Probe"]["httpGet"] for kind in ("startup", "liveness", "readiness"))
        return all(fetch(http.client.HTTPConnection(probe["host"], port["containerPort"], timeout=5),
                         "GET", probe["path"])[0] == 200 for probe in probes)


class Page(unittest.TestCase):
    def prepare_host(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        for place in "/etc", "/var/lib":
            upper, work = (tempfile.mkdtemp(dir=self.folder) for _ in range(2))
            os.chmod(upper, 0o755)
            self.shell(f"mount -t overlay -o lowerdir={place},upperdir={upper},workdir={work} overlay {place}")
        self.shell(f"""rm -rf /etc/kubernetes /var/lib/etcd
                       ip link set lo up
                       ip address add {ADDRESS}/32 dev lo
                       ip route add default dev lo src {ADDRESS}
                       mkdir image bin
                       ln -s {PROGRAM} image/etcd
                       ln -s {PROGRAM} bin/raftbus""")

    def shell(self, commands):
        path = f"{self.folder}/bin:{os.environ['PATH']}:{os.environ['RAFTBUS_KUBE_BIN']}"
        variables = {"PATH": path}
        done = subprocess.run(["bash", "-euo", "pipefail", "-c", commands], cwd=self.folder, env=os.environ | variables,
                              capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, f"{commands}: {done.stdout}{done.stderr}")
        return done.stdout

    def type_in(self, *blocks):
        return self.shell("".join([*blocks_under("Prepare"), *blocks]))

    def kubeadm(self, version, *phases):
        (self.folder / "kubeadm.yaml").write_text(CONFIGURATION.format(address=ADDRESS, version=version))
        for phase in phases:
            self.shell(f"kubeadm init phase {phase} --config kubeadm.yaml")

    def start_api_server(self):
        """The test's client has no role, because `kubeadm init` creates the roles in a later phase."""
        [container] = yaml.safe_load((MANIFESTS / "kube-apiserver.yaml").read_text())["spec"]["containers"]
        program, *flags = (word for word in container["command"] if "authorization-mode" not in word)
        self.enterContext(running([f"{os.environ['RAFTBUS_KUBE_BIN']}/{program}", *flags], self.folder / "api.log"))

    def await_member(self):
        eventually(lambda: self.kubelet.has_read_manifest() and self.kubelet.passes_probes(),
                   lambda: (self.folder / "member.log").read_text()[-2000:], 60)

    def call(self, method, path, body=None):
        context = ssl.create_default_context(cafile=KEYS / "ca.crt")
        context.load_cert_chain(KEYS / "apiserver-kubelet-client.crt", KEYS / "apiserver-kubelet-client.key")
        connection = http.client.HTTPSConnection(ADDRESS, 6443, timeout=30, context=context)
        return fetch(connection, method, path, body, {"Content-Type": "application/json"})

    def create(self, name):
        """A request that has timed out may have created the object."""
        eventually(lambda: time.sleep(0.5) or self.call("POST", MAPS, {"metadata": {"name": name}})[0] in (201, 409),
                   f"{name} is created", 300)

    def expect_objects(self, *names):
        """Reads the store and the API server's cache."""
        def listed(query):
            status, text = self.call("GET", MAPS + query)
            return status == 200 and {item["metadata"]["name"] for item in json.loads(text)["items"]}
        for query in "", "?resourceVersion=0":
            eventually(lambda query=query: time.sleep(0.5) or listed(query) == set(names), f"it lists {names}", 120)

    def served_certificate(self):
        with UNVERIFIED_TLS.wrap_socket(socket.create_connection(("127.0.0.1", 2379))) as connection:
            return connection.getpeercert(binary_form=True)

    def start_etcd_after_a_refusal(self):
        """The conversion finds a key that is too long for raftbus."""
        key = "k" * 40_000
        self.type_in(f"etcdctl put {key} kept\n", *blocks_under("Switch"))
        eventually(self.kubelet.has_read_manifest, "the kubelet has started raftbus", 60)
        self.assertEqual(self.kubelet.process.wait(60), 2)
        self.type_in(re.search("`([^`]*)` starts etcd again", section("Verify"))[1])
        self.await_member()
        self.assertEqual(self.type_in(f"etcdctl del {key}"), "1\n")
        self.type_in("etcdctl snapshot save flushed.db")  # etcd first commits the deletion to its database.

    def switch(self):
        self.assertIn("this member is ready", self.type_in(*blocks_under("Check")))
        self.type_in(*blocks_under("Switch"))
        self.await_member()
        self.type_in(*blocks_under("Verify"))
        self.type_in(*blocks_under("Switch"))  # A repetition must keep etcd's manifest.
        self.await_member()
        self.assertEqual(self.shell("diff etcd.yaml raftbus.yaml | grep -c '^>' || true"), "3\n")

    def upgrade(self):
        """Begins as an upgrade without the flag does, with a manifest that has etcd's image."""
        self.kubeadm("v1.33.0", "etcd local")
        eventually(self.kubelet.has_read_manifest, "the kubelet has started etcd", 60)
        self.assertNotEqual(self.kubelet.process.wait(60), 0)
        self.type_in(blocks_under("Switch")[-1])
        self.await_member()

        before = self.served_certificate()
        self.type_in(*blocks_under("Upgrade"))
        eventually(lambda: self.served_certificate() != before, "the member has the new certificate", 60)
        self.type_in(*blocks_under("Verify"))

    def restore_after_a_failed_attempt(self):
        stop, compute, restore, start = blocks_under("Restore")
        self.assertNotIn("Restored", self.type_in(stop, restore, "true\n"))  # back.bump is missing.
        self.assertTrue(os.path.isdir("/var/lib/etcd/raftbus"))
        self.assertIn("Restored", self.type_in(compute, restore, start))

    def test_check_switch_upgrade_back_up_restore_and_return(self):
        if os.getpid() != 1:
            namespaces = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
            subprocess.run([*namespaces, sys.executable, "-m", __spec__.name], env=os.environ | MODULE_ENVIRONMENT,
                           timeout=900, check=True)
            return
        self.prepare_host()
        # The flags for Kubernetes 1.34 need etcd 3.6, so etcd 3.5 runs with those for 1.33.
        self.kubeadm("v1.33.0", "certs all", "etcd local", "control-plane apiserver")
        self.kubelet = Kubelet(self.folder)
        self.kubelet.start()
        self.await_member()
        self.start_api_server()
        self.create("first")

        self.start_etcd_after_a_refusal()
        self.switch()
        self.create("second")
        self.upgrade()
        self.expect_objects("first", "second")

        self.type_in(*blocks_under("Back up"))
        self.create("discarded")
        self.restore_after_a_failed_attempt()
        self.await_member()
        self.type_in(*blocks_under("Verify"))
        self.create("third")
        self.expect_objects("first", "second", "third")

        self.type_in(*blocks_under("Back up"), *blocks_under("Restore")[:3], *blocks_under("Return"))
        self.await_member()
        self.assertNotIn("raftbus", os.readlink(f"/proc/{self.kubelet.process.pid}/exe").rpartition("/")[2])
        self.create("fourth")
        self.expect_objects("first", "second", "third", "fourth")

        # raftbus also runs with the flags for 1.34, and converts the directory a second time.
        self.type_in(blocks_under("Restore")[0])
        self.kubeadm("v1.34.0", "etcd local")
        self.type_in(blocks_under("Switch")[0].replace("etcdctl", "#"), blocks_under("Switch")[1])
        self.assertIn("--feature-gates", (MANIFESTS / "etcd.yaml").read_text())
        self.await_member()
        self.expect_objects("first", "second", "third", "fourth")


if __name__ == "__main__":
    unittest.main()
