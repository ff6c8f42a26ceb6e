# SPDX-License-Identifier: MPL-2.0
"""Three members with the shipped timeouts, in each way of connecting them: plain, with CURVE, and with TLS."""

import base64
import json
import os
import shutil
import socket
import ssl
import subprocess

from etcd_api.etcd_members import Member, cluster_of, fetch
from harness.client import Client
from harness.cluster import PROGRAM, ROOT, Cluster, Node, eventually, free_ports
from harness.secure import SecureCluster

SIGNED = ("-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE",
          "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "extendedKeyUsage=serverAuth,clientAuth")


def issue(directory, name, *options):
    """Writes NAME.crt and NAME.key."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", f"/CN={name}", "-out", f"{name}.crt", "-keyout", f"{name}.key", *options],
                   cwd=directory, capture_output=True, check=True)


class Plain(Cluster):
    """`raftbus node`, whose etcd port has TLS. The polite client uses the native protocol."""

    value_bytes_max = 1 << 20

    def __init__(self):
        super().__init__(3, spares=1)
        self.prepare()

    def prepare(self):
        self.tls = self.directory / "tls"
        self.tls.mkdir()
        issue(self.tls, "ca")
        issue(self.tls, "client", *SIGNED)
        self.renew_certificate()
        self.hardships = self.directory / "hardships"
        self.hardships.mkdir()
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.hardships / "library.so",
                        ROOT / "tests/system/disks/hardships.c", "-ldl"], check=True)
        self.spare = self.make_spare()
        for node in *self.nodes.values(), self.spare:
            node.environment = {"LD_PRELOAD": str(self.hardships / "library.so"), "HARDSHIPS": str(self.hardships),
                                "RAFTBUS_MEMORY": "1GiB", "RAFTBUS_ARCHIVE": f"{node.data}-archive"}
            node.options = self.options_of(node)

    def make_spare(self):
        return Node(4, self.directory, free_ports(10))

    def options_of(self, node):
        return ["--etcd", node.etcd, "--etcd-cert", self.tls / "node.crt", "--etcd-key", self.tls / "node.key",
                "--etcd-ca", self.tls / "ca.crt"]

    def __enter__(self):
        self.start()
        self.wait_until_ready()
        self.wait_for_version()
        for number in self.nodes:
            eventually(lambda: self.serves(number), self.log_tails)
        return self

    def serves(self, number):
        return self.etcdctl(number, "endpoint", "health", check=False).returncode == 0

    def peer_port(self, node):
        return int(node.peer.rpartition(":")[2])

    def etcd_address(self, number):
        return self.node(number).etcd

    def renew_certificate(self):
        """Returns the new certificate in DER format."""
        issue(self.tls, "next", *SIGNED)
        for kind in "key", "crt":
            (self.tls / f"next.{kind}").rename(self.tls / f"node.{kind}")
        return ssl.PEM_cert_to_DER_cert((self.tls / "node.crt").read_text())

    def presented_certificate(self, number):
        context = ssl.create_default_context(cafile=self.tls / "ca.crt")
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        context.load_cert_chain(self.tls / "client.crt", self.tls / "client.key")
        with socket.create_connection(self.etcd_address(number).split(":"), 10) as plain, \
                context.wrap_socket(plain, server_hostname="127.0.0.1") as secure:
            return secure.getpeercert(binary_form=True)

    def etcdctl(self, number, *words, check=True):
        done = subprocess.run(["etcdctl", f"--endpoints=https://{self.etcd_address(number)}",
                               f"--cacert={self.tls / 'ca.crt'}", f"--cert={self.tls / 'client.crt'}",
                               f"--key={self.tls / 'client.key'}", "--command-timeout=120s", *words],
                              env={**os.environ, "ETCDCTL_API": "3"}, capture_output=True, text=True, timeout=150)
        assert not check or done.returncode == 0, done.stderr
        return done

    def tool(self, number, *words):
        done = subprocess.run([PROGRAM, *words, "-e", self.node(number).client, "-t", "120s", *self.key_options()],
                              capture_output=True, text=True, timeout=300)
        assert done.returncode == 0, done.stderr

    def key_options(self):
        return ["--key-file", "none"]

    def replace(self, number, at):
        """Replaces that member by the spare one, which becomes a voter once it has caught up."""
        self.nodes.pop(number).kill()
        eventually(lambda: self.ask(at, "REMOVE", node=number)["ok"], "the member is removed")
        self.admit_spare(at)
        self.nodes[4] = self.spare
        self.start(4)

    def admit_spare(self, at):
        self.spare.join = self.node(at).client

    def caller(self, number):
        return NativeCaller(self.client(number))


class Curve(Plain, SecureCluster):
    """`raftbus node --keys`, which has no etcd port."""

    def __init__(self):
        SecureCluster.__init__(self, 3, spares=1)
        self.prepare()

    def options_of(self, node):
        return ["--keys", self.file(f"n{node.number}")]

    def serves(self, number):
        return self.ask(number, "KEYS")["ok"]

    def key_options(self):
        return ["--key-file", self.key_file]

    def admit_spare(self, at):
        super().admit_spare(at)
        self.tool(at, "keys", "add", "n4", "--node-file", self.file(f"n{at}"), "--out", self.file("n4"))
        self.spare.options += self.key_options()


class Tls(Plain):
    """`raftbus etcd` with TLS for clients and peers. The polite client uses etcd's API."""

    value_bytes_max = 1_500_000

    def __init__(self):
        Cluster.__init__(self, 0)
        self.nodes = {number: self.member(number) for number in (1, 2, 3)}
        self.peers = cluster_of(*self.nodes.values())
        self.prepare()

    def member(self, number):
        member = Member(number, self.directory, "https")
        member.client = f"ipc://{member.data}/sockets/client"
        member.peer = member.peer_url
        return member

    def make_spare(self):
        return self.member(4)

    def options_of(self, node):
        files = [f"--{side}{flag}={self.tls / name}" for side in ("", "peer-")
                 for flag, name in (("cert-file", "node.crt"), ("key-file", "node.key"))]
        secure_url = node.spare_url.replace("http", "https")
        return [*files, f"--peer-trusted-ca-file={self.tls / 'ca.crt'}", "--heartbeat-interval=100",
                "--election-timeout=1000", f"--listen-client-urls={node.url},{secure_url}"]

    def __enter__(self):
        self.start()
        for member in self.nodes.values():
            member.wait()
        return self

    def leader(self, among=None):
        leading = [number for number in self.nodes if (self.status(number) or {}).get("role") == "leader"]
        return leading[0] if len(leading) == 1 else None

    def etcd_address(self, number):
        return self.node(number).spare_url.removeprefix("http://")

    def replace(self, number, at):
        lost, asked = self.nodes.pop(number), self.node(at)
        lost.kill()
        shutil.rmtree(lost.data)
        asked.ctl("member", "remove", asked.id_of(lost))
        asked.ctl("member", "add", self.spare.name, "--learner", "--peer-urls", self.spare.peer_url)
        self.nodes[4] = self.spare
        self.spare.start(cluster_of(*self.nodes.values()), ["--initial-cluster-state=existing"])

    def caller(self, number):
        return EtcdCaller(self.node(number).url)


class NativeCaller:
    """Each method returns whether it has succeeded within the default timeout. One thread uses an object."""

    def __init__(self, client: Client):
        self._client = client

    def put(self, key, value):
        return self._client.ask("SET", key=key, value=value)["ok"]

    def lock(self, key, seconds):
        self._lease = self._client.done("LEASE", ttl_ms=seconds * 1000)["lease"]
        self._client.done("SET", key=key, value="held", lease=self._lease)

    def renew(self):
        return self._client.ask("RENEW", lease=self._lease)["ok"]


class EtcdCaller:
    """The methods are those of NativeCaller."""

    def __init__(self, url):
        self._url = url

    def _call(self, path, **fields):
        encoded = {name: base64.b64encode(field).decode() if isinstance(field, bytes) else field
                   for name, field in fields.items()}
        status, text = fetch(f"{self._url}/v3/{path}", body=json.dumps(encoded).encode())
        return json.loads(text) if status == 200 else {}

    def put(self, key, value):
        return bool(self._call("kv/put", key=key, value=value))

    def lock(self, key, seconds):
        self._lease = self._call("lease/grant", TTL=seconds)["ID"]
        assert self._call("kv/put", key=key, value=b"held", lease=self._lease)

    def renew(self):
        return "TTL" in self._call("lease/keepalive", ID=self._lease).get("result", {})


MODES = {"plain": Plain, "curve": Curve, "tls": Tls}
