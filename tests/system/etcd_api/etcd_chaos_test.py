# SPDX-License-Identifier: MPL-2.0
"""etcd's Go client under kills, pauses and partitions: requests are linearizable, and watches complete.

Every response has a revision, so no search is needed. The events of a watch give the state at each
revision. Each response must match that state, and revisions must follow the order of real time.
"""

import bisect
import itertools
import json
import os
import random
import subprocess
import unittest

from raft.chaos_test import Nemesis
from harness.cluster import PATIENCE, ROOT, eventually
from observability.diagnosis_test import ask_node
from etcd_api.etcd_port import EtcdCluster
from harness.go_build import build_go
from harness.timing import FREQUENT_ELECTIONS

SECONDS = float(os.environ.get("RAFTBUS_ETCD_SECONDS", "20"))
SEED = int(os.environ.get("RAFTBUS_CHAOS_SEED") or random.SystemRandom().randrange(10**9))
WATCHERS = 3


def build_clients():
    return build_go("etcd_clients", [ROOT / "tests/system/etcd_api/etcd_clients.go"])


class Partitioner(Nemesis):
    """Follows each pause of the leader with a partition that cuts a node off from the others."""

    def pause_leader(self):
        super().pause_leader()
        self._linger(0.1, 1.0)
        self.partition()

    def partition(self):
        self._cluster.heal()
        self._cluster.wait_until_ready()
        alone = self._rng.choice([self._leader(), self._any()])
        for number, node in self._cluster.nodes.items():
            strangers = self._cluster.others(number) if node is alone else [alone.number]
            ask_node(node, ask="faults", deaf_to=sum(1 << i for i in strangers))
        self._linger(0.5, 2.0)
        for node in self._cluster.nodes.values():
            ask_node(node, ask="faults", deaf_to=0)


def cause_faults(cluster, _):
    nemesis = Partitioner(cluster, random.Random(SEED))
    nemesis.partition()
    nemesis.run(SECONDS)


def restart_in_turn(cluster, records):
    """Restarts the leader and a follower twice, and lets the clients work in between."""
    for is_leader in True, False, True, False:
        leader = cluster.wait_until_ready()
        node = cluster.node(leader if is_leader else cluster.others(leader)[0])
        node.terminate()
        assert node.process.wait(PATIENCE) == 0, node.log_tail()
        cluster.start(node.number)
        cluster.wait_until_ready()
        size = records.stat().st_size
        eventually(lambda size=size: records.stat().st_size > size + 100_000, "the clients continue")


class Timeline:
    """The keys at each revision, according to the events of one watch."""

    def __init__(self, events):
        self.revisions, self.states = [0], [{}]
        for event in events:
            state = dict(self.states[-1])
            old = state.pop(event["Key"], {"Version": 0, "Created": event["Modified"]})
            if event["Version"]:
                assert (event["Version"], event["Created"]) == (old["Version"] + 1, old["Created"]), (old, event)
                state[event["Key"]] = event
            assert event["Modified"] > self.revisions[-1], event
            self.revisions.append(event["Modified"])
            self.states.append(state)

    def at(self, revision):
        return self.states[bisect.bisect_right(self.revisions, revision) - 1]


class Chaos(unittest.TestCase):
    def test_random_clients_under_faults(self):
        print(f"etcd chaos: {SECONDS:.0f} s, seed {SEED}")
        records = self.run_clients(cause_faults)
        requests = [one for one in records if one["Kind"] not in ("event", "progress")]
        answered = [one for one in requests if not one["Error"]]
        print(f"etcd chaos: {len(answered)} of {len(requests)} requests were answered")
        self.assertGreater(len(answered), 5 * SECONDS, "too little traffic to show anything")
        events = [self.events_of(records, watcher) for watcher in range(WATCHERS)]
        self.assertTrue(events[1:] == events[:-1], "the watches differ")
        timeline = Timeline(events[0])
        for request in answered:
            self.check_response(request, timeline)
        self.check_real_time(answered)
        certain = "", "etcdserver: no leader"
        possible = {one["Value"] for one in requests if one["Changed"] or one["Error"] not in certain}
        written = [event["Value"] for event in events[0] if event["Version"]]
        self.assertEqual(set(written) - possible, set(), "refused writes have taken effect")
        self.assertEqual(len(written), len(set(written)), "a write has taken effect twice")

    def test_a_rolling_restart_fails_no_call_and_leaves_no_gap_in_a_watch(self):
        records = self.run_clients(restart_in_turn, ALL_ENDPOINTS="1")
        self.assertEqual([one for one in records if one["Error"]], [])
        events = [self.events_of(records, watcher) for watcher in range(WATCHERS)]
        self.assertTrue(events[1:] == events[:-1], "the watches differ")
        self.assertEqual(len(events[0]), sum(one["Changed"] for one in records))

    def run_clients(self, disturb, **environment):
        program = build_clients()
        options = ["--allow-faults", "--log-keep-entries", "50", "--segment-bytes", "64KiB"]
        cluster = self.enterContext(EtcdCluster(options=[*options, *FREQUENT_ELECTIONS]))
        path = cluster.directory / "records"
        with path.open("w") as output:
            clients = subprocess.Popen([program, str(SEED), *cluster.etcd_endpoints().split(",")],
                                       stdin=subprocess.PIPE, stdout=output, stderr=subprocess.PIPE, text=True,
                                       env={**os.environ, **environment})
        self.addCleanup(clients.kill)
        eventually(lambda: path.stat().st_size, "the clients have begun")
        disturb(cluster, path)
        complaints = clients.communicate(timeout=180)[1]
        self.assertEqual(clients.returncode, 0, complaints[-1000:])
        cluster.wait_until_equal(seconds=60)
        return [json.loads(line) for line in path.read_text().splitlines()]

    def events_of(self, records, watcher):
        events, progress = [], 0
        for record in records:
            if record["Watcher"] == watcher and record["Kind"] == "progress":
                progress = max(progress, record["Revision"])
            elif record["Watcher"] == watcher and record["Kind"] == "event":
                # After a progress report, this client resumes at that revision instead of the next one.
                if record["Keys"] == events[-1:] and events[-1]["Modified"] == progress:
                    continue
                events += record["Keys"]
                self.assertGreater(events[-1]["Modified"], progress, "progress has passed an event")
        return events

    def check_response(self, request, timeline):
        revision, key = request["Revision"], request["Key"]
        before, after = timeline.at(revision - 1), timeline.at(revision)
        if request["Kind"] == "range":
            self.assertEqual(request["Keys"] or [], [after[name] for name in sorted(after)], request)
            return
        if request["Kind"] == "swap" and not request["Changed"]:
            # As in etcd, a failed comparison reports the revision that it read, which a write may share.
            self.assertNotEqual(after.get(key, {"Modified": 0})["Modified"], request["Expected"], request)
            return
        if request["Kind"] == "delete" and not request["Changed"]:
            self.assertNotIn(key, after, request)  # An empty deletion takes no revision either.
            return
        changes = {"put": True, "delete": key in before,
                   "swap": before.get(key, {"Modified": 0})["Modified"] == request["Expected"]}[request["Kind"]]
        self.assertEqual((request["Changed"], before != after), (changes, changes), request)
        if changes:
            self.assertEqual(after.get(key, {}).get("Value"), None if request["Kind"] == "delete" else request["Value"])

    def check_real_time(self, answered):
        answered = sorted(answered, key=lambda one: one["Returned"])
        returns = [one["Returned"] for one in answered]
        newest = [0, *itertools.accumulate((one["Revision"] for one in answered), max)]
        for request in answered:
            known = newest[bisect.bisect_left(returns, request["Invoked"])]
            self.assertGreaterEqual(request["Revision"], known + request["Changed"], request)
