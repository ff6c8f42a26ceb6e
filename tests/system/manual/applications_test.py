# SPDX-License-Identifier: MPL-2.0
"""Applications of all five clients run, without a restart, while an operator follows the manual.

CI runs a selection of the procedures, and applications_soak.py runs all of them.
Owns: what each procedure may cost an application. Must not know: any library's interface.
"""

import os
import shlex
import subprocess
import time
import unittest

from client_libraries import clients_test, library_test
from harness.cluster import PROGRAM, eventually
from harness.namespaces import WORKSTATION
from harness.timing import about_timing
from manual import runbooks_test

PACKAGES = clients_test.Python, clients_test.JavaScript, library_test.Cpp, library_test.C
ENDPOINTS = "db1:7238,db2:7238,db3:7238"
PERMISSIONS = "--read config/ --write shop/ --write lock/"
WORKS_WITHIN = 10  # seconds
WATCH_ENDED, LOCK_LOST = 2, 74  # exit codes


class Commands:
    """An application of `raftbus shell`, `watch` and `lock`. A supervisor would restart them as losses() does."""

    def __init__(self, scope, prefix, key_file):
        self._scope, self._prefix, self._log = scope, prefix, key_file.with_name("commands.log")
        self._environment = {**os.environ, "RAFTBUS_ENDPOINTS": ENDPOINTS, "RAFTBUS_KEY": str(key_file)}
        self._rounds = 0
        self._shell = self._start("shell")
        self._watch = self._start("watch", "shop/commands")
        self._take_lock()

    def log(self):
        return self._log.read_text()

    def begin_round(self):
        self._rounds += 1

    def losses(self):
        value, losses = f"round-{self._rounds}", []

        def is_watched():
            if self._watch.poll() is not None:
                assert self._watch.returncode == WATCH_ENDED, self.log()
                losses.append("BAD_REVISION")
                self._watch = self._start("watch", "shop/commands")
            print("set shop/commands", value, file=self._shell.stdin, flush=True)
            time.sleep(0.2)
            return f"\t{value}\n" in self.log()

        eventually(is_watched, self.log)
        if losses:
            eventually(lambda: self._lock.poll() is not None, self.log)
        if self._lock.poll() is not None:
            assert self._lock.returncode == LOCK_LOST, self.log()
            losses.append("lost")
            print("delete lock/shop/commands", file=self._shell.stdin, flush=True)
            self._take_lock()
        return losses

    def _take_lock(self):
        taken = self.log().count("it is taken")
        self._lock = self._start("lock", "shop/commands", "--ttl", "60s", "--", "sh", "-c", "echo it is taken; cat")
        eventually(lambda: self.log().count("it is taken") > taken, self.log)

    def _start(self, *words):
        with self._log.open("a") as log:
            process = subprocess.Popen([*self._prefix, os.path.abspath(PROGRAM), *words], env=self._environment,
                                       stdin=subprocess.PIPE, stdout=log, stderr=log, text=True)
        self._scope.enterContext(process)
        self._scope.addCleanup(process.kill)
        return process


class WithApplications(runbooks_test.Deployment):
    def begin(self, program=PROGRAM):
        for package in PACKAGES:
            self.addCleanup(package.doClassCleanups)
            package.set_up_package()
        self.deploy(separate_machines=True, program=program)
        self.output(f"raftbus keys grant shop {PERMISSIONS}")
        self.key_file = self.hosts["db1"].top / "deployed.key"
        self.deploy_key_file()
        prefix = self.network.on(WORKSTATION)
        self.applications = {package.NAME: package.application(self, ENDPOINTS, self.key_file, prefix)
                             for package in PACKAGES}
        self.applications["commands"] = Commands(self, prefix, self.key_file)
        self.assert_all_work("the deployment")

    def deploy_key_file(self):
        self.output(f"cp -p shop.key new.key && mv new.key {shlex.quote(str(self.key_file))}")

    def assert_all_work(self, procedure, losses=()):
        began = time.monotonic()
        for application in self.applications.values():
            application.begin_round()
        for name, application in self.applications.items():
            self.assertEqual(application.losses(), list(losses), f"{name} after {procedure}: {application.log()}")
        seconds = time.monotonic() - began
        print(f"all work {seconds:.1f} s after {procedure}", flush=True)
        self.assertLess(seconds, WORKS_WITHIN, procedure)

    def assert_all_have_moved(self, procedure):
        self.assert_all_work(procedure, ["BAD_REVISION", "lost"])
        for application in self.applications.values():
            self.assertIn("moves to its successor", application.log())

    def restart_one_by_one(self, while_stopped=lambda name: None):
        for name in "db1", "db2", "db3":
            self.output(f"ssh {name} systemctl stop raftbus")
            while_stopped(name)
            self.output(f"ssh {name} systemctl start raftbus; SECONDS=0; until raftbus check ready; do sleep 1; done")

    def restart_with_new_addresses(self):
        self.restart_one_by_one(self.network.renumber)
        self.assert_all_work("a rolling restart with new addresses")

    def rotate_the_users_credential(self):
        self.follow("Rotate a user's credential")
        self.deploy_key_file()
        eventually(lambda: "in use" not in self.output("raftbus keys list"), "no application uses the old key")
        self.assert_all_work("the rotation of the user's credential")

    def recover_from_quorum_loss(self):
        self.lose("db2")
        self.lose("db3")
        self.follow("Recover from quorum loss")
        self.assert_all_have_moved("a recovery from quorum loss")


class Selection(WithApplications):
    @about_timing
    def test_new_addresses_a_rotation_and_a_recovery(self):
        self.begin()
        self.restart_with_new_addresses()
        self.rotate_the_users_credential()
        self.recover_from_quorum_loss()


if __name__ == "__main__":
    unittest.main()
