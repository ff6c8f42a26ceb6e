# SPDX-License-Identifier: MPL-2.0
"""A real kube-apiserver on loopback, and a client for it. RAFTBUS_KUBE_BIN is the folder of the program."""

import contextlib
import http.client
import json
import os
import secrets
import ssl
import subprocess
import time

from harness.cluster import eventually, free_ports

MAPS = "/api/v1/namespaces/default/configmaps"
UNVERIFIED_TLS = ssl.create_default_context()
UNVERIFIED_TLS.check_hostname, UNVERIFIED_TLS.verify_mode = False, ssl.CERT_NONE


@contextlib.contextmanager
def running(command, log):
    with open(log, "ab") as output:
        process = subprocess.Popen([*map(str, command)], cwd="/",
                                   stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    try:
        yield process
    except BaseException:
        print(log.read_text(errors="replace")[-3000:])
        raise
    finally:
        process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(15)
        process.kill()
        process.wait()


def fetch(connection, method, path, body=None, headers=None):
    """Returns the status and the body, or (0, "") if the server does not answer."""
    try:
        with contextlib.closing(connection):
            connection.request(method, path, body and json.dumps(body), headers or {})
            response = connection.getresponse()
            return response.status, response.read().decode()
    except (OSError, http.client.HTTPException):
        return 0, ""


class ApiServer:
    def __init__(self, folder):
        self.folder, self.port, self.token = folder, free_ports(1), secrets.token_hex()
        self.headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        (folder / "tokens").write_text(f"{self.token},tester,1,system:masters\n")
        subprocess.run(["openssl", "genrsa", "-out", folder / "accounts.key"], check=True, capture_output=True)

    def connect(self):
        return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60, context=UNVERIFIED_TLS)

    def call(self, method, path, body=None):
        """Returns the status and the objects of the response."""
        status, text = fetch(self.connect(), method, path, body, self.headers)
        return status, [json.loads(line) for line in text.splitlines() if line.startswith("{")]

    def run(self, program, options):
        words = (f"--{name}={value}" for name, value in options.items())
        return running([f"{os.environ['RAFTBUS_KUBE_BIN']}/{program}", *words], self.folder / f"{program}.log")

    @contextlib.contextmanager
    def serving(self, store_urls, store_options=()):
        key = self.folder / "accounts.key"
        options = {"etcd-servers": ",".join(store_urls), "etcd-compaction-interval": "20s",
                   "bind-address": "127.0.0.1", "advertise-address": "127.0.0.1", "secure-port": self.port,
                   "cert-dir": self.folder / "certificates", "endpoint-reconciler-type": "none",
                   "token-auth-file": self.folder / "tokens", "service-cluster-ip-range": "192.0.2.0/24",
                   "service-account-issuer": "https://127.0.0.1", "service-account-key-file": key,
                   "service-account-signing-key-file": key, **dict(store_options)}
        with self.run("kube-apiserver", options) as process:
            def ready():
                time.sleep(0.5)
                assert process.poll() is None, "kube-apiserver has exited"
                return self.call("GET", "/readyz")[0] == 200
            eventually(ready, "kube-apiserver is ready", 300)
            yield

    def controller_manager(self):
        """Returns a context in which kube-controller-manager runs. It exits if it loses its lease."""
        config = self.folder / "kubeconfig"
        config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{self.port}",
                                                      "insecure-skip-tls-verify": True}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        return self.run("kube-controller-manager", {"kubeconfig": config, "secure-port": 0})
