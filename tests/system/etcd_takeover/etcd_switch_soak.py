# SPDX-License-Identifier: MPL-2.0
"""Three members with TLS go from etcd to raftbus and back under a running kube-apiserver.

The test follows docs/etcd/switch.md, and runs the commands of that page. tests/soak.sh etcd-switch runs it.
"""

import base64
import os
import subprocess
import time
import unittest

from k8s.api_server import MAPS, ApiServer
from harness.cluster import eventually
from etcd_takeover.etcd_switch import RAFTBUS, Members, commands_under

OBJECTS = int(os.environ.get("RAFTBUS_KUBE_OBJECTS", "2000"))
# The API server rewrites these keys by itself, every few seconds.
RESTLESS = (b"/registry/leases/", b"compact_rev_key")
LISTS = (MAPS, "/api/v1/namespaces", "/api/v1/services", "/apis/rbac.authorization.k8s.io/v1/clusterroles")


class ThereAndBack(unittest.TestCase):
    def setUp(self):
        self.members = self.enterContext(Members(3, "https"))
        certificate, key = self.members.use_one_certificate()
        self.files = {"cacert": certificate, "cert": certificate, "key": key}
        self.api = ApiServer(self.members.directory)

    def type_in(self, commands):
        self.members.type_in(commands, self.members.all[0],
                             **{f"ETCDCTL_{name.upper()}": path for name, path in self.files.items()})

    def objects(self):
        """Returns the objects as the API server has them, and as the store has them."""
        listed = {}
        for path in LISTS:
            eventually(lambda: time.sleep(0.2) or self.api.call("GET", path)[0] == 200, f"{path} is served", 120)
            listed[path] = self.api.call("GET", path)[1][0]["items"]
        return listed, [key for key in self.members.keys() if not base64.b64decode(key["key"]).startswith(RESTLESS)]

    def expect_unchanged_and_writable(self, before, name):
        listed, stored = self.objects()
        self.assertTrue(listed == before[0], "the API server lists other objects")
        self.assertTrue(stored == before[1], "the store has other keys")
        print(f"{len(stored)} objects are unchanged on {name}")
        oldest = listed[MAPS][0]
        status, (changed,) = self.api.call("PUT", f"{MAPS}/{oldest['metadata']['name']}", oldest | {"data": {name: ""}})
        self.assertEqual(status, 200, changed)
        self.assertGreater(int(changed["metadata"]["resourceVersion"]), max(key["mod_revision"] for key in stored))
        eventually(lambda: changed["metadata"] in (item["metadata"] for item in
                                                   self.api.call("GET", f"{MAPS}?resourceVersion=0")[1][0]["items"]),
                   "the watch cache has the change", 120)

    def switch_to_raftbus(self):
        """The API server keeps writing while the members stop."""
        save, check = commands_under("Switch to raftbus")
        self.type_in(save)
        for member in self.members.all:
            self.members.stop(member)
            self.members.launch(RAFTBUS, member)
        eventually(lambda: all(map(self.members.healthy, self.members.all)), "raftbus serves", 120)
        self.type_in(check)
        for member in self.members.all:
            self.assertIn("converted revision", member.said())

    def return_to_etcd(self):
        self.type_in(commands_under("Return to etcd")[0])
        self.members.stop()
        self.members.restore_as_documented()
        self.members.start(["etcd"])

    def test_every_object_keeps_its_resource_version(self):
        self.members.start(["etcd"])
        options = {"etcd-cafile": self.files["cacert"], "etcd-certfile": self.files["cert"],
                   "etcd-keyfile": self.files["key"]}
        with self.api.serving([member.client for member in self.members.all], options):
            for number in range(OBJECTS):
                body = {"metadata": {"name": f"map-{number}"}, "data": {"text": os.urandom(2000).hex()}}
                self.assertEqual(self.api.call("POST", MAPS, body)[0], 201)
            for name, move in ("raftbus", self.switch_to_raftbus), ("etcd", self.return_to_etcd):
                before = self.objects()
                move()
                self.expect_unchanged_and_writable(before, name)


class WatchesAcrossTheSwitch(unittest.TestCase):
    """etcdctl watches one member, which stops first. The other members then make the changes that the watch misses."""

    def watch_after_missing(self, changes):
        """Returns the words that etcdctl has printed, and its errors."""
        members = self.enterContext(Members(3, "https"))
        members.use_one_certificate()
        members.start(["etcd"])
        watched, other, _ = members.all
        first = members.read("put", "k/old", "seen")["header"]["revision"]
        printed, errors = members.directory / "printed", members.directory / "errors"
        with open(printed, "wb") as output, open(errors, "wb") as error_output:
            watch = self.enterContext(subprocess.Popen(
                ["etcdctl", "--endpoints", watched.client, *members.client_flags, "watch", "k/", "--prefix",
                 f"--rev={first}"], stdout=output, stderr=error_output))
        self.addCleanup(watch.kill)
        eventually(lambda: "seen" in printed.read_text(), "the watch has its first event")
        members.stop(watched)
        for change in changes:
            members.ctl(*change, at=other)
        members.stop(*members.all[1:])
        members.start(RAFTBUS)
        members.ctl("put", "k/next", "written")
        eventually(lambda: "written" in printed.read_text() or watch.poll() is not None, "the watch resumes", 120)
        return printed.read_text().split(), errors.read_text()

    def test_a_current_watch_continues(self):
        printed, _ = self.watch_after_missing([])
        self.assertEqual(printed, ["PUT", "k/old", "seen", "PUT", "k/next", "written"])

    def test_a_watch_that_is_one_revision_behind_gets_that_revision(self):
        printed, _ = self.watch_after_missing([("del", "k/old")])
        self.assertEqual(printed, ["PUT", "k/old", "seen", "DELETE", "k/old", "PUT", "k/next", "written"])

    def test_a_watch_that_is_two_revisions_behind_is_cancelled(self):
        printed, errors = self.watch_after_missing([("del", "k/old"), ("put", "k/new", "missed")])
        self.assertEqual(printed, ["PUT", "k/old", "seen"])
        self.assertIn("required revision has been compacted", errors)
