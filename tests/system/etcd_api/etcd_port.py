# SPDX-License-Identifier: MPL-2.0
"""Clusters that serve etcd's API, and two clients for them: etcdctl and the JSON gateway."""

import base64
import http.client
import json
import subprocess

from harness.cluster import NEWEST, PATIENCE, Cluster, eventually

SETTINGS = {"history-bytes": 1 << 30, "value-bytes-max": 1536 << 10, "key-versions": 1}
BYTE_FIELDS = {"key", "value", "range_end", "name", "keys"}
DENIED_WATCH = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"


def configure(cluster, version=NEWEST):
    """Waits until the cluster has formed, and sets what the etcd port needs."""
    eventually(lambda: all((cluster.status(i) or {}).get("cluster_version") == version for i in cluster.nodes),
               lambda: f"the cluster has formed: {cluster.log_tails()}")
    with cluster.client(1) as client:
        for name, value in SETTINGS.items():
            client.done("CONFIG", name=name, value=value, timeout_ms=19_000)
    cluster.wait_until_equal()


class EtcdCluster(Cluster):
    def __init__(self, size=3, options=(), version=NEWEST):
        super().__init__(size, options)
        self.version = version
        for node in self.nodes.values():
            node.options = ["--etcd", node.etcd]

    def __enter__(self):
        self.start()
        configure(self, self.version)
        return self

    def wait_for_tick(self):
        """Waits until every node has applied a further entry. A cluster with a lease appends one every second."""
        last = max(self.status(i, PATIENCE)["last"] for i in self.nodes)
        eventually(lambda: all(self.status(i, PATIENCE)["applied"] > last for i in self.nodes), "a tick is applied")

    def etcd_endpoints(self):
        return ",".join(node.etcd for node in self.nodes.values())


def etcdctl(endpoints, *words, typed="", fails=False):
    """Returns the output of the command: stdout, or stderr if the command must fail."""
    patience = "2s" if fails else f"{PATIENCE}s"
    done = subprocess.run(["etcdctl", "--endpoints", endpoints, "--command-timeout", patience,
                           "--dial-timeout", patience, *map(str, words)],
                          input=typed, capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
    assert (done.returncode != 0) == fails, f"{words} exits with {done.returncode}: {done.stdout}{done.stderr}"
    return done.stderr if fails else done.stdout


def encoded(value, name=""):
    if isinstance(value, dict):
        return {field: encoded(inner, field) for field, inner in value.items()}
    if isinstance(value, list):
        return [encoded(inner, name) for inner in value]
    return base64.b64encode(value.encode()).decode() if name in BYTE_FIELDS else value


def decoded(value, name=""):
    if isinstance(value, dict):
        return {field: decoded(inner, field) for field, inner in value.items()}
    if isinstance(value, list):
        return [decoded(inner, name) for inner in value]
    if name in BYTE_FIELDS:
        return base64.b64decode(value).decode()
    return int(value) if isinstance(value, str) and value.lstrip("-").isdigit() else value


class JsonClient:
    """Uses one connection. Keys and values are text, and numbers are integers."""

    def __init__(self, address, tls=None):
        seconds = 4 * PATIENCE  # Under a sanitizer, a node needs seconds of CPU time for each megabyte.
        self.connection = (http.client.HTTPSConnection(address, timeout=seconds, context=tls) if tls
                           else http.client.HTTPConnection(address, timeout=seconds))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.connection.close()

    def raw(self, path, body=None, headers=None):
        """Returns the HTTP status and the body's JSON."""
        self.connection.request("GET" if body is None else "POST", path, body, headers or {})
        response = self.connection.getresponse()
        return response.status, json.loads(response.read())

    def ask(self, path, **fields):
        return decoded(self.raw(f"/v3/{path}", json.dumps(encoded(fields)))[1])

    def done(self, path, **fields):
        response = self.ask(path, **fields)
        assert "error" not in response, f"{path}: {response}"
        return response

    def put(self, key, value="v", **fields):
        """Returns the revision."""
        return self.done("kv/put", key=key, value=value, **fields)["header"]["revision"]

    def stream(self, path, *requests):
        """Sends the requests in one body, and returns an iterator of the results."""
        self.connection.request("POST", f"/v3/{path}", "".join(json.dumps(encoded(one)) for one in requests))
        return (decoded(one.get("result", one)) for one in map(json.loads, self.connection.getresponse()))
