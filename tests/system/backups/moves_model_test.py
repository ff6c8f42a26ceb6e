# SPDX-License-Identifier: MPL-2.0
"""Random sequences of the commands that move data, against a model (moves_model.py).

Each run has an open store, a secured one, and one with etcd's port. The invariants are:

1. After exit code 0, the target equals the model, and the counts equal the plan.
2. A dry run changes nothing, and exits as the real run does.
3. After a refusal, keys, users and settings are unchanged, and revisions have not jumped.
4. A value disappears only if the plan counted it, or if a mirror replays that change.
5. No expiring key becomes permanent, no lock has two holders, and tokens rise.
6. No protected key becomes public without consent.
7. An interrupted and repeated command equals an uninterrupted one.
8. Undoing every printed revision restores the keys.
9. Scheduled backups cover their configured span.

RAFTBUS_MOVES_SEEDS is the number of runs, and RAFTBUS_SEED the first seed.
"""

import base64
import calendar
import contextlib
import dataclasses
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import tempfile
import time
import unittest

from backups import moves_model as model
from etcd_api.etcd_port import EtcdCluster, JsonClient
from harness.cluster import PROGRAM, Cluster, eventually
from harness.commands import HOUR_MS
from harness.secure import SecureCluster

FIRST_SEED, SEEDS = int(os.environ.get("RAFTBUS_SEED", "1")), int(os.environ.get("RAFTBUS_MOVES_SEEDS", "3"))
STEPS = 30
KEYS = [b"a/1", b"a/2", b"a/3", b"c", b"lock/job", b"lock/leader"]
BULK_KEYS = [b"b/%03d" % number for number in range(140)]  # These exceed one transaction of an import.
BACKUP_SECONDS, BACKUP_KEEP = 2, 3
SMALL = ["--history", "1h", "--memory", "256MiB", "--disk-reserve", "0", "--segment-bytes", "1MiB"]
JUMP = 1 << 20  # No run assigns this many revisions.


class Store:
    def __init__(self, name, cluster):
        self.name, self.cluster, self.node = name, cluster, cluster.node(1)
        self.key_file = getattr(cluster, "key_file", "none")
        self.links = {}  # by prefix
        self.connect()

    def connect(self):
        self.cluster.wait_until_ready()
        self.cluster.wait_for_version()
        self.client = self.cluster.client(1)

    @contextlib.contextmanager
    def stopped(self):
        self.client.close()
        self.node.kill()
        yield
        self.cluster.start()
        self.connect()

    def done(self, op, **fields):
        return self.client.done(op, timeout_ms=19_000, **fields)

    def state(self):
        items = self.done("SCAN", prefix=b"")["items"]
        keys = {key: model.Entry(value, revision=revision) for key, value, revision in items if key[:1] != b"."}
        probed = [key for key in keys if key in KEYS]
        for key, reply in zip(probed, self.client.ask_all([("GET", dict(key=key, with_ttl=True)) for key in probed])):
            keys[key] = dataclasses.replace(keys[key], expires=bool(reply["ttl_ms"]), leased=bool(reply["lease"]))
        status, protected = self.done("STATUS"), self.key_file != "none"
        others = ([(quota["prefix"], quota["keys_max"]) for quota in self.done("QUOTAS")["quotas"]],
                  status["settings"], protected and [user["name"] for user in self.done("KEYS")["names"]])
        return model.State(keys, status["applied"], (status["cluster"], status["incarnation"]), protected,
                           status["history_first"], others, len(items) > len(keys))

    def command(self, *words):
        return [PROGRAM, *map(str, words), "-e", self.node.client, "--key-file", str(self.key_file), "-t", "20s"]

    def run(self, *words):
        return subprocess.run(self.command(*words), capture_output=True, text=True, timeout=120, check=False)

    def must(self, *words):
        done = self.run(*words)
        assert done.returncode == 0, done
        return done.stdout

    def kill_after_its_first_write(self, *words):
        with self.cluster.client(1) as watcher:
            watcher.done("WATCH", prefix=b"")
            with subprocess.Popen(self.command(*words), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as move:
                while move.poll() is None and not watcher.socket.poll(5):
                    pass
                move.kill()
        self.done("NO-OP")  # The writes that were in flight precede this one.


class Run:
    """Each step reads the stores anew, so one fault does not hide the later ones."""

    def __init__(self, seed, stack):
        self.random = random.Random(seed)
        self.home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        schedule = ["--backup-dir", str(self.home / "scheduled"), "--backup-every", f"{BACKUP_SECONDS}s",
                    "--backup-keep", str(BACKUP_KEEP)]
        clusters = dict(open=Cluster(1, SMALL + schedule), secured=SecureCluster(1, SMALL), etcd=EtcdCluster(1, SMALL))
        self.stores = [Store(name, stack.enter_context(cluster)) for name, cluster in clusters.items()]
        stack.callback(lambda: [store.client.close() for store in self.stores])
        self.script, self.faults, self.moves, self.links = [], [], [], []
        self.first_backups = {}  # by cluster
        self.count = 0

    def play(self):
        for store in self.random.sample(self.stores, 2):
            self.write(store)
        steps = {self.write: 5, self.delete: 1, self.clear: 2, self.expire: 0.5, self.compact: 0.5, self.wipe: 0.3,
                 self.delete_and_undo: 1, self.restore: 2, self.import_keys: 3, self.mirror: 2, self.standby: 3}
        for _ in range(STEPS):
            if self.moves and self.random.random() < 1 / 3:
                self.random.choice(self.moves[-3:])()
            else:
                self.random.choices(list(steps), list(steps.values()))[0](self.random.choice(self.stores))
            self.check_scheduled_backups()
        return self.faults

    def expect(self, holds, invariant, fault):
        if not holds:
            self.faults.append("\n    ".join([f"invariant {invariant}: {fault}, after", *self.script[-8:]]))

    def note(self, store, *words):
        self.script.append(f"{store.name}: {' '.join(map(str, words))}".replace(f"{self.home}/", ""))

    def fresh(self):
        self.count += 1
        return self.count

    def some(self, chances):
        return [word for flags, chance in chances.items() if self.random.random() < chance for word in flags.split()]

    def other(self, store):
        return self.random.choice([one for one in self.stores if one is not store])

    # ---- what clients and operators do

    def write(self, store):
        for key in self.random.sample(KEYS, self.random.randint(1, 3)):
            kind = self.random.choice(["ttl", "lease"] + ([] if key.startswith(b"lock/") else ["plain"] * 4))
            lifetime = {"ttl_ms": HOUR_MS} if kind == "ttl" else {}
            if kind == "lease":
                lifetime = {"lease": store.done("LEASE", ttl_ms=HOUR_MS)["lease"]}
            self.note(store, "set", key.decode(), kind)
            store.done("SET", key=key, value=b"%d" % self.fresh(), **lifetime)
        if self.random.random() < 0.3:
            self.note(store, "set b/…")
            value = b"%d" % self.fresh()
            store.done("TXN", then=[dict(op="SET", key=key, value=value) for key in BULK_KEYS])

    def delete(self, store):
        prefix = self.random.choice([*KEYS, b"b/"])
        self.note(store, "delete", prefix.decode())
        store.done("DELETE", prefix=prefix)

    def clear(self, store):
        self.note(store, "delete --all")
        store.done("DELETE", prefix=b"")
        store.links = {}

    def expire(self, store):
        key = self.random.choice(KEYS)
        self.note(store, "let expire", key.decode())
        store.done("SET", key=key, value=b"brief", ttl_ms=20)
        eventually(lambda: not store.done("GET", key=key)["found"], "the key expires")

    def compact(self, store):
        self.note(store, "compact")
        store.done("COMPACT", revision=store.done("SET", key=b"c", value=b"%d" % self.fresh())["revision"])

    def wipe(self, store):
        if store.name != "open":  # The other stores need more than an empty directory.
            return
        self.note(store, "wipe")
        with store.stopped():
            shutil.rmtree(store.node.data)
        store.links = {}

    def roll_back(self, store, meanwhile):
        """Returns the store to a copy of its volume from before `meanwhile`."""
        self.note(store, "copy the volume")
        copy, links, revision = self.home / f"volume{self.fresh()}", store.links.copy(), store.state().revision
        with store.stopped():
            shutil.copytree(store.node.data, copy)
        meanwhile()
        self.note(store, "return to the copy")
        identity = store.state().identity
        with store.stopped():
            shutil.rmtree(store.node.data)
            copy.rename(store.node.data)
        store.links = links
        for prefix, link in self.links:
            if link.source.identity == identity and link.source.revision > revision:
                link.lost = any(entry.revision > revision for entry in link.source.under(prefix).values())
                link.vague |= not link.lost
        if self.random.random() < 0.5:
            self.note(store, "restore --volumes")
            store.must("restore", "--volumes")
        for _ in range(self.random.choice([0, 40])):  # The store passes the revisions that it has lost.
            store.done("NO-OP")

    def delete_and_undo(self, store):
        before = store.state()
        words = "delete", "--start", "a", "--batch", self.random.choice([2, 50] if len(before.keys) < 10 else [50])
        self.note(store, *words)
        revisions = re.findall(r"revision (\d+)", store.run(*words).stdout)
        if before.keys:
            self.note(store, "undo", *revisions)
            undone = store.run("undo", *revisions)
            self.expect(store.state().keys == before.keys, 8, f"undo has not restored all keys: {undone.stderr}")

    # ---- the moves

    def restore(self, target):
        source, file = self.other(target), self.home / f"{self.fresh()}.rbb"
        backup, at = source.state(), []
        if self.random.random() < 0.3:
            at = ["--at", source.done("NO-OP")["revision"]]
            self.write(source)
            self.delete(source)
        self.note(source, "backup", file, *at)
        source.must("backup", file, *at)
        if not backup.has_records:
            verified = json.loads(source.must("backup", "--verify", file, "-o", "json"))["keys"]
            self.expect(verified == len(backup.keys), 1, "--verify counts other keys than a restore writes")
        flags = self.some({"--force": 0.7, "--keep-revisions": 0.2}) + self.consent(backup)

        def move():
            if self.move(target, backup, ["restore", file, *flags], lambda now: model.restore(backup, now, flags),
                         again=[] if "--force" in flags else ["--force"]) and backup.has_records:
                target.links = dict.fromkeys([b"", b"a/"], model.Link(backup, backup, vague=True))
        self.start(move)

    def dump(self, source, file):
        """Writes the file, and returns its state, whether it is cut, and the options that read it."""
        state = source.state()
        if source.name == "etcd" and self.random.random() < 0.5:
            self.note(source, "etcdctl snapshot save", file)
            with JsonClient(source.node.etcd) as client:
                client.connection.request("POST", "/v3/maintenance/snapshot", "{}")
                file.write_bytes(b"".join(base64.b64decode(json.loads(line)["result"]["blob"])
                                          for line in client.connection.getresponse()))
            return state, False, ["--from", "etcd", "--ephemeral-ttl", "1h"]
        self.note(source, "export", file)
        lines = source.must("export").splitlines(keepends=True)
        is_cut = len(lines) > 1 and self.random.random() < 0.2
        if is_cut:
            last = json.loads(lines.pop())["key"].encode()
            state = dataclasses.replace(state, keys={key: state.keys[key] for key in state.keys if key != last})
        elif self.random.random() < 0.3:
            lines.reverse()
        file.write_text("".join(lines))
        return state, is_cut, []

    def import_keys(self, target, source=None):
        source, file = source or self.random.choice(self.stores), self.home / f"{self.fresh()}.dump"
        if not source.state().keys:
            self.write(source)
        dump, is_cut, flags = self.dump(source, file)
        dump = dataclasses.replace(dump, revision=max((entry.revision for entry in dump.keys.values()), default=0))
        prefix = self.random.choice([b"", b"", b"", b"a/"])
        flags += self.some({"--accept-loss": 0.5, "--if-absent": 0.2, "--keep-revisions": 0.2})
        words = ["import", file, "--prefix", prefix.decode(), *flags]
        self.start(lambda: self.move(target, dump, words,
                                     lambda now: model.import_keys(dump, is_cut, prefix, now, flags)))

    def consent(self, source):
        return self.some({"--without authentication": 0.7 if source.protected else 0})

    def mirror_of(self, source, prefix, target, flags):
        def move():
            state, link = source.state(), target.links.get(prefix)
            words = ["mirror", source.node.client, "--once", "--source-key-file", source.key_file,
                     "--prefix", prefix.decode(), *flags]
            replays = link is not None and "--replace" not in flags
            if self.move(target, state, words, lambda now: model.mirror(state, prefix, now, link, flags), replays,
                         may_loop=replays and link.may_loop):
                unsure = replays and (link.vague or link.lost)
                target.links[prefix] = made = model.Link(state, target.state(), vague=unsure)
                for _, earlier in self.links:
                    earlier.may_loop |= earlier.source.identity == made.target.identity
                self.links.append((prefix, made))
        return move

    def mirror(self, target):
        source = self.other(target)
        flags = self.some({"--replace": 0.5, "--keep-revisions": 0.2}) + self.consent(source.state())
        self.start(self.mirror_of(source, self.random.choice([b"", b"", b"a/"]), target, flags))

    def standby(self, target):
        """Mirrors into an empty store, lets one thing happen, and mirrors again."""
        source = self.other(target)
        [third] = set(self.stores) - {source, target}
        flags = ["--without", "authentication"] if source.name == "secured" else []
        move = self.mirror_of(source, b"", target, flags)

        def catch_up():
            self.write(source)
            move()
        self.clear(target)
        catch_up()
        event = self.random.randrange(6)
        if event == 0:
            self.roll_back(source, catch_up)
        elif event == 1:
            self.import_keys(third, target)
            move = self.mirror_of(source, b"", third, flags)
        else:
            for _ in range(2):
                self.random.choice([self.write, self.write, self.delete, self.expire, self.compact])(
                    source if event < 4 else target)
            move = self.mirror_of(source, b"", target, flags + self.some({"--replace": 0.4}))
        self.start(move)

    def start(self, move):
        self.moves.append(move)
        move()

    def move(self, target, source, words, predict, replays=False, again=(), may_loop=False):
        """Runs a move, checks the invariants, and returns True if it has succeeded."""
        # The changes that a mirror replays may exceed a quota only for a while.
        quota = self.random.choice([100, len(BULK_KEYS)]) if not replays and self.random.random() < 0.3 else 0
        if quota:
            self.note(target, "quota set b/ --keys", quota)
            target.done("QUOTA", prefix=b"b/", keys_max=quota)
        before = target.state()
        outcome = predict(before)
        if quota and outcome and outcome.keys:
            if sum(key in BULK_KEYS for key in outcome.keys[0]) > max(quota, len(before.under(b"b/"))):
                outcome = model.Outcome("a quota is too small")
        self.note(target, *words)
        dry = target.run(*words, "--dry-run", "-o", "json")
        self.check_unchanged(2, before, target.state())
        interrupts = dry.returncode == 0 and self.random.random() < 0.2
        if interrupts:
            self.note(target, "kill it, and repeat it")
            target.kill_after_its_first_write(*words)
        done = target.run(*words, *(again if interrupts else ()))
        after = target.state()
        self.expect(dry.returncode == done.returncode, 7 if interrupts else 2,
                    f"the dry run exits with {dry.returncode}: {dry.stderr}\n"
                    f"the real one exits with {done.returncode}: {done.stderr}")
        if done.returncode != 0:
            is_loop = may_loop and "mirrors form a loop" in done.stderr
            self.expect(not outcome or outcome.refusal or is_loop, 1, f"the command fails: {done.stderr}")
            self.check_unchanged(3, before, after)
        else:
            self.expect(not outcome or not outcome.refusal, 6 if outcome and "public" in outcome.refusal else 4,
                        f"the command succeeds although {outcome and outcome.refusal}")
            self.check_result(7 if interrupts else 1, outcome, source, before, after, words)
            if dry.returncode == 0:
                self.check_counts(json.loads(dry.stdout), outcome, source, before, after, replays)
        if quota:
            target.done("QUOTA", prefix=b"b/", keys_max=0)
        return done.returncode == 0

    # ---- the invariants

    def check_unchanged(self, invariant, before, after):
        self.expect(after.keys == before.keys and not model.changed_since(before, after, b""), invariant,
                    "keys have changed")
        self.expect((after.others, after.has_records) == (before.others, before.has_records), invariant,
                    "quotas, settings, users or progress records have changed")
        self.expect(after.revision < before.revision + JUMP, invariant, "the revisions have jumped")

    def check_result(self, invariant, outcome, source, before, after, words):
        if outcome and outcome.keys and after.keys not in outcome.keys:
            wrong = sorted({key for key, _ in after.keys.items() ^ outcome.keys[0].items()})
            self.expect(False, invariant, f"the keys {wrong[:4]} differ from the model")
        for key in model.changed_since(before, after, b"") & source.keys.keys():
            self.expect(after.keys[key].expires or not source.keys[key].expires, 5, f"{key} has become permanent")
            self.expect(words[0] == "mirror" or not model.is_held(key, before), 5, f"{key} has a second holder")
        self.expect("--keep-revisions" in words or after.revision > source.revision, 5, "tokens have fallen")

    def check_counts(self, plan, outcome, source, before, after, replays):
        if "created" not in plan or (source.has_records and outcome and outcome.rewrites):
            return  # A restore also counts the progress records in its backup.
        written = model.changed_since(before, after, b"")
        created, deleted = written - before.keys.keys(), before.keys.keys() - after.keys.keys()
        changed = {key for key in written - created
                   if (outcome and outcome.rewrites) or before.keys[key].value != after.keys[key].value}
        self.expect(len(deleted) <= plan["deleted"] and len(changed) <= plan["overwritten"], 4,
                    f"{len(deleted)} deletions and {len(changed)} overwrites exceed the plan {plan}")
        counts = len(created), len(changed), len(deleted)
        self.expect(replays or counts == (plan["created"], plan["overwritten"], plan["deleted"]), 1,
                    f"the counts {counts} differ from the plan {plan}")

    def check_scheduled_backups(self):
        times = {}
        for file in self.home.glob("scheduled/*.rbb"):
            cluster, _, made = file.stem.split("-")
            times.setdefault(cluster, []).append(calendar.timegm(time.strptime(made, "%Y%m%dT%H%M%SZ")))
        for cluster, made in times.items():
            first = self.first_backups.setdefault(cluster, min(made))
            self.expect(min(made) <= max(first, time.time() - (BACKUP_KEEP - 1) * BACKUP_SECONDS), 9,
                        f"the backups cover only {time.time() - min(made):.1f} s")


class Model(unittest.TestCase):
    def test_random_moves_keep_the_invariants(self):
        for seed in range(FIRST_SEED, FIRST_SEED + SEEDS):
            with self.subTest(seed=seed), contextlib.ExitStack() as stack:
                if faults := Run(seed, stack).play():
                    self.fail("\n".join([f"RAFTBUS_SEED={seed}", *faults]))


if __name__ == "__main__":
    unittest.main()
