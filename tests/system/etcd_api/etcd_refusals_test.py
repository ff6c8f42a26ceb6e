# SPDX-License-Identifier: MPL-2.0
"""A refused call costs only itself. tests/soak.sh etcd repeats this test with the newest libnghttp2."""

import unittest

from etcd_api.etcd_members import WithMembers
from etcd_api.grpc_client import DATA, GrpcClient

PUT = "/etcdserverpb.KV/Put"
FRAMES = 12_000  # By default, libnghttp2 1.69 closes a connection after 10,000 frames of streams that were reset.


class EarlyRefusal(WithMembers):
    def test_the_rest_of_a_refused_request_does_not_close_the_connection(self):
        member, = self.start(self.member())
        with GrpcClient(member.url.removeprefix("http://")) as client:
            stream = client.open(PUT)
            client.send(DATA, 0, stream, b"\0" + (3 << 20).to_bytes(4))
            self.assertIn("larger than max", client.finish(stream)[2])
            for _ in range(FRAMES):
                client.send(DATA, 0, stream, b"x")
            self.assertEqual(client.call(PUT, {1: b"key", 2: b"value"})[1:], (0, ""))
        self.assertEqual(member.value("key"), "value")


if __name__ == "__main__":
    unittest.main()
