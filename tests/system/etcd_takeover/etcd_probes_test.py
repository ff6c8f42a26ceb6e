# SPDX-License-Identifier: MPL-2.0
"""What a member does during the switch from etcd so that a large database does not fail it."""

import json
import ssl
import unittest

from harness.cluster import PROGRAM, free_ports
from etcd_api.etcd_differential_test import etcd_program
from etcd_api.etcd_members import fetch
from etcd_takeover.etcd_switch import RAFTBUS, Members, run_tool


class LongSwitch(unittest.TestCase):
    def test_a_switching_member_is_live_but_not_ready_and_counts_its_quota(self):
        members = self.enterContext(Members(2, "https"))
        certificate, key = members.use_one_certificate()
        tls = ssl.create_default_context(cafile=certificate)
        tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        tls.load_cert_chain(certificate, key)
        members.server_flags += ["--quota-backend-bytes", "100000000"]
        members.start([etcd_program()])
        for value in "old", "value":
            members.ctl("put", "key", value)
        first, second = members.all
        members.keys(at=second)
        members.stop(first)
        members.stop(second)

        metrics = f"http://127.0.0.1:{free_ports(1)}"
        members.launch(RAFTBUS, first, flags=["--listen-metrics-urls", metrics])
        first.logs("waiting for m2")
        expected = {"/livez": 200, "/health?exclude=NOSPACE&serializable=true": 200,
                    "/readyz": 503, "/health": 503, "/health?serializable=false": 503, "/version": 0}
        for url in metrics, first.client:
            self.assertEqual({path: fetch(url + path, tls)[0] for path in expected}, expected)

        members.start(RAFTBUS, second)
        first.logs("ready to serve")
        self.assertEqual(fetch(f"{metrics}/livez")[0], 200)
        (quota,) = json.loads(run_tool(PROGRAM, "quota", "-o", "json", "-e", first.data))
        self.assertEqual((quota["keys"], quota["bytes"], quota["bytes_max"]), (1, 8, 100_000_000))
        members.ctl("del", "key")
