# SPDX-License-Identifier: MPL-2.0
"""Processes of `raftbus etcd`, their certificates, and a test case that owns both."""

import contextlib
import json
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request

from harness import timing
from harness.cluster import PATIENCE, PROGRAM, TEST_PROGRAM, Node, eventually, free_ports
from etcd_api.etcd_port import etcdctl

START_PATIENCE = 5 * PATIENCE  # A recovery inspects the log several times, which is slow under a sanitizer.


def timing_flags():
    return ("--heartbeat-interval", "50", "--election-timeout", "2000" if timing.patient else "300")


def fetch(url, tls=None, body=None):
    """Returns the HTTP status and the text. The status is 0 if the connection fails."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
    try:
        with opener.open(url, body, timeout=PATIENCE) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()
    except OSError as failure:
        return 0, str(failure)


class Member(Node):
    """Its log and its data directory are named after its number."""

    def __init__(self, number, directory, peer_scheme="http"):
        port = free_ports(3)
        super().__init__(number, directory, port)
        self.name, self.peer_port = f"m{number}", port + 1
        self.url, self.spare_url = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 2}"
        self.peer_url = f"{peer_scheme}://127.0.0.1:{port + 1}"
        self.tls = None  # The context of its clients.
        self.arguments = None  # These words replace the whole command line.

    def command(self, peers, options=()):
        return [*map(str, self.arguments or [
            *self.prefix, TEST_PROGRAM if self.hooks else self.program, "etcd", "--name", self.name,
            "--data-dir", self.data, "--listen-client-urls", self.url,
            "--listen-peer-urls", self.peer_url, "--initial-advertise-peer-urls", self.peer_url,
            "--initial-cluster", peers, *timing_flags(), *self.options, *options])]

    def healthy(self):
        assert self.runs(), self.log_tail()
        return fetch(f"{self.url}/health", self.tls)[0] == 200

    def wait(self):
        eventually(self.healthy, lambda: f"{self.name} is healthy: {self.log_tail()}", START_PATIENCE)
        return self

    def stop(self):
        self.terminate()
        assert self.process.wait(PATIENCE) == 0, self.log_tail()

    def refusal(self):
        """Waits until the process has refused to start, and returns its log."""
        assert self.process.wait(START_PATIENCE) == 2, self.log_tail()
        return self.log_tail()

    def ctl(self, *words, **how):
        return etcdctl(self.url, *words, **how)

    def value(self, key, *options):
        return self.ctl("get", key, "--print-value-only", *options).strip()

    def members(self):
        """Returns the member list by peer URL."""
        return {one["peerURLs"][0]: one for one in json.loads(self.ctl("member", "list", "-w", "json"))["members"]}

    def id_of(self, other):
        return f"{self.members()[other.peer_url]['ID']:x}"

    def tool(self, *words):
        """Runs a command of raftbus through the data directory, and returns its output."""
        done = subprocess.run([PROGRAM, *map(str, words), "-e", self.data, "-t", f"{PATIENCE}s"],
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
        assert done.returncode == 0, f"{words} exits with {done.returncode}: {done.stdout}{done.stderr}"
        return done.stdout

    def admits_peer(self, context, protocol=None):
        """True if the peer port passes the connection on to a ZeroMQ socket, which greets first."""
        context.set_alpn_protocols([protocol] if protocol else [])
        with contextlib.suppress(ssl.SSLError, ConnectionError), \
                socket.create_connection(("127.0.0.1", self.peer_port), PATIENCE) as plain, \
                context.wrap_socket(plain, server_hostname="127.0.0.1") as link:
            return link.recv(1) == b"\xff"
        return False

    def listening_ports(self):
        sockets = {os.path.realpath(path).rpartition("/")[2]
                   for path in pathlib.Path(f"/proc/{self.process.pid}/fd").iterdir()}
        tables = pathlib.Path(f"/proc/{self.process.pid}/net").glob("tcp*")
        rows = [line.split() for table in tables for line in table.read_text().splitlines()[1:]]
        return {int(row[1].rpartition(":")[2], 16) for row in rows
                if row[3] == "0A" and f"socket:[{row[9]}]" in sockets}


def cluster_of(*members):
    return ",".join(f"{member.name}={member.peer_url}" for member in members)


class WithMembers(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="raftbus-test-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        self.count = 0

    def member(self, *flags, peer_scheme="http"):
        """Returns a member that has not started."""
        self.count += 1
        member = Member(self.count, self.directory, peer_scheme)
        member.options = list(flags)
        self.addCleanup(lambda: self.assertEqual(member.sanitizer_report(), ""))
        self.addCleanup(member.kill)
        return member

    def start(self, *members):
        for member in members:
            member.start(cluster_of(*members))
        return [member.wait() for member in members]

    def one(self, *flags):
        return self.start(self.member(*flags))[0]

    def refusal_of(self, *flags):
        member = self.member(*flags)
        member.start(cluster_of(member))
        return member.refusal()

    def certificate(self, name, authority="ca", host="IP:127.0.0.1"):
        """Returns the paths of a certificate and its key, which are created at the first call."""
        files = [self.directory / f"{name}.{kind}" for kind in ("crt", "key")]
        if files[0].exists():
            return files
        signed = []
        if authority:
            signer = self.certificate(authority, None)
            signed = ["-CA", signer[0], "-CAkey", signer[1], "-addext", "basicConstraints=CA:FALSE",
                      "-addext", f"subjectAltName={host}", "-addext", "extendedKeyUsage=serverAuth,clientAuth"]
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", f"/CN={name}", "-out", files[0], "-keyout", files[1], *signed],
                       capture_output=True, check=True)
        return files

    def authority(self):
        return self.certificate("ca", None)[0]

    def context(self, files=None):
        context = ssl.create_default_context(cafile=self.authority())
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        if files:
            context.load_cert_chain(*files)
        return context

    def tls_peer(self, *flags, files=None):
        """Returns a member with peer TLS that has not started."""
        certificate, key = files or self.certificate("peer")
        return self.member("--peer-cert-file", certificate, "--peer-key-file", key,
                           "--peer-trusted-ca-file", self.authority(), *flags, peer_scheme="https")
