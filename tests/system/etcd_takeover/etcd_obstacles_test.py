# SPDX-License-Identifier: MPL-2.0
"""A member starts where etcd has run, or names the obstacle before it changes anything."""

import errno
import json
import platform
import socket
import sys
import unittest

from harness.cluster import PATIENCE
from etcd_takeover.etcd_switch import RAFTBUS
from etcd_takeover.etcd_takeover_test import Switching

SOCKET, SCHED_SETSCHEDULER = {"x86_64": (41, 144), "aarch64": (198, 119)}[platform.machine()]
# A step of a seccomp filter has an operation, the steps to skip if it holds or fails, and an operand.
LOAD, EQUALS, RETURN = 0x20, 0x15, 0x06
NUMBER_OF_CALL, FIRST_ARGUMENT = (LOAD, 0, 0, 0), (LOAD, 0, 0, 16)
ALLOW, KILL, FAIL = ((RETURN, 0, 0, action) for action in (0x7fff0000, 0x80000000, 0x50000 + errno.EAFNOSUPPORT))
WITHOUT_NETLINK = [NUMBER_OF_CALL, (EQUALS, 0, 3, SOCKET), FIRST_ARGUMENT, (EQUALS, 0, 1, socket.AF_NETLINK), FAIL,
                   ALLOW]
WITHOUT_RESOURCES = [NUMBER_OF_CALL, (EQUALS, 0, 1, SCHED_SETSCHEDULER), KILL, ALLOW]
INSTALL_FILTER = """
import ctypes, json, os, struct, sys
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2
steps = [struct.pack("HBBI", *step) for step in json.loads(sys.argv[1])]
program = ctypes.create_string_buffer(b"".join(steps))
libc = ctypes.CDLL(None)
assert libc.prctl(PR_SET_NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0))) == 0
assert libc.prctl(PR_SET_SECCOMP, ctypes.c_ulong(SECCOMP_MODE_FILTER),
                  struct.pack("HP", len(steps), ctypes.addressof(program))) == 0
os.execv(sys.argv[2], sys.argv[2:])
"""


def under(steps):
    return [sys.executable, "-c", INSTALL_FILTER, json.dumps(steps), *RAFTBUS]


class Obstacles(Switching):
    def setUp(self):
        super().setUp()
        self.members.start(self.etcd)
        self.ctl("put", "key", "value")
        self.members.stop()

    def test_the_line_of_a_unit_that_forbids_too_much_is_named(self):
        for steps, line in (WITHOUT_NETLINK, "RestrictAddressFamilies"), (WITHOUT_RESOURCES, "SystemCallFilter"):
            for rehearsal in ["--check"], []:
                self.members.launch(under(steps), flags=rehearsal)
                self.assertEqual((self.first.process.wait(PATIENCE), self.first.is_fenced()), (2, False))
                self.assertIn(line, self.first.said())

    def test_another_filter_is_no_obstacle(self):
        self.members.start(under([ALLOW]))
        self.assertEqual(self.ctl("get", "key").split(), ["key", "value"])

    def test_version_2_of_the_api_prevents_only_the_switch(self):
        code, report = self.members.rehearse(self.first, "--enable-v2=true")
        self.assertEqual((code, "--enable-v2 is on" in report), (2, True), report)
        self.assertNotIn("has no effect", report)
        self.assertIn("--enable-v2 is on", self.members.refusal(self.first, "--enable-v2=true"))
        self.assertFalse(self.first.is_fenced())
        self.members.start(RAFTBUS, flags=["--enable-v2=false"])
        self.members.stop()
        self.members.start(RAFTBUS, flags=["--enable-v2=true"])


if __name__ == "__main__":
    unittest.main()
