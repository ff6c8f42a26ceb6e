# SPDX-License-Identifier: MPL-2.0
"""The members of a cluster that either a real etcd or `raftbus etcd` runs, with the same flags and directories."""

import hashlib
import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

from harness.cluster import PATIENCE, PROGRAM, ROOT, eventually, free_ports

RAFTBUS = [PROGRAM, "etcd"]


def run_tool(*words, typed=None, fails=False):
    """Returns stdout, or stderr if the command must fail."""
    done = subprocess.run([*map(str, words)], input=typed, capture_output=True, timeout=4 * PATIENCE, check=False)
    output, errors = (text.decode(errors="replace") for text in (done.stdout, done.stderr))
    assert (done.returncode != 0) == fails, f"{words} exits with {done.returncode}: {output}{errors}"
    return errors if fails else output


def etcdutl(*words):
    """Before etcd 3.5, etcdctl had these commands."""
    return run_tool(shutil.which("etcdutl") or "etcdctl", *words)


def commands_under(heading):
    """Returns the shell blocks of a section of the manual's pages on the switch and the way back."""
    page = (ROOT / "docs/etcd/switch.md").read_text() + (ROOT / "docs/etcd/return.md").read_text()
    return re.findall(r"```sh\n(.*?)```", page.partition(f"\n## {heading}\n")[2].partition("\n## ")[0], re.DOTALL)


class Member:
    def __init__(self, name, directory, scheme):
        port = free_ports(2)
        self.name, self.data, self.log = name, directory / name, directory / f"{name}.log"
        self.client, self.peer = f"{scheme}://127.0.0.1:{port}", f"{scheme}://127.0.0.1:{port + 1}"
        self.process = None
        self.wal = None  # Its --wal-dir.
        self.initial_flags = []  # They replace the list of all members.

    def move_away(self):
        """Returns the new place of each directory."""
        away = pathlib.Path(tempfile.mkdtemp(dir=self.log.parent))
        return {path: path.rename(away / path.name) for path in (self.data, self.wal) if path and path.exists()}

    def put_back(self, places):
        self.move_away()
        for path, place in places.items():
            place.rename(path)

    def damage(self, intact, damaged):
        database = self.data / "member/snap/db"
        assert intact in database.read_bytes()
        database.write_bytes(database.read_bytes().replace(intact, damaged))

    def is_fenced(self):
        return (self.data / "member/snap/db.before-raftbus").exists()

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def said(self):
        """Returns the log since the last start."""
        return self.log.read_text(errors="replace")

    def etcd_files(self):
        return {path: hashlib.sha256(path.read_bytes()).digest()
                for path in (self.data / "member").rglob("*") if path.is_file()}

    def logs(self, pattern):
        eventually(lambda: re.search(pattern, self.said()), lambda: f"the log has {pattern!r}: {self.said()[-2000:]}")

    def kill(self):
        self.process.kill()
        self.process.wait()


class Members:
    """A context manager. Methods that take members act on all of them by default."""

    def __init__(self, size=1, scheme="http", wal_directories=False):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="raftbus-test-"))
        self.scheme, self.wal_directories = scheme, wal_directories
        self.all = [self.new_member(f"m{number}") for number in range(1, size + 1)]
        self.list_members()
        self.server_flags, self.client_flags = [], []

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for member in self.all:
            if member.process:
                member.process.kill()
                member.process.wait()
                if kind:
                    print(member.name, member.said()[-2000:])
        shutil.rmtree(self.directory, ignore_errors=True)

    def new_member(self, name):
        member = Member(name, self.directory, self.scheme)
        if self.wal_directories:
            member.wal = self.directory / f"{name}-wal"
        return member

    def use_flags_of_kubeadm(self):
        """Each member lists only itself and the members before it."""
        for count, member in enumerate(self.all, 1):
            member.initial_flags = ["--initial-cluster", ",".join(self.initial_cluster.split(",")[:count]),
                                    "--initial-cluster-state", "new" if count == 1 else "existing"]

    def use_one_certificate(self):
        """Returns a certificate and its key. It is the authority, and identifies every member and client."""
        certificate, key = self.directory / "tls.pem", self.directory / "tls-key.pem"
        run_tool("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                 "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1", "-out", certificate, "-keyout", key)
        for side in "--", "--peer-":
            self.server_flags += [f"{side}cert-file", certificate, f"{side}key-file", key,
                                  f"{side}trusted-ca-file", certificate, f"{side}client-cert-auth"]
        self.client_flags = ["--cacert", certificate, "--cert", certificate, "--key", key]
        return certificate, key

    def cluster_flags(self, member):
        return ["--name", member.name, "--data-dir", member.data, "--initial-cluster", self.initial_cluster,
                "--initial-advertise-peer-urls", member.peer, *(["--wal-dir", member.wal] if member.wal else [])]

    def flags_of(self, member):
        return [*self.cluster_flags(member), "--listen-peer-urls", member.peer, "--listen-client-urls", member.client,
                "--advertise-client-urls", member.client, *member.initial_flags, *self.server_flags]

    def launch(self, command, *members, flags=()):
        for member in members or self.all:
            words = [*command, *self.flags_of(member), *flags]
            with open(member.log, "wb") as log:
                member.process = subprocess.Popen([*map(str, words)], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def rehearse(self, member, *flags):
        """Returns the exit code and the output of `--check`."""
        done = subprocess.run([*map(str, [*RAFTBUS, "--check", *self.flags_of(member), *flags])], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=4 * PATIENCE, check=False)
        return done.returncode, done.stdout

    def type_in(self, commands, member, **variables):
        """Runs a block of the manual for the member, and returns its output."""
        variables |= {"NAME": member.name, "DATA": member.data, "PEER_URL": member.peer,
                      "CLUSTER": self.initial_cluster, "ETCDCTL_ENDPOINTS": member.client}
        if member.wal:
            variables["WAL"] = member.wal
        done = subprocess.run(["bash", "-euc", commands], cwd=self.directory, capture_output=True, text=True,
                              env=os.environ | {name: str(value) for name, value in variables.items()}, check=False)
        assert done.returncode == 0, f"{commands}: {done.stderr}"
        return done.stdout

    def restore_as_documented(self, **variables):
        """Restores back.db on all members, which have stopped."""
        _, compute, restore = commands_under("Return to etcd")
        if not shutil.which("etcdutl", path=variables.get("PATH")):  # etcd 3.4 cannot raise the revision.
            compute, restore = "", restore.replace("etcdutl", "etcdctl").partition("--bump-revision")[0]
        self.type_in(compute, self.all[0], **variables)
        for member in self.all:
            self.type_in(restore, member, **variables)

    def healthy(self, member):
        words = ["etcdctl", "--endpoints", member.client, "--command-timeout", "1s", *self.client_flags]
        return not subprocess.run([*map(str, words), "endpoint", "health"], capture_output=True, check=False).returncode

    def start(self, command, *members, flags=()):
        self.launch(command, *members, flags=flags)
        for member in members or self.all:
            eventually(lambda: not member.runs() or self.healthy(member), lambda: member.said()[-2000:])
            assert member.runs(), member.said()

    def refusal(self, member, *flags):
        """Starts raftbus, which must refuse, and returns its message."""
        self.launch(RAFTBUS, member, flags=flags)
        assert member.process.wait(PATIENCE) == 2, member.said()
        return member.said()

    def stop(self, *members):
        for member in members or self.all:
            member.process.terminate()
        for member in members or self.all:
            member.process.wait(PATIENCE)

    def restore(self, snapshot, *flags):
        for member in self.all:
            member.move_away()
            etcdutl("snapshot", "restore", snapshot, *self.cluster_flags(member), *flags)

    def ctl(self, *words, at=None, **options):
        return run_tool("etcdctl", "--endpoints", (at or self.all[0]).client, "--command-timeout", f"{PATIENCE}s",
                        *self.client_flags, *words, **options)

    def read(self, *words, at=None):
        return json.loads(self.ctl(*words, "-w", "json", at=at))

    def keys(self, at=None):
        """Returns all keys with their values, revisions, versions and leases."""
        return self.read("get", "", "--prefix", at=at).get("kvs", [])

    def roles(self, at=None):
        """Returns for each peer URL whether its member votes."""
        return {one["peerURLs"][0]: not one.get("isLearner") for one in self.read("member", "list", at=at)["members"]}

    def id_of(self, member):
        return next(f"{one['ID']:x}" for one in self.read("member", "list")["members"]
                    if member.peer in one["peerURLs"])

    def change_members(self, *words):
        """etcd refuses a change while a member is catching up."""
        # With passwords, older versions of etcd promote a learner only at the leader.
        members = itertools.cycle(self.all if words[0] == "promote" else self.all[:1])

        def attempt():
            command = ["etcdctl", "--endpoints", next(members).client, *self.client_flags, "member", *words]
            return subprocess.run([*map(str, command)], capture_output=True, check=False).returncode == 0

        eventually(attempt, f"etcd accepts member {words[0]}", 60)

    def list_members(self):
        self.initial_cluster = ",".join(f"{member.name}={member.peer}" for member in self.all)

    def add_learner(self, command, name):
        member = self.new_member(name)
        self.change_members("add", name, "--learner", "--peer-urls", member.peer)
        self.all.append(member)
        self.list_members()
        self.launch(command, member, flags=["--initial-cluster-state", "existing"])
        return member

    def promote(self, member):
        self.change_members("promote", self.id_of(member))
        eventually(lambda: self.healthy(member), lambda: member.said()[-2000:])

    def revision(self):
        return self.read("get", "any")["header"]["revision"]
