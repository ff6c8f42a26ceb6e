# SPDX-License-Identifier: MPL-2.0
"""The links to all members.

Owns: which nodes there are, and which one is asked next. Must not know: what is asked.
"""

import asyncio
import re
from collections.abc import Container

from ._link import Link
from ._outages import OutageLog
from ._settings import Key
from ._timeline import Timeline, has_id
from ._values import Fields, failure

# After these failures another node, or a later attempt, may succeed.
PASSING = {"BUSY", "DAMAGED", "NO_LEADER", "TIMEOUT", "UNREACHABLE"}
CHOICE_WAIT = 0.2  # seconds for further reports after the first, unless a majority agrees
UNIT_SECONDS = {"s": 1.0, "ms": 1e-3, "us": 1e-6}


def _longest_election_timeout(status: Fields) -> float:
    """MAX of the option election-timeout, such as "5110ms-6s", in seconds; 0 if it is absent."""
    for option in status.get("options", ()):
        if option["name"] == "election-timeout":
            if found := re.search(r"-(\d+)(s|ms|us)$", option["value"]):
                return int(found[1]) * UNIT_SECONDS[found[2]]
    return 0.0


class Nodes:
    """Connects at its first use. Prefers the leader, and then the nodes that have not failed.

    A link works only while its status reports the timeline's cluster. Any address may lead to
    another cluster, as through a tunnel or after a mistake in the list.
    """

    def __init__(self, seeds: list[str], key: Key | None, name: bytes, discover: bool) -> None:
        self._seeds, self._key, self._discover = list(dict.fromkeys(seeds)), key, discover
        self._name = name
        self._links: list[Link] = []  # the best one first
        self.timeline = Timeline(len(self._seeds))
        self._choice_timer: asyncio.TimerHandle | None = None
        self._outages: OutageLog | None = None
        self._closed = False
        # The seconds that a call needs to outlast a failover; 0 until a node has reported them.
        # The wait covers two elections, because a vote can be split.
        self.failover_wait = 0.0

    def pick(self, at: str | None = None, avoid: Container[Link] = ()) -> Link | None:
        """The best link that works, or the one to the endpoint `at` if that works. A caller may also
        select a node that belongs to no cluster yet."""
        if not self._links and not self._closed:
            self._outages = OutageLog(self._outage)
            self._connect_to(self._seeds)
        for link in self._links:
            if at not in (None, link.endpoint) or link in avoid:
                continue
            if self._works(link) or (at and link.status and not has_id(link.status)):
                return link
        return None

    def put_last(self, link: Link) -> None:
        self._links.sort(key=lambda other: other is link)

    def can_lose_another(self, lost: list[int]) -> bool:
        """Whether a quorum would survive one more crash, without the `lost` nodes (0: an unknown
        one) and the unreachable ones. False if no node has reported the members."""
        statuses = (link.status for link in self._links if self._works(link))
        status: Fields = next(statuses, {})
        voters = {member["node"] for member in status.get("members", ()) if member["kind"] == "voter"}
        unreachable = {peer["node"] for peer in status.get("unreachable", ())}
        return 2 * (len(lost) + len((voters & unreachable) - set(lost)) + 1) < len(voters)

    def why_none(self, at: str | None = None) -> Fields:
        """The failure that says why `pick` has found nothing."""
        if self._closed:
            return failure("CLOSED", "the client is closed")
        links = [link for link in self._links if at in (None, link.endpoint)]
        if all(link.tried for link in links):
            for link in links:
                if link.refusal and link.refusal["error"] not in PASSING:  # as for a revoked key
                    return link.refusal
        why = ", ".join(f"{link.endpoint} ({self._trouble_of(link)})" for link in links)
        return failure("UNREACHABLE", f"cannot reach {why or at}")

    def close(self) -> None:
        self._closed = True
        if self._outages:
            self._outages.close()
        self._connect_to([])

    def _works(self, link: Link) -> bool:
        return link.status.get("cluster") == self.timeline.cluster

    def _trouble_of(self, link: Link) -> str:
        if not link.up:
            return link.trouble
        if not link.status or not self.timeline.cluster:
            return str(link.refusal.get("message", "waiting for the nodes' status"))
        if not has_id(link.status):
            return "it has not joined a cluster yet"
        return f"it belongs to another cluster, {link.status['cluster']}, and this client uses {self.timeline.cluster}"

    def _outage(self) -> str | None:
        if not self.pick():
            return str(self.why_none()["message"])
        if not any(link.status["leader"] for link in self._links if self._works(link)):
            return "no reachable node has a leader"
        return None

    def _on_news(self, link: Link) -> None:
        self._choose_cluster()
        if self._works(link):
            self._on_status(link)

    def _choose_cluster(self, waited: bool = False) -> None:
        listed = [link for seed in self._seeds for link in self._links if link.endpoint == seed]
        reports = [link.status for link in listed if link.status]
        previous = self.timeline.cluster
        self.timeline.choose(reports, complete=waited or all(link.tried for link in listed))
        if self.timeline.cluster != previous:
            for link in listed:
                if self._works(link):
                    self._on_status(link)
        elif waited:
            self._choice_timer = None
        elif reports and not previous and not self._choice_timer:
            self._choice_timer = asyncio.get_running_loop().call_later(CHOICE_WAIT, self._choose_cluster, True)

    def _on_status(self, link: Link) -> None:
        self.timeline.note(link.status)
        longest = max((_longest_election_timeout(other.status) for other in self._links
                       if self._works(other)), default=0.0)
        self.failover_wait = 2 * longest + 1 if longest else 0.0
        if link.status["role"] == "leader":
            self._links.sort(key=lambda other: other is not link)
        if self._discover and link is self.pick():
            named = [member["client"] for member in link.status["members"]]
            kept = [] if named and all(named) else [other.endpoint for other in self._links]
            self._connect_to([*self._seeds, *filter(None, named), *kept])

    def _connect_to(self, endpoints: list[str]) -> None:
        for link in [link for link in self._links if link.endpoint not in endpoints]:
            self._links.remove(link)
            link.close()
        for endpoint in endpoints:
            if all(link.endpoint != endpoint for link in self._links):
                self._links.append(Link(endpoint, self._key, self._name, self._on_news))
