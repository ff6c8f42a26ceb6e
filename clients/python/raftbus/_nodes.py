# SPDX-License-Identifier: MPL-2.0
"""The links to all members.

Owns: which nodes there are, and which one is asked next. Must not know: what is asked.
"""

import asyncio
import re
from collections.abc import AsyncGenerator, Container
from typing import Literal
from weakref import WeakKeyDictionary

from ._key_file import KeyFile
from ._key_rotation import KeyRotation
from ._link import Link
from ._outages import OutageLog
from ._settings import Key
from ._timeline import Timeline, has_id
from ._values import Fields, failure

# After these failures another node, or a later attempt, may succeed.
PASSING = {"BUSY", "DAMAGED", "NO_LEADER", "TIMEOUT", "UNREACHABLE"}
CHOICE_WAIT = 0.2  # seconds for further reports after the first, unless a majority agrees
CUT_OFF_REPORTS = 2  # After an election, one report without a leader can be out of date.
UNIT_SECONDS = {"s": 1.0, "ms": 1e-3, "us": 1e-6}

ConnectionState = Literal["connected", "no_leader", "unreachable"]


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

    def __init__(self, seeds: list[str], key_file: KeyFile | None, name: bytes, discover: bool,
                 timeline: Timeline) -> None:
        self._seeds, self._key_file, self._discover = list(dict.fromkeys(seeds)), key_file, discover
        self._name = name
        self._links: list[Link] = []  # the best one first
        # How many statuses in a row had no leader, while another node had one.
        self._lone_reports: WeakKeyDictionary[Link, int] = WeakKeyDictionary()
        self.timeline = timeline
        self._choice_timer: asyncio.TimerHandle | None = None
        self._outages: OutageLog | None = None
        self._rotation: KeyRotation | None = None
        self._closed = False
        self._state: ConnectionState | None = None  # None until the first attempts to connect have ended
        self._state_changed = asyncio.Event()  # replaced whenever it is set
        # The seconds that a call needs to outlast a failover; 0 until a node has reported them.
        # The wait covers two elections, because a vote can be split.
        self.failover_wait = 0.0

    def pick(self, at: str | None = None, avoid: Container[Link] = ()) -> Link | None:
        """The best link that works, or the one to the endpoint `at` if that works. A caller may also
        select a node that belongs to no cluster yet."""
        if not self._links and not self._closed:
            self._outages = OutageLog(self._outage)
            if self._key_file:
                self._rotation = KeyRotation(self._key_file, self._name, lambda: [one.endpoint for one in self._links],
                                             self._is_trusted, self._use_key)
            self._connect_to(self._seeds)
        for link in self._links:
            if at not in (None, link.endpoint) or link in avoid:
                continue
            if self._works(link) or (at and link.status and not has_id(link.status)):
                return link
        return None

    async def states(self) -> AsyncGenerator[ConnectionState, None]:
        """Yields the state as soon as it is known, and then each change, until close()."""
        self.pick()
        reported = None
        while not self._closed:
            if self._state and self._state != reported:
                yield (reported := self._state)
            else:
                await self._state_changed.wait()

    def put_last(self, link: Link) -> None:
        self._links.sort(key=lambda other: other is link)

    def is_cut_off(self, link: Link) -> bool:
        """Whether the node stays without a leader although another node has one."""
        return self._lone_reports.get(link, 0) >= CUT_OFF_REPORTS

    def can_lose_another(self, lost: list[int]) -> bool:
        """Whether a quorum would survive one more crash, without the `lost` nodes (0: an unknown
        one) and the unreachable ones. False if no node has reported the members."""
        statuses = (link.status for link in self._links if self._works(link))
        status: Fields = next(statuses, {})
        voters = {member["node"] for member in status.get("members", ()) if member["kind"] == "voter"}
        unreachable = {peer["node"] for peer in status.get("unreachable", ())}
        return 2 * (len(lost) + len((voters & unreachable) - set(lost)) + 1) < len(voters)

    def expects_new_key(self, refusal: Fields) -> bool:
        """Whether a node has refused the credential, and the key file already has another one."""
        return refusal.get("needs") == "valid key" and self._rotation is not None and self._rotation.check()

    def why_none(self, at: str | None = None) -> Fields:
        """The failure that says why `pick` has found nothing."""
        if self._closed:
            return failure("CLOSED", "the client is closed")
        links = [link for link in self._links if at in (None, link.endpoint)]
        if all(link.tried for link in links):
            for link in links:
                if self._is_refused(link):
                    return link.refusal
        why = ", ".join(f"{link.endpoint} ({self._trouble_of(link)})" for link in links)
        return failure("UNREACHABLE", f"cannot reach {why or at}")

    def close(self) -> None:
        self._closed = True
        if self._outages:
            self._outages.close()
        if self._rotation:
            self._rotation.close()
        self._connect_to([])
        self._state_changed.set()  # It is last, because it fails if the loop of a waiting task is closed.

    def _works(self, link: Link) -> bool:
        return link.status.get("cluster") == self.timeline.cluster

    def _is_refused(self, link: Link) -> bool:
        """As for a revoked key. A node that does not know a key that has worked is a stranger."""
        stranger = self.timeline.cluster and not link.status and link.refusal.get("reason") == "key-unknown"
        return bool(link.refusal) and link.refusal["error"] not in PASSING and not stranger

    def _is_served(self) -> bool:
        return any(link.status["leader"] for link in self._links if self._works(link))

    def _is_trusted(self, status: Fields) -> bool:
        own = self.timeline.cluster in ("", status["cluster"])
        return own or (self.timeline.is_successor(status) and not self._is_served())

    def _use_key(self, key: Key) -> None:
        for link in self._links:
            link.reconnect_with(key)

    def _trouble_of(self, link: Link) -> str:
        if not link.up:
            return link.trouble
        if link.tried and not link.status and not link.refusal:  # A link with a stale name keeps reconnecting.
            return f"the node has not reported its status; before that: {link.trouble}"
        if not link.status or not self.timeline.cluster:
            return str(link.refusal.get("message", "waiting for the nodes' status"))
        if not has_id(link.status):
            return "it has not joined a cluster yet"
        return f"it belongs to another cluster, {link.status['cluster']}, and this client uses {self.timeline.cluster}"

    def _outage(self) -> str | None:
        if not self.pick():
            return str(self.why_none()["message"])
        if not self._is_served():
            return "no reachable node has a leader"
        return None

    def _on_news(self, link: Link) -> None:
        self._choose_cluster()
        if self._works(link):
            self._on_status(link)

    def _note_state(self) -> None:
        state: ConnectionState | None = "connected" if self._is_served() else None
        if not state and (self._state or (all(link.tried for link in self._links) and not self._is_choosing())):
            state = "no_leader" if any(map(self._works, self._links)) else "unreachable"
        if state != self._state:
            self._state = state
            self._state_changed.set()
            self._state_changed = asyncio.Event()

    def _is_choosing(self) -> bool:
        return not self.timeline.cluster and any(link.status for link in self._links)

    def _choose_cluster(self, waited: bool = False) -> None:
        listed = [link for seed in self._seeds for link in self._links if link.endpoint == seed]
        reports = [link.status for link in listed if link.status]
        previous = self.timeline.cluster
        self.timeline.choose(reports, len(listed), complete=waited or all(link.tried for link in listed))
        reachable = any(map(self._works, self._links))
        self.timeline.follow(reports, self._is_served(), self.failover_wait if reachable else 0)
        if self.timeline.cluster != previous:
            for link in listed:
                if self._works(link):
                    self._on_status(link)
        elif waited:
            self._choice_timer = None
        elif reports and not previous and not self._choice_timer:
            self._choice_timer = asyncio.get_running_loop().call_later(CHOICE_WAIT, self._choose_cluster, True)
        self._note_state()

    def _on_status(self, link: Link) -> None:
        self.timeline.note(link.status)
        self.timeline.note_commit(link.status, link.status_asked_at)
        if self._key_file and "user" in link.status:
            self._key_file.user = link.status["user"]
        longest = max((_longest_election_timeout(other.status) for other in self._links
                       if self._works(other)), default=0.0)
        self.failover_wait = 2 * longest + 1 if longest else 0.0
        is_alone = not link.status["leader"] and self._is_served()
        self._lone_reports[link] = self._lone_reports.get(link, 0) + 1 if is_alone else 0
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
                key = self._key_file.key if self._key_file else None
                self._links.append(Link(endpoint, key, self._name, self._on_news, self._works))
