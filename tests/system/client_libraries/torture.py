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

from harness.cluster import PATIENCE, Cluster, eventually
from harness.timing import FREQUENT_ELECTIONS

KILLS = int(os.environ.get("RAFTBUS_CLIENT_KILLS", "50"))
# Before each kill. With none the cluster is failing over most of the time, and that bounds the rate.
WRITES = int(os.environ.get("RAFTBUS_CLIENT_WRITES", "0"))
KILLS_PER_PAUSE = 20
WRITERS = 128
QUICK_STARTS = ["--segment-bytes", "1MiB", "--flush-entries", "20000", "--log-keep-bytes", "16MiB"]
GROWTH_MAX = 32 << 20  # bytes of the driver's memory, after the first half of the kills
FILES_MAX = 60  # open at the end: drivers need 20 to 40, and one that is lost with each kill adds 50


class Ledger(threading.Thread):
    """Reads what the driver prints. A write that is executed twice is seen twice."""

    def __init__(self, lines):
        super().__init__()
        self.lines = lines
        self.values = {"wrote": collections.Counter(), "saw": collections.Counter()}
        self.newest = {"wrote": 0, "saw": 0}
        self.unmatched = set()  # written and not seen, or the other way round
        self.faults = []
        self.writes = 0

    def run(self):
        for line in self.lines:
            verb, key, value, revision = line.split()
            if int(value) != self.values[verb][key] + 1:
                self.faults.append(f"{line.strip()}: after value {self.values[verb][key]}")
            if verb == "saw" and int(revision) < self.newest[verb]:
                self.faults.append(f"{line.strip()}: after revision {self.newest[verb]}")
            self.values[verb][key] = int(value)
            self.writes += verb == "wrote" and key.endswith("a")
            self.newest[verb] = max(self.newest[verb], int(revision))
            self.unmatched ^= {(key, value, revision)}


class Torture:
    """One driver against one cluster."""

    def __init__(self, cluster, driver):
        self.cluster, self.driver, self.ledger = cluster, driver, Ledger(driver.stdout)
        self.killed = None  # the last one
        self.ledger.start()

    def leader(self):
        """Does not wait for the node that was killed last: the next kill may come before it is back."""
        def found():
            known = [status for status in map(self.cluster.status, self.cluster.others(self.killed))
                     if status and status["leader"]]  # a removed node may have the term, and no leader
            named = max(known, key=lambda status: status["term"], default={}).get("leader")
            return named and self.cluster.leader([named])
        return eventually(found, lambda: f"somebody leads: {self.cluster.describe()}")

    def until_it_goes_on(self, writes=0):
        """Waits until the driver has written and seen something new, and has done this number of
        further writes; returns the leader."""
        wanted = self.ledger.writes + writes

        def past(revision):
            assert not self.ledger.faults, self.ledger.faults[:5]
            assert self.driver.poll() is None, f"the driver has ended: {self.driver.returncode}"
            return min(self.ledger.newest.values()) > revision and self.ledger.writes >= wanted

        leader = self.leader()
        last = self.cluster.status(leader, PATIENCE)["last"]
        eventually(lambda: past(last), lambda: f"the driver passes revision {last}: {self.ledger.newest}")
        return self.cluster.node(leader)

    def kill_leaders(self, numbers):
        for number in numbers:
            if number % KILLS_PER_PAUSE == 10:
                (paused := self.until_it_goes_on()).pause()
                self.until_it_goes_on()
                paused.resume()
            (leader := self.until_it_goes_on(WRITES)).kill()
            self.killed = leader.number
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

    def processor_seconds(self):
        fields = pathlib.Path(f"/proc/{self.driver.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def open_files(self):
        return len(os.listdir(f"/proc/{self.driver.pid}/fd"))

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
        return self.ledger.writes


def torture(command, **how):
    """Runs the driver `command`, with Popen's arguments `how`; returns a line of figures."""
    with Cluster(options=QUICK_STARTS + FREQUENT_ELECTIONS, spares=1) as cluster:
        cluster.wait_until_ready()
        with subprocess.Popen([*command, cluster.node(1).client, str(WRITERS)], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, **how) as driver:
            run, began = Torture(cluster, driver), time.monotonic()
            try:
                run.kill_leaders(range(KILLS // 2))
                halfway = run.resident_bytes()
                run.kill_leaders(range(KILLS // 2, KILLS))
                run.replace_leader()
                at_end, files = run.resident_bytes(), run.open_files()
                cpu = run.processor_seconds()
                writes = run.judge()
            finally:
                driver.kill()
                run.ledger.join()
    seconds = time.monotonic() - began
    figures = (f"{KILLS} kills, {writes} writes in {seconds:.0f} s ({writes / seconds:.0f} a second), "
               f"{1e6 * cpu / writes:.0f} µs of the driver's processor time each, "
               f"{halfway >> 20} MiB halfway, {at_end >> 20} MiB and {files} files at the end")
    assert at_end - halfway < GROWTH_MAX, figures
    assert files < FILES_MAX, figures
    return figures
