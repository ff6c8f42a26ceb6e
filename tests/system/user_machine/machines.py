# SPDX-License-Identifier: MPL-2.0
"""Clusters whose nodes run a program with a user's state machine, and clients of such a machine.

Owns: which program the nodes run. Must not know: what the machine's commands mean.
"""

import os
import pathlib
import subprocess

from harness.client import NoAnswer
from harness.cluster import PROGRAM, eventually

# tests/testing/counter_machine.hpp lists its commands, and counter_program.cpp its variants.
COUNTER = str(pathlib.Path(PROGRAM).with_name("raftbus-test-machine"))


def with_machine(cluster, program=COUNTER, **variables):
    """Makes the nodes of a cluster that has not started run the program, and returns the cluster."""
    for node in cluster.nodes.values():
        node.program, node.environment = str(program), dict(variables)
    return cluster


def run(program, *words, cluster=None, exits=0, seconds=600, **variables):
    """Runs a command of the program, and returns what it prints on both streams."""
    if cluster:
        variables = {"RAFTBUS_ENDPOINTS": ",".join(node.client for node in cluster.nodes.values()),
                     "RAFTBUS_KEY": getattr(cluster, "key_file", "none"), "RAFTBUS_TIMEOUT": "30s", **variables}
    done = subprocess.run([program, *map(str, words)], env={**os.environ, **variables}, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=seconds, check=False)
    assert done.returncode == exits, f"{words} exits with {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


class MachineClient:
    """One session, which repeats each request on the running nodes until it has an answer."""

    def __init__(self, cluster):
        self._cluster, self._attempts, self._seq = cluster, 0, 0
        self._session = self._answer("SESSION")["session"]

    def apply(self, command):
        self._seq += 1
        return self._answer("APPLY", value=command, session=self._session, seq=self._seq)["value"].decode()

    def query(self, question):
        return self._answer("QUERY", value=question)["value"].decode()

    def _answer(self, op, **fields):
        def attempt():
            self._attempts += 1
            running = [number for number, node in self._cluster.nodes.items() if node.serves()]
            try:
                reply = self._cluster.ask(running[self._attempts % len(running)], op, seconds=1.5,
                                          timeout_ms=1000, **fields)
            except NoAnswer:
                return None
            assert reply["ok"] or reply["error"] in ("TIMEOUT", "NO_LEADER", "BUSY"), reply
            return reply["ok"] and reply
        return eventually(attempt, f"{op} {fields} is answered", seconds=120)
