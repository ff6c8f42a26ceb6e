# SPDX-License-Identifier: MPL-2.0
"""The program for QueueScenarios of client_libraries/scenarios.py, with one `raftbus lock` for each contender.

Its arguments are the path of raftbus, and the name of the scenario.
"""

import subprocess
import sys
import threading

OUTCOMES = {0: "ok", 2: "BAD_REQUEST", 4: "LOCK_HELD", 74: "LOCK_LOST"}  # by exit code


class Contender:
    """Its command prints the token, and runs until release()."""

    def __init__(self, mode: str, ttl_ms: str, wait_ms: str) -> None:
        options = [f"--ttl={ttl_ms}ms", "--timeout=60s"]
        if mode != "exclusive":
            options.append(f"--{mode}")
        if wait_ms != "-1":
            options.append(f"--wait={wait_ms}ms")
        self._process = subprocess.Popen(
            [sys.argv[1], "lock", "job", *options, "--", "sh", "-c", "echo $RAFTBUS_FENCING_TOKEN; exec cat"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def token(self) -> str:
        """Returns an empty text if the command was not run."""
        assert self._process.stdout
        return self._process.stdout.readline().strip()

    def await_end(self) -> None:
        self._process.wait()

    def release(self) -> tuple[str, str]:
        """Returns the outcome, and the messages in one line."""
        messages = " ".join(self._process.communicate()[1].split())
        return OUTCOMES.get(self._process.returncode, messages), messages


def contender() -> None:
    one = Contender(*input().split())
    if not (token := one.token()):
        print(*one.release(), flush=True)
        return
    print("held", token, flush=True)
    if input() == "loss":
        one.await_end()
    print(one.release()[0], flush=True)


def crowd() -> None:
    def take_turn(one: Contender) -> None:
        print("held" if one.token() else one.release()[1], flush=True)
        input()
        one.release()

    for _ in range(int(input())):
        threading.Thread(target=take_turn, args=[Contender("limit=1", "600000", "-1")]).start()


if __name__ == "__main__":
    {"contender": contender, "crowd": crowd}[sys.argv[2]]()
