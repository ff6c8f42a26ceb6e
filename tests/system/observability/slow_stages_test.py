# SPDX-License-Identifier: MPL-2.0
"""`raftbus trace why` measures what clients get, and finds where slow requests wait (observe/why/findings.md)."""

import json
import re
import subprocess
import unittest

from etcd_takeover.etcd_switch import RAFTBUS, Members, run_tool
from harness.client import pack
from harness.cluster import PROGRAM, Cluster, eventually
from harness.shaped_loopback import run_isolated
from harness.timing import about_timing
from observability.metrics_test import get, with_http
from observability.slow_stages import DELAYS_CLIENTS, FAULTS, Trial, wait_for_screen, why
from user_machine.machines import with_machine

PAIRS = ("throttled_follower+slow_disk", "lossy_links+throttled_leader", "thin_link+throttled_follower")


def diagnosis_of(cluster):
    command = [PROGRAM, "trace", "why", "-o", "json", "-e", cluster.node(1).client]
    return json.loads(subprocess.run(command, capture_output=True, text=True, check=True).stdout)


def wait_for_finding(cluster, *kinds):
    """Returns the diagnosis, and its finding of one of these kinds."""
    seen = []

    def has_it():
        seen.append(diagnosis_of(cluster))
        return [finding for finding in seen[-1]["findings"] if finding["kind"] in kinds]
    finding = eventually(has_it, lambda: f"{kinds} in {seen[-1]}", 90)[0]
    return seen[-1], finding


class Service(unittest.TestCase):
    def start(self, cluster):
        self.enterContext(cluster).wait_until_ready()
        return cluster, self.enterContext(Trial(cluster))

    def test_an_idle_cluster_is_measured_without_a_write(self):
        cluster, _ = self.start(Cluster(1))
        cluster.wait_for_version()
        self.assertTrue(cluster.ask(1, "NO-OP")["ok"])
        last = cluster.status(1)["last"]
        wait_for_screen(cluster, r"^No write or GET is being served\. A round of heartbeats takes [\d.]+ m?s")
        self.assertEqual(cluster.status(1)["last"], last)

    def test_a_failed_condition_and_an_absent_key_are_no_errors(self):
        cluster, trial = self.start(Cluster(1))
        client = trial.enter_context(cluster.client(1))
        trial.repeat(lambda over: (client.ask("SET", key="a", value="", if_revision=99_999),
                                   client.ask("GET", key="absent"), over.wait(0.02)))
        wait_for_screen(cluster, r"^Writes take [\d.]+ m?s.*, reads [\d.]+ m?s.*, and no request fails\.")

    def test_failing_requests_are_not_healthy(self):
        cluster, trial = self.start(Cluster(1))
        client = trial.enter_context(cluster.client(1))
        trial.repeat(lambda over: (client.ask("SET", key="a"), over.wait(0.02)))
        diagnosis, finding = wait_for_finding(cluster, "failing")
        self.assertEqual(diagnosis["state"], "impaired")
        self.assertRegex(finding["text"], r"\d+ % of the requests fail with BAD_REQUEST")

    def test_requests_that_wait_behind_a_flood_are_not_healthy(self):
        cluster, trial = self.start(Cluster(1))
        client = trial.enter_context(cluster.client(1))
        steps = [{"op": "INCREMENT", "key": f"n{number}"} for number in range(200)]
        request = pack({"op": "TXN", "then": steps, "timeout_ms": 60_000})

        def flood(_):
            for _ in range(1_500):
                client.send_body(request)
            for _ in range(1_500):
                client.receive_frames(90)
        trial.repeat(flood)
        self.assertEqual(wait_for_finding(cluster, "slow", "slow-apply")[0]["state"], "impaired")

    def test_a_slow_machine(self):
        cluster, trial = self.start(with_machine(Cluster(1)))
        client = trial.enter_context(cluster.client(1))
        trial.repeat(lambda _: client.ask("APPLY", value="sleep 200"))
        self.assertRegex(wait_for_finding(cluster, "slow-apply")[1]["text"], "^n1 is slow in applying" + DELAYS_CLIENTS)

    def test_an_error_in_the_server_log_is_whole(self):
        cluster = Cluster(1)
        backups = cluster.directory / "backups"
        cluster.options = ["--backup-dir", str(backups), "--backup-every", "1s"]
        self.start(cluster)

        def is_blocked():
            subprocess.run(["rm", "-rf", backups], check=False)
            return subprocess.run(["ln", "-sT", "/dev/null", backups], check=False).returncode == 0
        eventually(is_blocked, "a file has replaced the directory")
        diagnosis, finding = wait_for_finding(cluster, "error")
        self.assertEqual(diagnosis["state"], "impaired")
        self.assertRegex(finding["text"],
                         r"^n1 has logged an error \d+ times: the scheduled backup failed: .*next attempt")

    def test_clients_that_wait_for_each_other_are_the_applications_problem(self):
        cluster, trial = self.start(Cluster(1))
        clients = [trial.enter_context(cluster.client(1)) for _ in "ab"]
        revisions = [client.done("SET", key=f"lock/{name}", value="", ttl_ms=600_000)["revision"]
                     for client, name in zip(clients, "ab", strict=True)]
        for client, name in zip(clients, "ba", strict=True):
            client.done("WATCH", key=f"lock/{name}", **{"from": max(revisions) + 1})
        self.assertRegex(wait_for_finding(cluster, "lock-cycle")[1]["text"],
                         r"^In an application: clients wait for each other: \S+ waits for lock/[ab], which \S+ holds; ")
        wait_for_screen(cluster, "The cluster is healthy", "wait for each other", "1 client waits for lock/[ab]")


class Stages(unittest.TestCase):
    @about_timing
    def test_each_fault_is_located_alone_and_in_pairs(self):
        done = run_isolated("observability.slow_stages", *FAULTS, *PAIRS, seconds=900)
        self.assertEqual(done.returncode, 0, done.stdout)

    @about_timing
    def test_a_lossy_link_that_carries_the_questions_is_located(self):
        done = run_isolated("observability.slow_stages", "etcd", seconds=600)
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_the_samples_for_the_charts_start_no_probes(self):
        def total(series):
            return sum(map(float, re.findall(rf"(?m)^raftbus_{series}.* (\S+)$", get(one.http, "/metrics")[1])))

        def wait_for_a_sample():
            polls = total('request_duration_seconds_count{op="STATUS"')
            eventually(lambda: total('request_duration_seconds_count{op="STATUS"') >= polls + 3, "all nodes sample", 60)
        cluster = self.enterContext(with_http(Cluster()))
        one, other = map(cluster.node, cluster.others(cluster.wait_until_ready()))
        between_followers = f'peer_sent_messages_total{{peer="{other.number}"'
        before = total(between_followers)
        wait_for_a_sample()
        wait_for_a_sample()
        self.assertLess(total(between_followers), before + 10)
        why(cluster)
        eventually(lambda: total(between_followers) >= before + 10, "a diagnosis has caused pings")

    def test_a_rolling_restart_leaves_no_error_and_no_slowness(self):
        with Cluster() as cluster:
            cluster.wait_until_ready()
            for number, node in cluster.nodes.items():
                node.terminate()
                node.process.wait(60)
                cluster.start(number)
                cluster.wait_until_ready()
            wait_for_screen(cluster, "The cluster is healthy")
            self.assertNotIn("logged an error", why(cluster))

    def test_a_late_first_start_of_an_etcd_member_is_no_restart(self):
        def recent_events():
            diagnosis = run_tool(PROGRAM, "trace", "why", "-o", "json", "-e", members.all[0].data)
            return [finding["kind"] for finding in json.loads(diagnosis)["recent"]]

        def start(member):
            members.launch(RAFTBUS, member)
            member.logs("serves clients at")
        with Members(3, "https") as members:
            members.use_one_certificate()
            for member in members.all:
                start(member)
            eventually(lambda: all(map(members.healthy, members.all)), "the members serve", 60)
            self.assertNotIn("restarted", recent_events())
            members.all[2].kill()
            start(members.all[2])
            eventually(lambda: "restarted" in recent_events(), "the real restart is listed")


if __name__ == "__main__":
    unittest.main()
