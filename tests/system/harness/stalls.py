# SPDX-License-Identifier: MPL-2.0
"""Imitates a busy machine for `tests/soak.sh stalls`: pauses a random node for 0.7 s, again and again."""

import os
import random
import signal
import threading
import time

STALL_SECONDS = 0.7
# The time from the start of one stall to the start of the next. Without this variable, nothing stalls.
PERIOD_SECONDS = float(os.environ.get("RAFTBUS_STALL_PERIOD", "0"))

# Each stall holds this lock, and so does a test that pauses a node. A stall thus never ends a test's pause.
lock = threading.Lock()
_nodes = []


def include(node):
    """Lets the stalls hit this node."""
    if PERIOD_SECONDS and node not in _nodes:
        _nodes.append(node)
        if len(_nodes) == 1:
            threading.Thread(target=_stall_forever, daemon=True).start()


def _stall_forever():
    while True:
        time.sleep(PERIOD_SECONDS - STALL_SECONDS)
        with lock:
            if processes := [node.process for node in _nodes if node.serves()]:
                process = random.SystemRandom().choice(processes)
                process.send_signal(signal.SIGSTOP)
                time.sleep(STALL_SECONDS)
                process.send_signal(signal.SIGCONT)
