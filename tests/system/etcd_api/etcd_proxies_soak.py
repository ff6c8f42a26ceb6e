# SPDX-License-Identifier: MPL-2.0
"""A member behind the real HAProxy and nginx, in their TCP and HTTP modes.

tests/soak.sh etcd-proxies runs these tests.
"""

import json
import pathlib
import shutil
import subprocess
import time
import unittest

from harness.cluster import PATIENCE, eventually, free_ports
from etcd_api.etcd_members import WithMembers, fetch
from etcd_api.etcd_port import etcdctl
from etcd_api.grpc_client import PING, ACK, GrpcClient

IDLE_SECONDS = 4
HAPROXY = """
defaults
  mode {mode}
  timeout connect 10s
  timeout client {idle}s
  timeout server {idle}s
listen etcd
  bind {front} {bind}
  option httpchk GET /health
  server member {back} ca-file {authority} check {server}
"""
NGINX = """
load_module {modules}/ngx_stream_module.so;
daemon off;
master_process off;
pid nginx.pid;
events {{}}
"""
NGINX_TCP = "stream {{ server {{ listen {front}; proxy_pass {back}; proxy_timeout {idle}s; }} }}"
NGINX_HTTP = """
http {{
  access_log off;
  client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
  client_max_body_size 0;
  server {{
    listen {front} ssl http2;
    ssl_certificate {bundle};
    ssl_certificate_key {bundle};
    location /etcdserverpb. {{ grpc_pass grpcs://{back}; grpc_read_timeout {idle}s; }}
    location / {{ proxy_pass https://{back}; proxy_http_version 1.1; proxy_buffering off; }}
  }}
}}
"""


class Proxies(WithMembers):
    def setUp(self) -> None:
        super().setUp()
        certificate, key = self.certificate("server")
        member = self.member("--cert-file", certificate, "--key-file", key, "--grpc-keepalive-interval=2s",
                             "--watch-progress-notify-interval=1s")
        member.url, member.tls = member.url.replace("http", "https"), self.context()
        self.start(member)
        bundle = self.directory / "bundle.pem"
        bundle.write_text(certificate.read_text() + key.read_text())
        self.front = f"127.0.0.1:{free_ports(1)}"
        self.fields = {"front": self.front, "back": member.url.removeprefix("https://"), "bundle": bundle,
                       "authority": self.authority(), "idle": IDLE_SECONDS}

    def run_proxy(self, configuration: str, *command: str) -> None:
        path = self.directory / "proxy.conf"
        path.write_text(configuration)
        proxy = self.enterContext(subprocess.Popen([*command, path], cwd=self.directory))
        self.addCleanup(proxy.kill)
        eventually(lambda: fetch(f"https://{self.front}/health", self.context())[0] == 200, "the proxy passes /health")

    def haproxy(self, mode: str, bind: str, server: str) -> None:
        self.run_proxy(HAPROXY.format(mode=mode, bind=bind, server=server, **self.fields), "haproxy", "-db", "-f")

    def nginx(self, section: str) -> None:
        modules = pathlib.Path(shutil.which("nginx") or "").resolve().parents[1] / "lib/nginx/modules"
        self.run_proxy((NGINX + section).format(modules=modules, **self.fields),
                       "nginx", "-e", "stderr", "-p", str(self.directory), "-c")

    def ctl(self, *words: str, typed: str = "") -> str:
        return etcdctl(f"https://{self.front}", "--cacert", self.authority(), *words, typed=typed)

    def assert_serves(self, progress_notify: bool) -> None:
        """The pings of a member pass only a TCP proxy, so a watch behind an HTTP proxy needs progress reports."""
        self.ctl("put", "large", typed="v" * 1_000_000)
        self.assertEqual(self.ctl("get", "large", "--print-value-only").strip(), "v" * 1_000_000)
        for version in "--http1.1", "--http2":
            reply = subprocess.check_output(
                ["curl", "-sSf", version, "--noproxy", "*", "--cacert", self.authority(), "-H", "Expect: 100-continue",
                 "-d", '{"key":"bGFyZ2U="}', f"https://{self.front}/v3/kv/range"], timeout=PATIENCE)
            self.assertEqual(json.loads(reply)["count"], "1")
        with GrpcClient(self.front, tls=self.context()) as client:
            create = b"\x0a\x01k" + (b"\x20\x01" if progress_notify else b"")
            watch = client.begin("/etcdserverpb.Watch/Watch", {1: create}, last=False)
            end = time.monotonic() + 2 * IDLE_SECONDS
            while time.monotonic() < end:
                if client.read_frame() == PING:
                    client.send(PING, ACK, 0, bytes(8))
            self.ctl("put", "k", "after the silence")
            while b"after the silence" not in client.bodies[watch]:
                self.assertNotIn(watch, client.ended)
                client.read_frame()

    def test_haproxy_in_tcp_mode(self) -> None:
        self.haproxy("tcp", "", "check-ssl check-alpn h2,http/1.1")
        self.assert_serves(progress_notify=False)

    def test_haproxy_in_http_mode(self) -> None:
        self.haproxy("http", f"ssl crt {self.fields['bundle']} alpn h2,http/1.1", "ssl alpn h2,http/1.1")
        self.assert_serves(progress_notify=True)

    def test_nginx_in_tcp_mode(self) -> None:
        self.nginx(NGINX_TCP)
        self.assert_serves(progress_notify=False)

    def test_nginx_in_http_mode(self) -> None:
        self.nginx(NGINX_HTTP)
        self.assert_serves(progress_notify=True)


if __name__ == "__main__":
    unittest.main()
