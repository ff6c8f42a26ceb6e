# SPDX-License-Identifier: MPL-2.0
"""Import and restore never report that nothing was executed when a write may have been."""

import subprocess
import unittest
from typing import Callable

import zmq

from harness.client import unpack
from harness.cluster import PROGRAM, Cluster, free_ports
from harness.commands import WithClusters


class Outcomes(WithClusters):
    def relayed(self, cluster: Cluster, words: list[object], op: str, then: Callable[[], object],
                lose_reply: bool) -> tuple[int, str]:
        """Runs the command through a relay, which calls `then` once the node has answered the first `op`."""
        with zmq.Context.instance().socket(zmq.ROUTER) as relay, cluster.client(1) as node:
            relay.linger = 0
            relay.bind(endpoint := f"tcp://127.0.0.1:{free_ports(1)}")
            with subprocess.Popen([PROGRAM, *map(str, words), "-e", endpoint, "-t", "3s"],
                                  stderr=subprocess.PIPE, text=True) as command:
                seen = False
                while command.poll() is None:
                    if not relay.poll(20):
                        continue
                    *route, body = relay.recv_multipart()
                    node.send_body(body)
                    reply = node.receive_frames()[1]
                    if unpack(body)["op"] == op and not seen:
                        seen = True
                        then()
                        if lose_reply:
                            continue
                    relay.send_multipart([*route, reply])
                return command.returncode, command.stderr.read()

    def test_an_executed_write_whose_resend_is_refused_has_an_unknown_outcome(self) -> None:
        cluster = self.cluster()
        self.file.write_text('{"key": "k", "value": "too long for the new limit"}')
        code, message = self.relayed(cluster, ["import", self.file], "TXN", lose_reply=True,
                                     then=lambda: self.done(cluster, "CONFIG", name="value-bytes-max", value=4))
        self.assertEqual((code, list(self.contents(cluster))), (5, [b"k"]), message)
        self.assertIn("TOO_LARGE", message)

    def test_a_refusal_does_not_hide_the_earlier_writes(self) -> None:
        cluster = self.cluster()
        self.file.write_text('{"key": "a", "value": ""}\n{"key": "b", "value": ""}')
        code, message = self.relayed(cluster, ["import", self.file, "--if-absent", "--window=1"], "SET",
                                     lose_reply=False, then=lambda: self.done(cluster, "INCARNATE"))
        self.assertEqual((code, list(self.contents(cluster))), (5, [b"a"]), message)
        self.assertNotIn("nothing was executed", message)

    def test_revisions_that_may_have_been_raised_are_not_called_unchanged(self) -> None:
        cluster = self.cluster()
        code, message = self.relayed(cluster, ["restore", "--volumes"], "INCARNATE", lose_reply=True,
                                     then=lambda: self.done(cluster, "INCARNATE", above=2**52 - 1))
        self.assertEqual(code, 5, message)
        self.assertIn("no revisions are left", message)


if __name__ == "__main__":
    unittest.main()
