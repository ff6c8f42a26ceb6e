# SPDX-License-Identifier: MPL-2.0
"""A network namespace whose loopback device slows or drops the packets to chosen ports. Needs root.

The kernel shapes the packets, so TCP sees the queues and losses of a real link.
"""

import os
import re
import subprocess
import sys
import unittest

from harness.cluster import MODULE_ENVIRONMENT


def _run(*lines):
    return "".join(subprocess.check_output(line.split(), text=True) for line in lines)


def run_isolated(module, *arguments, seconds):
    """Runs a module of the tests in a namespace of its own, and returns the completed process."""
    if subprocess.run(["unshare", "--net", "true"], capture_output=True).returncode:
        raise unittest.SkipTest("this test needs root")
    script = 'ip link set lo mtu 1500 gso_max_size 1500 up && exec "$@"'
    return subprocess.run(["unshare", "--net", "sh", "-c", script, "-", sys.executable, "-m", module, *arguments],
                          env={**os.environ, **MODULE_ENVIRONMENT}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=seconds)


def slow_down(kilobits, *ports):
    """The packets to each of these ports get that bandwidth, behind a router's queue of 100 ms."""
    _run("tc qdisc add dev lo root handle 1: htb")
    for number, port in enumerate(ports, 1):
        _run(f"tc class add dev lo parent 1: classid 1:{number} htb rate {kilobits}kbit burst 16k cburst 16k",
             f"tc qdisc add dev lo parent 1:{number} bfifo limit {kilobits * 100 // 8}",
             f"tc filter add dev lo parent 1: protocol ip u32 match ip dport {port} 0xffff flowid 1:{number}")


def bytes_carried():
    """Returns the bytes that each slow link has carried."""
    return [int(number) for number in re.findall(r"Sent (\d+) bytes", _run("tc -s class show dev lo"))]


def speed_up():
    _run("tc qdisc del dev lo root")


def drop(percent, *ports):
    """Drops that share of the packets to these ports."""
    _run("nft add table ip lossy", "nft add chain ip lossy in { type filter hook input priority 0 ; }",
         *(f"nft add rule ip lossy in tcp dport {port} numgen random mod 100 <= {percent - 1} drop" for port in ports))


def drop_nothing():
    _run("nft delete table ip lossy")
