# SPDX-License-Identifier: MPL-2.0
"""Clusters of real etcd with seeded histories switch to raftbus under writes, and return.

tests/soak.sh etcd-histories runs this file. RAFTBUS_ETCD_FOLDERS lists folders with etcd's programs, with colons, and
RAFTBUS_ETCD_SEEDS is N or FIRST..LAST. A seed determines the steps, but not their timing.
"""

import base64
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import random
import re
import threading
import time
import unittest

from harness.certificates import ACCEPTED, WEAK, Certificates
from harness.cluster import PATIENCE, eventually
from etcd_api.etcd_port import JsonClient, decoded, encoded
from etcd_takeover.etcd_operator import Operator, advice_in
from etcd_takeover.etcd_switch import RAFTBUS, Members, commands_under, run_tool

FOLDERS = [pathlib.Path(folder) for folder in os.environ["RAFTBUS_ETCD_FOLDERS"].split(":")]
# etcd 3.4 has no etcdutl, and its etcdctl cannot raise the revision.
TOOL_PATH = os.pathsep.join([*(str(folder) for folder in FOLDERS if (folder / "etcdutl").exists()), os.environ["PATH"]])
FLAGS = ["--heartbeat-interval", "50", "--election-timeout", "500", "--bcrypt-cost", "4",
         "--strict-reconfig-check=false"]
ROOT_LOGIN = {"name": "root", "password": "top"}
INTACT, DAMAGED = b"amount=1000", b"amount=9000"


class Session(JsonClient):
    def __init__(self, member, history):
        super().__init__(member.client.partition("//")[2], history.tls)
        self.headers = {}
        if history.logs_in:
            status, response = self.raw("/v3/auth/authenticate", json.dumps(ROOT_LOGIN))
            assert status == 200, response
            self.headers = {"Authorization": response["token"]}

    def ask(self, path, **fields):
        status, response = self.raw(f"/v3/{path}", json.dumps(encoded(fields)), self.headers)
        assert status == 200 and "header" in response, f"{path}: {response}"
        return decoded(response)


class Writers:
    """A context manager with one writer for each member. The writers record what was acknowledged."""

    def __init__(self, members, history):
        self.revisions, self.leases = {}, set()
        self.history, self.stopping = history, threading.Event()
        self.threads = [threading.Thread(target=self.write, args=[member]) for member in members]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def write(self, member):
        numbers = itertools.count()
        while not self.stopping.wait(0.05):
            with contextlib.suppress(AssertionError, OSError, ValueError, http.client.HTTPException), \
                    Session(member, self.history) as session:
                while not self.stopping.is_set():
                    self.write_once(session, f"live/{member.name}", next(numbers))

    def write_once(self, session, prefix, number):
        key = f"{prefix}/{number}"
        if number % 4 == 1:
            self.leases.add(session.done("lease/grant", TTL=3600)["ID"])
        elif number % 4 == 3:  # This transaction changes nothing.
            session.done("kv/txn", compare=[{"key": key, "target": "VERSION", "version": 7}],
                         success=[{"request_put": {"key": key, "value": "never"}}])
        else:
            self.revisions[key] = session.put(key, key)

    def await_progress(self):
        count = len(self.revisions)
        eventually(lambda: len(self.revisions) > count + 5, "the writers make progress")


class History:
    """One cluster. Its first member is always a running voter, through which the steps act."""

    def __init__(self, members, folder, draw, certificate):
        self.members, self.folder, self.draw, self.ctl = members, folder, draw, members.ctl
        self.etcd = [folder / "etcd"]
        self.learner, self.logs_in, self.steps = None, False, []
        self.numbers = itertools.count(10)
        members.server_flags = [*FLAGS, "--snapshot-count", draw.choice([5, 40, 100_000])]
        self.certificate, self.tls, self.dead, self.damaged = certificate, None, None, None
        if certificate:
            self.use_certificate()
        if members.wal_directories:
            self.steps.append("--wal-dir")

    def use_certificate(self):
        """With --client-cert-auth and passwords, etcd would refuse the writers' JSON."""
        certificates = Certificates(self.members.directory)
        identity, self.tls = certificates.make(self.certificate), certificates.context(self.certificate)
        self.members.server_flags += [flag for flag in identity.server_flags() if flag != "--client-cert-auth"]
        self.members.client_flags = identity.client_flags()
        self.steps.append(f"certificate {self.certificate}")

    def living(self):
        return [member for member in self.members.all if member is not self.dead]

    def witness(self):
        return next(member for member in self.voters() if member not in (self.dead, self.damaged))

    def voters(self):
        return [member for member in self.members.all if member is not self.learner]

    def await_voters(self):
        for member in self.voters():
            eventually(lambda: self.members.healthy(member), lambda: f"{member.name}: {member.said()[-3000:]}", 90)

    def write(self):
        with Session(self.members.all[0], self) as session:
            lease = session.done("lease/grant", TTL=3600)["ID"]
            for _ in range(self.draw.randrange(5, 40)):
                key = f"old/{self.draw.randrange(30)}"
                session.put(key, self.draw.randbytes(self.draw.choice([1, 3000])).hex(),
                            lease=self.draw.choice([0, 0, lease]))
            session.done("kv/deleterange", key=f"old/{self.draw.randrange(30)}")
            if self.draw.random() < 0.3:
                session.done("kv/lease/revoke", ID=lease)

    def compact(self):
        self.write()
        self.ctl("compact", self.members.revision(), "--physical")

    def change_users(self):
        name = f"user{next(self.numbers)}"
        self.ctl("user", "add", f"{name}:secret")
        if self.draw.random() < 0.5:
            self.ctl("user", "delete", name)
        if not self.logs_in:
            for command in "user add root:top", "user grant-role root root", "auth enable":
                self.ctl(*command.split())
            self.logs_in = True
            self.members.client_flags.append("--user=root:top")

    def add_learner(self):
        if self.learner:  # etcd rejects this change, which stays in its log.
            self.ctl("member", "add", "extra", "--learner", "--peer-urls", "http://127.0.0.1:1", fails=True)
        else:
            self.learner = self.members.add_learner(self.etcd, f"m{next(self.numbers)}")
            self.learner.logs("published local member|ready to serve client requests")

    def add_voter(self):
        if not self.learner:
            self.add_learner()
        self.members.promote(self.learner)
        self.learner = None

    def remove(self, member):
        self.members.change_members("remove", self.members.id_of(member))
        member.kill()
        self.members.all.remove(member)
        self.members.list_members()
        self.learner = None if member is self.learner else self.learner
        self.await_voters()

    def replace(self):
        if len(self.voters()) > 1:
            self.remove(self.draw.choice(self.voters()[1:]))
        self.add_voter()

    def crash(self):
        member = self.draw.choice(self.voters())
        member.kill()
        self.members.launch(self.etcd, member)
        self.await_voters()

    def restore(self):
        if self.learner:
            self.remove(self.learner)
        snapshot = self.members.directory / "history.db"
        self.ctl("snapshot", "save", snapshot)
        self.members.stop()
        tool = self.folder / ("etcdutl" if (self.folder / "etcdutl").exists() else "etcdctl")
        token = self.draw.choice(["etcd-cluster", f"restore{next(self.numbers)}"])
        for member in self.members.all:
            member.move_away()
            run_tool(tool if tool.exists() else "etcdctl", "snapshot", "restore", snapshot,
                     *self.members.cluster_flags(member), "--initial-cluster-token", token)
        self.members.start(self.etcd)

    def play(self):
        grows = len(self.members.all) == 1
        self.members.start(self.etcd)
        steps = [self.write, self.compact, self.change_users, self.add_learner, self.replace, self.crash, self.restore]
        for step in self.write, *self.draw.choices(steps, k=5):
            self.steps.append(step.__name__)
            step()
        while len(self.voters()) < 3:
            self.add_voter()
        if grows:
            self.members.use_flags_of_kubeadm()
            self.steps.append("kubeadm's flags")
        self.ctl("put", "old/account", INTACT.decode())

    def draw_faults(self):
        damaged, dead = self.draw.sample(self.voters(), 2)
        for member in self.voters():
            self.ctl("get", "old/account", at=member)
        if self.draw.random() < 0.35:
            self.damaged = damaged
            self.steps.append(f"{damaged.name} is damaged")
            self.members.stop(damaged)
            damaged.damage(INTACT, DAMAGED)
            self.members.start(self.etcd, damaged)
        if self.draw.random() < 0.3:
            self.dead = dead
            self.steps.append(f"{dead.name} is dead")
            dead.kill()

    def replace_damaged(self, command, advice):
        Operator(self.members, self.damaged, command, self.witness()).follow(advice)
        self.damaged = None
        self.await_voters()

    def is_stuck(self, member):
        """Returns true if the member has refused, or waits only for members that do not run."""
        awaited = re.search(r"waiting for (.*) to start raftbus etcd.*\n\Z", member.said())
        return not member.runs() or awaited and not any(one.runs() and one.peer in awaited[1]
                                                        for one in self.members.all)


class Histories(unittest.TestCase):
    def rehearse(self, history, roles):
        for member in history.living():
            code, report = history.members.rehearse(member)
            self.assertEqual(code, 2 if history.dead else 0, report)
            listed = re.findall(r"(?m)^member .*\((http.*?)\), (voter|learner)", report)
            self.assertEqual({url: role == "voter" for url, role in listed}, roles, report)

    def stop_under_writes(self, history):
        """Returns true if the switch may be refused. A member switches at once, or after all have stopped."""
        members, draw, killed, predictions = history.members, history.draw, False, []
        rolling = draw.random() < 0.5
        for member in draw.sample(history.living(), len(history.living())):
            if draw.random() < 0.1:
                killed = True
                member.kill()
            else:
                members.stop(member)
            predictions.append(members.rehearse(member)[0])
            if rolling:
                members.launch(RAFTBUS, member)
            time.sleep(draw.choice([0, 0.2, 1.5]))  # The remaining members may elect a leader, and continue.
        if not rolling:
            members.launch(RAFTBUS, *history.living())
        self.assertLessEqual(set(predictions), {0, 5})
        history.steps.append(f"{'rolling' if rolling else 'stopped'} with predictions {predictions}"
                             f"{' and a kill' if killed else ''}")
        return killed and any(predictions)

    def repeat_after_refusal(self, history):
        """etcd must still start on every member."""
        members = history.members
        history.steps.append("refused")
        log = history.witness().said()
        self.assertRegex(log, "may have acknowledged|different data")
        members.stop()
        history.dead = None
        # As the leader, the damaged member could send its database to a member that is behind.
        intact = [member for member in members.all if member is not history.damaged]
        members.launch(history.etcd, *intact)
        for member in set(intact) - {history.learner}:
            eventually(lambda: members.healthy(member), lambda: member.said()[-3000:], 90)
            self.assertIn(INTACT.decode(), members.ctl("get", "old/account", at=member))
        if history.damaged and "--initial-cluster-state existing" in log:
            history.replace_damaged(history.etcd, advice_in(log))
        elif history.damaged:
            members.start(history.etcd, history.damaged)
        members.ctl("put", "live/again", "")
        for member in history.voters():
            members.ctl("get", "live/again", at=member)
        members.stop()
        members.launch(RAFTBUS)

    def switch(self, history):
        """The operator disregards the objection of --check to a dead voter."""
        members = history.members
        roles = members.roles()
        history.draw_faults()
        with Writers(history.voters(), history) as writers:
            writers.await_progress()
            self.rehearse(history, roles)
            may_refuse = self.stop_under_writes(history) or history.dead or history.damaged
        witness = history.witness()
        eventually(lambda: all(map(history.is_stuck, members.all)) or members.healthy(witness),
                   lambda: witness.said()[-3000:], 90)
        if history.is_stuck(witness):
            self.assertTrue(may_refuse, witness.said())
            self.repeat_after_refusal(history)
        if history.dead:
            members.launch(RAFTBUS, history.dead)
        history.learner = None  # A learner of raftbus serves.
        if history.damaged:
            self.assertEqual(history.damaged.process.wait(PATIENCE), 2)
            history.replace_damaged(RAFTBUS, advice_in(history.damaged.said()))
        history.await_voters()
        eventually(lambda: members.roles() == roles, lambda: f"{members.roles()} equals {roles}")
        return writers

    def compare(self, history, before, writers):
        members = history.members
        for member in members.all:
            keys = {base64.b64decode(key["key"]).decode(): key for key in members.keys(at=member)}
            self.assertEqual([key for name, key in keys.items() if name.startswith("old/")], before["keys"])
            self.assertEqual({name: keys.get(name, {}).get("mod_revision") for name in writers.revisions},
                             writers.revisions)
        leases = {int(word, 16) for word in members.ctl("lease", "list").split()[3:]}
        self.assertLessEqual(writers.leases, leases)
        self.assertEqual(members.ctl("user", "list"), before["users"])

    def run_seed(self, history):
        members, draw = history.members, history.draw
        history.play()
        before = {"keys": members.keys(), "users": members.ctl("user", "list")}
        if history.certificate in WEAK:
            self.assertEqual({members.rehearse(member)[0] for member in members.all}, {2})
            self.assertEqual(members.keys(), before["keys"])
            history.steps.append("refused by --check")
            return
        writers = self.switch(history)
        self.compare(history, before, writers)

        victim = draw.choice(members.all)
        victim.kill()
        survivor = next(member for member in members.all if member is not victim)
        eventually(lambda: members.healthy(survivor), f"the cluster serves without {victim.name}")
        writers.revisions["live/last"] = members.read("put", "live/last", "", at=survivor)["header"]["revision"]
        members.start(RAFTBUS, victim)
        self.assertNotIn("diverged", "".join(member.said() for member in members.all))

        login = {f"ETCDCTL_{name[2:].upper()}": value
                 for name, value in (flag.split("=", 1) for flag in members.client_flags)}
        members.type_in(commands_under("Return to etcd")[0], members.all[0], **login)
        last = members.revision()
        members.stop()
        members.restore_as_documented(PATH=TOOL_PATH)
        members.start(history.etcd)
        self.compare(history, before, writers)
        self.assertGreater(members.revision(), last)
        history.steps.append(f"{len(writers.revisions)} writes")

    def test_no_acknowledged_write_and_no_voter_is_lost(self):
        first, _, last = os.environ["RAFTBUS_ETCD_SEEDS"].rpartition("..")
        for seed, folder in itertools.product(range(int(first or 1), int(last) + 1), FOLDERS):
            draw = random.Random(seed)
            certificate = draw.choice([*ACCEPTED, *WEAK]) if draw.random() < 0.7 else None
            members = Members(draw.choice([1, 3]), "https" if certificate else "http", draw.random() < 0.5)
            with self.subTest(seed=seed, etcd=str(folder)), members:
                history = History(members, folder, draw, certificate)
                try:
                    self.run_seed(history)
                finally:
                    print(f"seed {seed}, {folder}: {', '.join(history.steps)}", flush=True)
