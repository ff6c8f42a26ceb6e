# SPDX-License-Identifier: MPL-2.0
"""What every client library has to survive: leaders are killed, paused and removed under it.

A library brings a driver, which is given one endpoint and a number of writers. Writer W sets
`t/W/a` to 1, 2, 3, …; an odd W also sets `t/W/b`, in a transaction. The writers share one client,
which also watches `t/`. The driver prints `wrote KEY VALUE REVISION` for each key that it set, and
`saw KEY VALUE REVISION` for each change. When its input ends it lets the writers finish, deletes
`t/0/a`, and exits once it has seen that. A call that fails ends it at once.

Owns: the faults and the verdict. Must not know: the driver's language.
"""

import collections
import os
import pathlib
import subprocess
import threading
import time

from cluster import PATIENCE, Cluster, eventually

KILLS = int(os.environ.get("RAFTBUS_CLIENT_KILLS", "20"))
KILLS_PER_PAUSE = 20
WRITERS = 128
QUICK_STARTS = ["--segment-bytes", "1MiB", "--flush-entries", "20000", "--log-keep-bytes", "16MiB"]
GROWTH_MAX = 64 << 20  # bytes of the driver's memory, after the first half of the kills


class Ledger(threading.Thread):
    """Reads what the driver prints. A write that is executed twice is seen twice."""

    def __init__(self, lines):
        super().__init__()
        self.lines = lines
        self.values = {"wrote": collections.Counter(), "saw": collections.Counter()}
        self.newest = {"wrote": 0, "saw": 0}
        self.unmatched = set()  # written and not seen, or the other way round
        self.faults = []

    def run(self):
        for line in self.lines:
            verb, key, value, revision = line.split()
            if int(value) != self.values[verb][key] + 1:
                self.faults.append(f"{line.strip()}: after value {self.values[verb][key]}")
            if verb == "saw" and int(revision) < self.newest[verb]:
                self.faults.append(f"{line.strip()}: after revision {self.newest[verb]}")
            self.values[verb][key] = int(value)
            self.newest[verb] = max(self.newest[verb], int(revision))
            self.unmatched ^= {(key, value, revision)}


class Torture:
    """One driver against one cluster."""

    def __init__(self, cluster, driver):
        self.cluster, self.driver, self.ledger = cluster, driver, Ledger(driver.stdout)
        self.ledger.start()

    def until_it_goes_on(self):
        """Waits until the driver has written and seen something new; returns the leader."""
        def past(revision):
            assert not self.ledger.faults, self.ledger.faults[:5]
            assert self.driver.poll() is None, f"the driver has ended: {self.driver.returncode}"
            return min(self.ledger.newest.values()) > revision

        leader = self.cluster.wait_for_leader()
        last = self.cluster.status(leader, PATIENCE)["last"]
        eventually(lambda: past(last), "the driver writes and watches again")
        return self.cluster.node(leader)

    def kill_leaders(self, numbers):
        for number in numbers:
            if number % KILLS_PER_PAUSE == 10:
                (paused := self.until_it_goes_on()).pause()
                self.until_it_goes_on()
                paused.resume()
            self.until_it_goes_on().kill()
            self.cluster.start()

    def replace_leader(self):
        self.cluster.join(4, self.until_it_goes_on().number)
        eventually(lambda: 4 in self.cluster.voters(1), "node 4 votes")
        leader = self.until_it_goes_on().number
        other = self.cluster.others(leader)[0]
        removed = self.cluster.ask(other, "REMOVE", node=leader)
        assert removed["ok"], removed
        self.cluster.wait_for_leader(self.cluster.others(leader))

    def resident_bytes(self):
        pages = pathlib.Path(f"/proc/{self.driver.pid}/statm").read_text().split()[1]
        return int(pages) * os.sysconf("SC_PAGE_SIZE")

    def judge(self):
        """Ends the driver; returns the number of its writes."""
        leader = self.until_it_goes_on().number
        self.driver.stdin.close()
        assert self.driver.wait(PATIENCE) == 0, "the driver has failed"
        self.ledger.join()
        assert not self.ledger.faults, self.ledger.faults[:5]
        assert not self.ledger.unmatched, sorted(self.ledger.unmatched)[:5]
        wrote = self.ledger.values["wrote"]
        items = self.cluster.ask(leader, "SCAN", prefix="t/")["items"]
        stored = {key.decode(): int(value) for key, value, _ in items}
        assert stored == {key: value for key, value in wrote.items() if key != "t/0/a"}
        return sum(value for key, value in wrote.items() if key.endswith("a"))


def torture(command, **how):
    """Runs the driver `command`, with Popen's arguments `how`; returns a line of figures."""
    with Cluster(options=QUICK_STARTS, spares=1) as cluster:
        cluster.wait_until_ready()
        with subprocess.Popen([*command, cluster.node(1).client, str(WRITERS)], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, **how) as driver:
            run, began = Torture(cluster, driver), time.monotonic()
            try:
                run.kill_leaders(range(KILLS // 2))
                halfway = run.resident_bytes()
                run.kill_leaders(range(KILLS // 2, KILLS))
                run.replace_leader()
                at_end = run.resident_bytes()
                writes = run.judge()
            finally:
                driver.kill()
                run.ledger.join()
    figures = (f"{KILLS} kills, {writes} writes in {time.monotonic() - began:.0f} s, "
               f"{halfway >> 20} MiB halfway and {at_end >> 20} MiB at the end")
    assert at_end - halfway < GROWTH_MAX, figures
    return figures
