# SPDX-License-Identifier: MPL-2.0
"""Every member lists the same alarms, which are independent of an operator's quotas."""

import json
import unittest

from harness.cluster import PROGRAM, TEST_PROGRAM, eventually
from etcd_api.etcd_limits_test import NO_SPACE, ask, error_of_put
from etcd_api.etcd_members import WithMembers, cluster_of, fetch

QUOTA = "--quota-backend-bytes=15000"  # It has room for one value.


def alarms(member, **request):
    reply = ask(member, "maintenance/alarm", **request)
    assert "error" not in reply, reply
    return [(int(one["memberID"]), one["alarm"]) for one in reply.get("alarms", [])]


def id_of(member):
    return int(ask(member, "maintenance/status")["header"]["member_id"])


def limits(member):
    return [(one["keys_max"], one["bytes_max"])
            for one in json.loads(member.tool("quota", "-o", "json"))]


def restart(member, members, **hooks):
    member.stop()
    member.program, member.hooks = TEST_PROGRAM if hooks else PROGRAM, hooks
    member.start(cluster_of(*members))
    eventually(lambda: fetch(f"{member.url}/health?exclude=NOSPACE")[0] == 200, "the member serves")


class Alarms(WithMembers):
    def expect(self, members, expected):
        for member in members:
            eventually(lambda member=member: alarms(member) == expected, f"{member.name} lists {expected}")

    def test_all_members_name_the_one_that_refused_a_write(self):
        first, second, third = members = self.start(*(self.member(QUOTA) for _ in range(3)))
        self.assertEqual([error_of_put(second, key) for key in ("k0", "k1")], [None, NO_SPACE])
        self.assertEqual(limits(second), [(None, 15_000)])
        raised = [(id_of(second), "NOSPACE")]
        restart(first, members)
        self.expect(members, raised)
        second.stop()
        self.assertEqual(alarms(third, action="DEACTIVATE", alarm="NOSPACE"), raised)
        self.expect([first, third], [])

    def test_a_manual_alarm_leaves_an_operators_quota_alone(self):
        first, second = members = self.start(self.member(), self.member())
        first.tool("quota", "set", "", "--keys", "5")
        raised = [(id_of(second), "NOSPACE")]
        self.assertEqual(alarms(first, action="ACTIVATE", alarm="NOSPACE", memberID=id_of(second)), raised)
        eventually(lambda: "ALARM NOSPACE" in fetch(f"{second.url}/health")[1], "the other member is unhealthy")
        self.expect(members, raised)
        self.assertEqual(error_of_put(second, "k0"), NO_SPACE)
        second.ctl("alarm", "disarm")
        self.assertEqual((error_of_put(first, "k0"), limits(first)), (None, [(5, None)]))

    def test_healthy_members_list_a_diverged_one(self):
        first, second, third = members = self.start(*(self.member() for _ in range(3)))
        raised = [(id_of(third), "CORRUPT")]
        restart(third, members, RAFTBUS_FAULT=f"forget-writes@{ask(first, 'maintenance/status')['raftIndex'] + 20}")
        for number in range(25):
            error_of_put(first, f"k{number}")
        self.expect(members, raised)
        explanation = third.wait_for_line("It no longer serves clients")
        self.assertIn("replace the member: stop it, run etcdctl member remove", explanation)
        self.assertNotIn("raftbus repair", explanation)
        first.wait()
        second.wait()

    def test_the_quota_of_a_backup_does_not_replace_the_flags(self):
        old, new = self.one(), self.one(QUOTA)
        old.tool("quota", "set", "", "--bytes", "1GiB")
        self.assertIsNone(error_of_put(old, "k0"))
        old.tool("backup", self.directory / "old.rbb")
        new.tool("restore", self.directory / "old.rbb")
        self.assertEqual((limits(new), error_of_put(new, "k1")), ([(None, 15_000)], NO_SPACE))


if __name__ == "__main__":
    unittest.main()
