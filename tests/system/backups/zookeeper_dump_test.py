# SPDX-License-Identifier: MPL-2.0
"""launch/zookeeper_dump.py with a stand-in for kazoo, whose server has the znodes of TREE."""

import contextlib
import io
import json
import runpy
import subprocess
import sys
import types
import unittest
from typing import Any
from unittest import mock

from harness.cluster import PROGRAM, ROOT

TREE = ["/", "/app", "/app/zookeeper", "/app/zookeeper/quota", "/my app", "/zookeeper"]


def normalized(path: str) -> str:
    return "/" + "/".join(filter(None, path.split("/")))


class FakeKazooClient:
    def __init__(self, hosts: str, auth_data: object) -> None:
        self.chroot = hosts.partition("/")[2]

    def start(self) -> None:
        pass

    stop = start

    def exists(self, path: str) -> bool:
        return normalized(f"{self.chroot}/{path}") in TREE

    def get(self, path: str) -> tuple[bytes, object]:
        return b"", types.SimpleNamespace(ephemeralOwner=0)

    def get_acls(self, path: str) -> tuple[list[object], None]:
        return [types.SimpleNamespace(id=types.SimpleNamespace(scheme="world"), perms=31)], None

    def get_children(self, path: str) -> list[str]:
        parent = normalized(f"{self.chroot}/{path}")
        splits = (znode.rpartition("/") for znode in TREE[1:])
        return [name for above, _, name in splits if normalized(above) == parent]


def dump(*arguments: str) -> str:
    errors = "KazooException", "KazooTimeoutError", "NoAuthError", "NoNodeError"
    kazoo = types.SimpleNamespace(KazooClient=FakeKazooClient,
                                  **{name: type(name, (Exception,), {}) for name in errors})
    modules = "kazoo.client", "kazoo.exceptions", "kazoo.handlers.threading"
    with (mock.patch.dict(sys.modules, dict.fromkeys(modules, kazoo)),
          contextlib.redirect_stdout(io.StringIO()) as output):
        runpy.run_path(str(ROOT / "launch/zookeeper_dump.py"))["main"](*arguments)
    return output.getvalue()


def znodes(*arguments: str) -> list[tuple[str, Any]]:
    *records, end = map(json.loads, dump(*arguments).splitlines())
    assert end == {"end": True}
    return [(record["path"], record.get("chroot")) for record in records]


class Paths(unittest.TestCase):
    def test_a_dump_without_a_chroot_has_no_such_field(self) -> None:
        for hosts in "zk:2181", "zk:2181/", "zk://zk:2181//":
            self.assertEqual(znodes(hosts), [(path, None) for path in TREE])

    def test_paths_are_relative_to_the_chroot_which_each_record_contains(self) -> None:
        for hosts in "zk:2181/app", "zk:2181/app/", " zk://a:2181, b:2181//app ":
            self.assertEqual(znodes(hosts),
                             [("/", "/app"), ("/zookeeper", "/app"), ("/zookeeper/quota", "/app")])
        self.assertEqual(znodes("zk:2181/app", "zookeeper/quota/"), [("/zookeeper/quota", "/app")])

    def test_a_chroot_keeps_its_spaces(self) -> None:
        self.assertEqual(znodes("zk:2181/my app"), [("/", "/my app")])

    def test_a_path_may_be_relative(self) -> None:
        for path in "app", "/app/", "./app", "app/zookeeper/..", "//app/.":
            self.assertEqual([path for path, _ in znodes("zk:2181", path)], TREE[1:4])

    def test_a_missing_znode_is_reported_with_its_chroot(self) -> None:
        self.assertRaisesRegex(SystemExit, "no znode /absent$", dump, "zk:2181/absent")
        self.assertRaisesRegex(SystemExit, "no znode /app/absent$", dump, "zk:2181/app", "absent")


class Import(unittest.TestCase):
    def dry_run(self, hosts: str) -> str:
        return subprocess.run([PROGRAM, "import", "--from", "zookeeper", "--dry-run"], input=dump(hosts),
                              capture_output=True, text=True, check=True).stdout

    def test_a_znode_named_zookeeper_below_a_chroot_is_kept(self) -> None:
        report = self.dry_run("zk:2181/app")
        self.assertIn("would write 2 keys", report)
        self.assertNotIn("ZooKeeper's own", report)

    def test_the_znode_of_the_server_is_left_out(self) -> None:
        report = self.dry_run("zk:2181")
        self.assertIn("would write 4 keys", report)
        self.assertIn("ZooKeeper's own", report)


if __name__ == "__main__":
    unittest.main()
