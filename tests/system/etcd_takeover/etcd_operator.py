# SPDX-License-Identifier: MPL-2.0
"""An operator who does what a message about one member says, in the order of its words, and nothing else."""

import contextlib
import re

from harness.cluster import eventually

PHRASES = {
    "stop": r"stop it|stop the later process",
    "remove": r"etcdctl member remove",
    "add": r"etcdctl member add",
    "take_list": r"--initial-cluster that this command prints",
    "take_state": r"--initial-cluster-state existing",
    "move_both": r"move its --data-dir and any --wal-dir away",
    "move_data": r"move [^,.;]*data directory [^,.;]*away",
    "start": r"start (?:it|that member)",
    "disarm": r"etcdctl alarm disarm",
}


def advice_in(log):
    """Returns the last line with a step."""
    return next(line for line in reversed(log.splitlines()) if steps_in(line))


def steps_in(advice):
    pattern = "|".join(f"(?P<{step}>{phrase})" for step, phrase in PHRASES.items())
    return [found.lastgroup for found in re.finditer(pattern, advice)]


class Operator:
    """Starts `member` with `command`, and sends etcdctl to the member `through`."""

    def __init__(self, members, member, command, through):
        self.members, self.member, self.command, self.through = members, member, command, through
        self.printed = ""

    def follow(self, advice):
        for step in steps_in(advice):
            getattr(self, step)()

    def ctl(self, *words):
        """Repeats a command that an election interrupts."""
        def attempt():
            with contextlib.suppress(AssertionError):
                return [self.members.ctl(*words, at=self.through)]

        return eventually(attempt, lambda: self.members.ctl(*words, at=self.through))[0]

    def stop(self):
        self.members.stop(self.member)

    def remove(self):
        for line in self.ctl("member", "list").splitlines():
            if self.member.peer in line.split(", "):
                self.ctl("member", "remove", line.partition(",")[0])

    def add(self):
        self.printed = self.ctl("member", "add", self.member.name, "--peer-urls", self.member.peer)

    def take_list(self):
        self.member.initial_flags += ["--initial-cluster", re.search('ETCD_INITIAL_CLUSTER="(.*)"', self.printed)[1]]

    def take_state(self):
        self.member.initial_flags += ["--initial-cluster-state", "existing"]

    def move_both(self):
        assert self.member.initial_flags[-1:] == ["existing"], "a supervisor could start it now, with its old flags"
        self.member.move_away()

    def move_data(self):
        self.member.data.rename(self.member.data.with_suffix(".away"))

    def start(self):
        self.members.launch(self.command, self.member)

    def disarm(self):
        self.ctl("alarm", "disarm")
