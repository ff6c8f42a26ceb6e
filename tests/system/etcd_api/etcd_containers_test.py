# SPDX-License-Identifier: MPL-2.0
"""A member starts, and starts again, under the security contexts of Kubernetes and OpenShift.

Each process has a read-only root file system, no capabilities, no entry in /etc/passwd and an unreadable home.
The real etcd is the control.
"""

import os
import pathlib
import stat
import subprocess
import tempfile
import unittest

from harness.cluster import PROGRAM
from etcd_api.etcd_differential_test import etcd_program
from etcd_api.etcd_members import WithMembers, cluster_of

FS_GROUP = 1_000_650_000
ROOT, USER, OTHER_USER = 0, 1_000_650_000, 1_000_790_000
# The arguments are the volume, the program, the program's place in the container, and the command.
CONTAINER = """mount --bind "$1" "$1"; mount --bind "$2" "$3"; mount -o remount,bind,ro /; shift 3; cd /; exec "$@" """


def apply_fs_group(volume: pathlib.Path) -> None:
    """Does what the kubelet does before each start of a pod that has an fsGroup."""
    for path in volume, *volume.rglob("*"):
        if not path.is_symlink():
            os.chown(path, -1, FS_GROUP)
            path.chmod(path.stat().st_mode | (stat.S_ISGID | 0o770 if path.is_dir() else 0o660))


class Containers(WithMembers):
    def setUp(self) -> None:
        if os.geteuid() != ROOT or subprocess.run(["unshare", "--mount", "true"], check=False).returncode:
            self.skipTest("needs root and mount namespaces")
        super().setUp()
        self.directory.chmod(0o755)
        self.home = pathlib.Path(tempfile.mkdtemp(dir=self.directory))
        # The name makes raftbus run its command etcd.
        self.entry_point = self.directory / "etcd"
        self.entry_point.touch()

    def play(self, starts: list[tuple[str, int]], *last_flags: str, subdirectory: str = "") -> None:
        """Starts each program as its user on one volume, checks the earlier writes, and kills it."""
        member = self.member()
        volume = pathlib.Path(member.data)
        (volume / "lost+found").mkdir(mode=0o700, parents=True)
        flags = [*member.command(cluster_of(member))[2:], "--advertise-client-urls", member.url,
                 "--data-dir", volume / subdirectory]
        for count, (program, user) in enumerate(starts, 1):
            apply_fs_group(volume)
            member.arguments = [
                "unshare", "--mount", "sh", "-ec", CONTAINER, "-", volume, os.path.abspath(program), self.entry_point,
                "setpriv", f"--reuid={user}", "--regid=0", f"--groups={FS_GROUP}", "--no-new-privs",
                "--bounding-set=-all", "--pdeathsig=KILL", "env", "-i", f"HOME={self.home}", self.entry_point,
                *flags, *(last_flags if count == len(starts) else ())]
            self.start(member)
            member.ctl("put", f"k{count}", "v")
            self.assertEqual(len(member.ctl("get", "k", "--prefix", "--keys-only").split()), count)
            if program == PROGRAM:
                member.kill()
            else:
                member.terminate()  # The switch needs an orderly stop.
                member.process.wait()

    def play_both(self, users: list[int], *last_flags: str, subdirectory: str = "") -> None:
        for program in etcd_program(), PROGRAM:
            with self.subTest(program=program):
                self.play([(program, user) for user in users], *last_flags, subdirectory=subdirectory)

    def test_an_arbitrary_user_restarts(self) -> None:
        self.play_both([USER, USER])

    def test_the_user_changes_as_when_a_volume_moves_to_another_namespace(self) -> None:
        self.play_both([USER, OTHER_USER, OTHER_USER, USER], subdirectory="data")

    def test_a_pod_of_root_is_hardened_and_then_recovered(self) -> None:
        self.play_both([ROOT, USER, USER], "--force-new-cluster")

    def test_the_user_changes_with_the_switch(self) -> None:
        self.play([(etcd_program(), USER), (PROGRAM, OTHER_USER), (PROGRAM, USER)])


if __name__ == "__main__":
    unittest.main()
