# SPDX-License-Identifier: MPL-2.0
"""Stages faults that slow a cluster down, in a network namespace of its own. slow_stages_test.py runs this module.

Each argument names the faults of one trial, joined by "+". The first screen of `raftbus trace why` must locate each.
The single argument "etcd" stages a fault among members of `raftbus etcd` instead.
"""

import contextlib
import re
import signal
import subprocess
import sys
import threading
from collections.abc import Callable

from etcd_takeover.etcd_switch import RAFTBUS, Members
from harness import shaped_loopback
from harness.client import NoAnswer
from harness.cluster import PATIENCE, PROGRAM, Cluster, eventually
from harness.screen import Screen
from observability.diagnosis_test import ask_node

DELAYS_CLIENTS = r"[^-]* Slow requests spend most of their time there"
# A row has the kind of a fault's finding, its text, and whether the fault delays the writes at n2. n1 leads.
FAULTS = {
    "throttled_leader": ("starved", r"n1 waits for a CPU during \d+ % of the time", True),
    "throttled_follower": ("starved", r"n3 waits for a CPU during \d+ % of the time", False),
    "lossy_links": ("slow-link", r"link between n1 and n2 is slow[^-]* loses packets", True),
    "thin_link": ("slow-link", r"link between n1 and n2 is slow: [^-]* [23]\d\d kbit/s from n1 to n2", True),
    "slow_disk": ("slow-disk", r"n2's disk is slow: \d+ ms", True),
    "closed_client_port": ("unreachable", r"n3 works with its peers, but does not answer at", False),
}


def port_of(endpoint: str) -> int:
    return int(endpoint.rpartition(":")[2])


def why(cluster: Cluster) -> str:
    """Returns the 80x24 screen as one line."""
    endpoints = ",".join(node.client for node in cluster.nodes.values())
    with Screen([PROGRAM, "trace", "why", "-e", endpoints]) as screen:
        code, text = screen.at_exit()
    assert (code, screen.wrapped, screen.scrolled) == (0, 0, 0), text
    return " ".join(text.split())


def wait_for_screen(cluster: Cluster, *patterns: str) -> None:
    screens = []

    def shows_all() -> bool:
        screens.append(why(cluster))
        present = screens[-1].partition("In the last")[0]
        return all(re.search(pattern, present) for pattern in patterns)
    eventually(shows_all, lambda: f"{patterns} in {screens[-1]}", 3 * PATIENCE)
    print(*screens, sep="\n")


class Trial(contextlib.ExitStack):
    """Its methods stage faults, and its exit repairs them."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__()
        self.cluster = cluster
        self.value = b"red"

    def repeat(self, step: Callable[[threading.Event], object]) -> None:
        def run() -> None:
            while not over.is_set():
                step(over)
        over, thread = threading.Event(), threading.Thread(target=run, daemon=True)
        thread.start()
        self.callback(thread.join)
        self.callback(over.set)

    def write_at_n2(self) -> None:
        def write(over: threading.Event) -> None:
            with contextlib.suppress(NoAnswer):
                client.ask("SET", key="colour", value=self.value)
            over.wait(0.01)
        client = self.enter_context(self.cluster.client(2))
        self.repeat(write)

    def throttle(self, number: int) -> None:
        def pause_and_run(over: threading.Event) -> None:
            process.send_signal(signal.SIGSTOP)
            over.wait(0.16)
            process.send_signal(signal.SIGCONT)
            over.wait(0.04)
        process = self.cluster.node(number).process
        self.repeat(pause_and_run)

    def throttled_leader(self) -> None:
        self.throttle(1)

    def throttled_follower(self) -> None:
        self.throttle(3)

    def lossy_links(self) -> None:
        shaped_loopback.drop(12, *(port_of(node.peer) for node in self.cluster.nodes.values()))
        self.callback(shaped_loopback.drop_nothing)

    def thin_link(self) -> None:
        shaped_loopback.slow_down(300, port_of(self.cluster.node(2).peer))
        self.callback(shaped_loopback.speed_up)
        self.value = bytes(20_000)

    def slow_disk(self) -> None:
        ask_node(self.cluster.node(2), ask="faults", sync_us=150_000)
        self.callback(ask_node, self.cluster.node(2), ask="faults", sync_us=0)

    def closed_client_port(self) -> None:
        node = self.cluster.node(3)
        subprocess.run(["nft", "-f", "-"], text=True, check=True, input=f"""
            add table ip closed
            add chain ip closed in {{ type filter hook input priority 0 ; }}
            add rule ip closed in tcp dport {{ {port_of(node.client)}, {port_of(node.trace)} }} drop
            """)
        self.callback(subprocess.run, ["nft", "delete", "table", "ip", "closed"], check=True)


def main(trials: list[str]) -> None:
    with Cluster(options=["--allow-faults", "--election-timeout", "3s-4s"]) as cluster:
        for names in (trial.split("+") for trial in trials):
            eventually(lambda: cluster.wait_until_ready() == 1 or cluster.ask(1, "ELECT").get("leader") == 1,
                       "n1 leads")
            patterns = [FAULTS[name][1] for name in names]
            delaying = [FAULTS[name][1] for name in names if FAULTS[name][2]]
            if delaying:
                patterns.append(f"({'|'.join(delaying)}){DELAYS_CLIENTS}")
            with Trial(cluster) as trial:
                for name in names:
                    getattr(trial, name)()
                trial.write_at_n2()
                print(*names)
                wait_for_screen(cluster, r"The cluster is available, but has problems", *patterns)


def lose_packets_of_an_etcd_leader() -> None:
    """A command on a follower's host asks the leader through the link that loses the packets."""
    with Members(3, "https") as members:
        leader, follower, _ = members.all
        members.use_one_certificate()
        members.launch(RAFTBUS, flags=["--election-timeout", "5000"])
        eventually(lambda: all(map(members.healthy, members.all)), "all members serve", 60)
        members.ctl("--endpoints", ",".join(member.client for member in members.all), "move-leader",
                    members.id_of(leader))
        shaped_loopback.drop(30, port_of(leader.peer), port_of(follower.peer))
        diagnoses = []

        def blames_the_link_to_a_silent_node() -> bool:
            diagnoses.append(subprocess.check_output([PROGRAM, "trace", "why", "-e", follower.data], text=True))
            text = " ".join(diagnoses[-1].split())
            assert "firewalls in front" not in text, text
            return bool(re.search(r"is slow[^-]* loses packets.*works with its peers", text))
        eventually(blames_the_link_to_a_silent_node, lambda: f"a lossy link in {diagnoses[-1]}", 6 * PATIENCE)
        print(*diagnoses, sep="\n")


if __name__ == "__main__":
    if sys.argv[1:] == ["etcd"]:
        lose_packets_of_an_etcd_leader()
    else:
        main(sys.argv[1:])
