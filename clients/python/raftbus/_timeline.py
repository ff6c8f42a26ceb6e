# SPDX-License-Identifier: MPL-2.0
"""Which cluster a client uses, and which history of that cluster.

Owns: the choice of the cluster, and the detection of a restore or recovery. Must not know: links.
"""

from time import monotonic
from typing import NamedTuple

from ._log import warn
from ._values import Fields

MOVE_AFTER = 2.0  # seconds, at least, for which a successor answers while the client's cluster does not
REPORT_GAP_MAX = 5.0  # seconds; after a longer gap, the client's cluster may have answered unnoticed


def has_id(status: Fields) -> bool:
    """A node reports the name of its cluster until the cluster has formed, or the node has joined."""
    return bool(status["cluster"] != status.get("cluster_name"))


class Checkpoint(NamedTuple):
    """At the boot_time() `moment`, the cluster had committed nothing after `revision`."""
    revision: int = 0
    moment: float = 0.0


class Timeline:
    """Follows the statuses of the listed endpoints.

    Revisions, sessions and locks belong to one value of `number`, which grows when the client moves
    to another cluster, and when its cluster begins another incarnation. After the first choice, the
    client moves only to a successor of its cluster, and never to a cluster that it has left.
    """

    def __init__(self) -> None:
        self._applied = 0  # the highest index that a node of the cluster has reported
        self._left: set[str] = set()
        self._stranded_since: float | None = None  # when a successor first answered alone
        self._successor_seen = 0.0
        self.cluster = ""  # empty until the first choice
        self.incarnation = 0  # 0 until a node has reported one
        self.number = 0
        self.checkpoint = Checkpoint()  # the latest one of the cluster

    def choose(self, reports: list[Fields], listed: int, complete: bool) -> None:
        """Makes the first choice. `reports` has the statuses of those of the `listed` endpoints that
        have answered, in the order of the list. With `complete`, it waits for no further reports."""
        clusters = [report["cluster"] for report in reports]
        if reports and not self.cluster:
            best = max(reports, key=lambda report: (has_id(report), clusters.count(report["cluster"])))
            if complete or 2 * clusters.count(best["cluster"]) > listed:
                self.cluster = best["cluster"]
        for report in reports:  # A cluster that was chosen before it had formed now has its id.
            if report.get("cluster_name") == self.cluster:
                self.cluster = report["cluster"]

    def is_successor(self, status: Fields) -> bool:
        return self.cluster in status.get("predecessors", ()) and status["cluster"] not in self._left | {self.cluster}

    def follow(self, reports: list[Fields], served: bool, failover_wait: float) -> None:
        """Moves to the latest successor in `reports`, once the client's cluster has not `served` for a while."""
        successors, now = list(filter(self.is_successor, reports)), monotonic()
        if served or now - self._successor_seen > REPORT_GAP_MAX:
            self._stranded_since = None
        if served or not successors:
            return
        self._stranded_since, self._successor_seen = self._stranded_since or now, now
        if now - self._stranded_since < max(MOVE_AFTER, failover_wait):
            return
        successor = max(successors, key=lambda report: len(report["predecessors"]))["cluster"]
        warn(f"The raftbus cluster {self.cluster} no longer answers, so the client moves to its successor "
             f"{successor}. Its locks and watches end")
        self._left.add(self.cluster)
        self.cluster, self.incarnation, self._applied, self._stranded_since = successor, 0, 0, None
        self.checkpoint = Checkpoint()
        self.number += 1

    def note_commit(self, status: Fields, asked_at: float) -> None:
        """Takes the status of a node of the cluster. A node that lags or has no leader proves nothing."""
        if status["leader"]:
            self.checkpoint = max(self.checkpoint, Checkpoint(status["commit"], asked_at))

    def note(self, status: Fields) -> None:
        """Detects a new incarnation. A node that lags may still report the previous one."""
        if status["cluster"] != self.cluster or status["applied"] < self._applied:
            return
        self._applied = status["applied"]
        if incarnation := status.get("incarnation"):
            if self.incarnation not in (0, incarnation):
                self.number += 1
            self.incarnation = incarnation
