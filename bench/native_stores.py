# SPDX-License-Identifier: MPL-2.0
"""How native.py starts, loads, kills and restarts each store. It does not know the order of that work."""

import abc
import contextlib
import dataclasses
import json
import pathlib
import re
import subprocess
import time
from collections.abc import Iterator, Sequence
from typing import Any

import native_probes
from measuring import PROGRAM, etcd_load, output_of
from etcd_takeover.etcd_switch import Members  # type: ignore
from harness.cluster import Cluster, eventually  # type: ignore

CONNECTIONS = 4
VALUE_BYTES = 64
SETTLE_SECONDS = 60
FAILOVER_LOAD_SECONDS = 2  # The writes run for this time before the leader is killed.


@dataclasses.dataclass(frozen=True)
class Load:
    op: str  # `set` or `get`.
    in_flight: int
    value_bytes: int = VALUE_BYTES
    # Only raftbus supports other values of these fields, or of `value_bytes`.
    to: str = "leader"
    connections: int = CONNECTIONS
    at_half_rate: bool = False


@contextlib.contextmanager
def writing(command: Sequence[object]) -> Iterator[None]:
    """Keeps a load running during a failover."""
    with subprocess.Popen(["chrt", "--batch", "0", *map(str, command)], stdout=subprocess.DEVNULL) as load:
        try:
            time.sleep(FAILOVER_LOAD_SECONDS)
            if load.poll() is not None:
                raise SystemExit("The load has ended before the failover; the lines above have the cause.")
            yield
        finally:
            load.kill()


class Store(abc.ABC):
    """Three nodes. All of them run whenever a method returns."""

    @abc.abstractmethod
    def pids(self) -> list[int]: ...

    @abc.abstractmethod
    def directories(self) -> list[pathlib.Path]: ...

    @abc.abstractmethod
    def fill(self, keys: int) -> None: ...

    @abc.abstractmethod
    def run(self, load: Load, keys: int, rate: int, warm_up_ms: int, length_ms: int) -> dict[str, Any]:
        """Returns the report of `raftbus bench -o json`. The rate 0 sets no limit."""

    @abc.abstractmethod
    def failover_ms(self, load: Load, keys: int) -> float:
        """Kills the leader under the load, and times a later write at both followers."""

    @abc.abstractmethod
    def restart_ms(self) -> float:
        """Kills a follower, and times it from its start to a linearizable read."""


class Raftbus(Store):
    def __init__(self, cluster: Any) -> None:
        self.cluster = cluster

    def pids(self) -> list[int]:
        return [node.process.pid for node in self.cluster.nodes.values()]

    def directories(self) -> list[pathlib.Path]:
        return [node.data for node in self.cluster.nodes.values()]

    def command(self, keys: int, value_bytes: int, *options: object) -> list[object]:
        endpoints = ",".join(node.client for node in self.cluster.nodes.values())
        return [PROGRAM, "bench", "-e", endpoints, "--key-file", "none", "-o", "json", "--prefix", "key", "--keep",
                "--keys", keys, "--values", "random", "--value-bytes", value_bytes, *options]

    def load_command(self, load: Load, keys: int, *options: object) -> list[object]:
        clients = min(load.in_flight, load.connections)
        return self.command(keys, load.value_bytes, "--op", load.op, "--to", load.to, "--prepare", "off",
                            "--clients", clients, "--in-flight", load.in_flight // clients, *options)

    def fill(self, keys: int, value_bytes: int = VALUE_BYTES) -> None:
        output_of(*self.command(keys, value_bytes, "-t", "120s", "--op", "get", "--count", 1))

    def run(self, load: Load, keys: int, rate: int, warm_up_ms: int, length_ms: int) -> dict[str, Any]:
        options = ["--warm-up", f"{warm_up_ms}ms", "--seconds", f"{length_ms}ms", *(["--rate", rate] if rate else [])]
        return dict(json.loads(output_of(*self.load_command(load, keys, *options))))

    def settled_roles(self) -> tuple[Any, list[Any]]:
        """Returns the leader and the followers, once all have applied the same entries."""
        leader = self.cluster.wait_until_ready()
        self.cluster.wait_until_equal(SETTLE_SECONDS)
        return self.cluster.node(leader), [self.cluster.node(number) for number in self.cluster.others(leader)]

    def failover_ms(self, load: Load, keys: int) -> float:
        leader, followers = self.settled_roles()
        with writing(self.load_command(load, keys, "--seconds", 600)):
            took = native_probes.failover_ms(leader, followers)
        self.cluster.start()
        return took

    def restart_ms(self) -> float:
        _, [follower, _] = self.settled_roles()
        follower.kill()
        time.sleep(1)
        self.cluster.start()
        return native_probes.ms_until_serving(follower)


class Etcd(Store):
    COMMAND = ["etcd", "--quota-backend-bytes", 8 << 30]

    def __init__(self, members: Any) -> None:
        self.members = members

    def pids(self) -> list[int]:
        return [member.process.pid for member in self.members.all]

    def directories(self) -> list[pathlib.Path]:
        return [member.data for member in self.members.all]

    def settled_roles(self) -> tuple[Any, list[Any]]:
        """Returns the leader and the followers, once all have applied the same entries."""
        def settled_leader() -> Any:
            statuses = {member: self.members.read("endpoint", "status", at=member)[0]["Status"]
                        for member in self.members.all}
            if len({status.get("raftAppliedIndex") for status in statuses.values()}) > 1:
                return None
            return next((member for member, status in statuses.items()
                         if status.get("leader") == status["header"]["member_id"]), None)

        leader = eventually(settled_leader, "the members of etcd have a leader, and are equal", SETTLE_SECONDS)
        return leader, [member for member in self.members.all if member is not leader]

    def fill(self, keys: int) -> None:
        leader, _ = self.settled_roles()
        output_of(*etcd_load("fill", [leader.client], keys=keys, value_bytes=VALUE_BYTES))

    def run(self, load: Load, keys: int, rate: int, warm_up_ms: int, length_ms: int) -> dict[str, Any]:
        leader, _ = self.settled_roles()
        command = etcd_load(load.op, [leader.client], keys=keys, value_bytes=load.value_bytes,
                            in_flight=load.in_flight, warm_up=f"{warm_up_ms}ms", duration=f"{length_ms}ms")
        return dict(json.loads(output_of("chrt", "--batch", 0, *command)))  # `raftbus bench` has this policy too.

    def failover_ms(self, load: Load, keys: int) -> float:
        leader, followers = self.settled_roles()
        urls = [member.client for member in followers]
        with writing(etcd_load(load.op, urls, keys=keys, value_bytes=load.value_bytes, in_flight=load.in_flight,
                               duration="600s")):
            took = float(output_of(*etcd_load("failover", urls, kill=leader.process.pid)))
        leader.kill()
        self.members.start(self.COMMAND, leader)
        return took

    def restart_ms(self) -> float:
        _, [follower, _] = self.settled_roles()
        follower.kill()
        time.sleep(1)
        with subprocess.Popen(etcd_load("serving", [follower.client]), stdout=subprocess.PIPE, text=True) as probe:
            assert probe.stdout
            probe.stdout.readline()
            self.members.launch(self.COMMAND, follower)
            began, served = time.time(), probe.stdout.readline()
        if probe.returncode:
            raise SystemExit(f"etcd does not serve after its restart: {follower.said()[-2000:]}")
        return 1e3 * (float(served) - began)


@contextlib.contextmanager
def serving(program: str, *options: str) -> Iterator[Store]:
    """Takes `etcd`, or the path of a raftbus program. As in the launcher, three nodes share one memory budget."""
    if program == "etcd":
        with Members(3) as members:
            members.start(Etcd.COMMAND)
            yield Etcd(members)
        return
    configuration = output_of(program, "node", "--print-config")
    [budget_mib] = re.findall(r"(?m)^# in effect: memory = (\d+)MiB", configuration)
    cluster = Cluster(options=["--memory", f"{max(int(budget_mib) // 3, 256)}MiB", *options])
    for node in cluster.nodes.values():
        node.program, node.options = program, ["--http", node.http]
    with cluster:
        cluster.wait_until_ready()
        yield Raftbus(cluster)
