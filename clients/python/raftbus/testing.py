# SPDX-License-Identifier: MPL-2.0
"""Temporary clusters of real nodes, for the tests of an application (docs/clients/testing.md).

Owns: the process `raftbus demo --for-tests`. Must not know: how nodes are started or broken.
"""

import json
import os
import pathlib
import shutil
import subprocess
import time
from contextlib import suppress
from typing import Any, Self

from ._arguments import LeaseLike
from ._sync import SyncClient
from ._values import Error, Fields

__all__ = ["Cluster"]

LEADER_TIMEOUT, LEADER_POLL_INTERVAL = 20.0, 0.02  # seconds


class Cluster:
    """A cluster with a leader, on free ports of loopback. Its nodes have the ids 1 to `nodes`.

    The nodes and their data end with close(), with the `with` block, or with this process. `program` is
    the path of the command `raftbus` (default: $RAFTBUS_BIN, or the one in PATH).
    """

    def __init__(self, nodes: int = 1, *, program: str | os.PathLike[str] | None = None) -> None:
        wanted = os.fspath(program or os.environ.get("RAFTBUS_BIN") or "raftbus")
        if not (found := shutil.which(wanted)):
            raise FileNotFoundError(f"cannot find {wanted}: install raftbus, or set RAFTBUS_BIN to its path")
        # In a session of its own, the process survives a kill of the test's group, and cleans up.
        self._process = subprocess.Popen([found, "demo", str(nodes), "--for-tests"], stdin=subprocess.PIPE,
                                         stdout=subprocess.PIPE, text=True, start_new_session=True)
        self._pid = os.getpid()
        self._clients: list[SyncClient] = []
        try:
            started = self._read()
        except BaseException:
            self.close()
            raise
        self.endpoints: list[str] = started["endpoints"]
        self.directory = pathlib.Path(started["directory"])  # it has the logs n1.log, n2.log, …

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the clients from client(), stops the nodes, and deletes their data."""
        while self._clients:
            self._clients.pop().close()
        if self._pid == os.getpid() and self._process.returncode is None:
            self._process.communicate("quit\n")  # The child of a fork may keep the pipe open.

    @property
    def environment(self) -> dict[str, str]:
        """The variables that lead a client with default settings, or a command, to this cluster."""
        return {"RAFTBUS_ENDPOINTS": ",".join(self.endpoints), "RAFTBUS_KEY": "none"}

    def client(self, **settings: Any) -> SyncClient:
        """A new client of this cluster. It takes the keyword arguments of SyncClient."""
        self._clients.append(client := SyncClient(self.endpoints, key="none", **settings))
        return client

    def leader(self) -> int:
        """Waits until a node leads with a quorum, and returns its id."""
        deadline = time.monotonic() + LEADER_TIMEOUT
        with SyncClient(self.endpoints, key="none", timeout=LEADER_TIMEOUT) as client:
            while time.monotonic() < deadline:
                with suppress(Error):
                    return int(client.request("HEARTBEAT", timeout=1)["leader"])
                time.sleep(LEADER_POLL_INTERVAL)
        raise TimeoutError(f"no node has become the leader in {LEADER_TIMEOUT:.0f} s")

    def kill(self, node: int) -> None:
        """Ends the node as in a crash. Its data stays."""
        self._cause(f"kill {node:d}")

    def start(self, node: int) -> None:
        """Starts a node again, on the same ports."""
        self._cause(f"start {node:d}")

    def pause(self, node: int) -> None:
        """Freezes the node. Its connections stay open."""
        self._cause(f"pause {node:d}")

    def resume(self, node: int) -> None:
        """Lets a paused node continue."""
        self._cause(f"resume {node:d}")

    def cut(self, node: int) -> None:
        """Cuts the node off from the other nodes, in the place of any earlier cut. Clients still reach it."""
        self._cause(f"cut {node:d}")

    def heal(self) -> None:
        """Undoes all faults."""
        self._cause("heal")

    def expire(self, lease: LeaseLike) -> None:
        """Ends the lease and deletes its keys, without the knowledge of its owner."""
        with SyncClient(self.endpoints, key="none") as client:
            client.revoke_lease(lease)

    def _cause(self, fault: str) -> None:
        print(fault, file=self._process.stdin, flush=True)
        if not (outcome := self._read())["ok"]:
            raise RuntimeError(f"{fault}: {outcome['message']}")

    def _read(self) -> Fields:
        assert self._process.stdout
        if not (line := self._process.stdout.readline()):
            raise RuntimeError(f"raftbus demo has ended with the code {self._process.wait()}; stderr has the cause")
        return dict(json.loads(line))
