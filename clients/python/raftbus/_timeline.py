# SPDX-License-Identifier: MPL-2.0
"""Which cluster a client uses, and which history of that cluster.

Owns: the choice of the cluster, and the detection of a restore or recovery. Must not know: links.
"""

from ._values import Fields


def has_id(status: Fields) -> bool:
    """A node reports the name of its cluster until the cluster has formed, or the node has joined."""
    return bool(status["cluster"] != status.get("cluster_name"))


class Timeline:
    """Follows the statuses of the listed endpoints.

    Revisions, sessions and locks belong to one value of `number`, which grows when the client changes
    to another cluster, and when its cluster begins another incarnation. After the first choice, only
    more than half of the listed endpoints can change the cluster.
    """

    def __init__(self, listed: int) -> None:
        self._listed = listed  # the number of listed endpoints, reachable or not
        self._applied = 0  # the highest index that a node of the cluster has reported
        self.cluster = ""  # empty until the first choice
        self.incarnation = 0  # 0 until a node has reported one
        self.number = 0

    def choose(self, reports: list[Fields], complete: bool) -> None:
        """`reports` has the statuses of the listed endpoints that have answered, in the order of the
        list. `complete` means that the first choice must not wait for further reports."""
        clusters = [report["cluster"] for report in reports]
        majority = next((report for report in reports if 2 * clusters.count(report["cluster"]) > self._listed), None)
        if self.cluster:
            self._adopt_id(reports)
            if majority and has_id(majority) and majority["cluster"] != self.cluster:
                self.cluster, self.incarnation, self._applied = majority["cluster"], 0, 0
                self.number += 1
        elif majority or (reports and complete):
            best = majority or max(reports, key=lambda report: (has_id(report), clusters.count(report["cluster"])))
            self.cluster = best["cluster"]
            self._adopt_id(reports)

    def note(self, status: Fields) -> None:
        """Detects a new incarnation. A node that lags may still report the previous one."""
        if status["cluster"] != self.cluster or status["applied"] < self._applied:
            return
        self._applied = status["applied"]
        if incarnation := status.get("incarnation"):
            if self.incarnation not in (0, incarnation):
                self.number += 1
            self.incarnation = incarnation

    def _adopt_id(self, reports: list[Fields]) -> None:
        """A cluster that was chosen before it had formed remains the same cluster with its id."""
        for report in reports:
            if report.get("cluster_name") == self.cluster:
                self.cluster = report["cluster"]
