# SPDX-License-Identifier: MPL-2.0
"""The ways in which interfaces.py calls a feature: a driver, the two command lines, and the JSON gateway."""

import abc
import base64
import dataclasses
import http.client
import json
import pathlib
import resource
import subprocess
from collections.abc import Iterator
from typing import Any

from measuring import Driver, cpu_seconds

ITEM = "v" * 100
LEASE_TTL = 3600


@dataclasses.dataclass(frozen=True)
class Work:
    feature: str
    key: str  # For most features, it is a prefix.
    amount: int
    revision: int  # A watch begins after this revision.


class Caller(abc.ABC):
    starts_processes = False

    @abc.abstractmethod
    def repeat(self, work: Work, calls: int) -> int:
        """Returns the amount that the last call has handled. A failed call raises an exception."""

    @abc.abstractmethod
    def cpu_seconds(self) -> float:
        """Reads a clock that counts the CPU time of the calls."""


class Library(Caller):
    def __init__(self, driver: Driver) -> None:
        self._driver = driver

    def repeat(self, work: Work, calls: int) -> int:
        return int(self._driver.ask(*dataclasses.astuple(work), calls))

    def cpu_seconds(self) -> float:
        return cpu_seconds(self._driver.process.pid)


class CommandLine(Caller):
    """Each call starts its commands anew. Their exit codes show whether they have handled the whole amount."""

    starts_processes = True

    def __init__(self, command: list[str], directory: pathlib.Path) -> None:
        self._command, self._backup = command, directory / "backup"

    @abc.abstractmethod
    def call(self, work: Work, number: int) -> None:
        """Makes the call that has this number within its turn."""

    def repeat(self, work: Work, calls: int) -> int:
        for number in range(calls):
            self._backup.unlink(missing_ok=True)
            self.call(work, number)
        return work.amount

    def cpu_seconds(self) -> float:
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime

    def run(self, *words: object, stdin: str = "") -> bytes:
        done = subprocess.run([*self._command, *map(str, words)], input=stdin.encode(), capture_output=True,
                              check=False)
        if done.returncode:
            raise SystemExit(f"{done.args} has failed: {done.stderr.decode()}")
        return done.stdout


class Raftbus(CommandLine):
    def call(self, work: Work, number: int) -> None:
        feature, key, amount, revision = dataclasses.astuple(work)
        items = ({"key": f"{key}{step}", "value": ITEM} for step in range(amount))
        match feature:
            case "set":
                self.run("set", key, "--file", "-", stdin="v" * amount)
            case "txn":
                self.run("txn", stdin=json.dumps({"then": [{"op": "SET", **item} for item in items]}))
            case "import":
                self.run("import", "--from-start", stdin="\n".join(map(json.dumps, items)))
            case "lease":
                lease = int(self.run("lease", "grant", f"{LEASE_TTL}s"))
                self.run("lease", "renew", lease)
                self.run("lease", "revoke", lease)
            case _:
                self.run(*{"get": ["get", key], "delete": ["delete", "--prefix", f"{key}{number}/"],
                           "scan": ["scan", key], "history": ["history", key], "leases": ["lease", "list"],
                           "watch": ["watch", "--prefix", key, "--from", revision + 1, "--count", amount],
                           "lock": ["lock", key, "--", "true"], "export": ["export", "--prefix", key],
                           "backup": ["backup", self._backup]}[feature])


class Etcdctl(CommandLine):
    def call(self, work: Work, number: int) -> None:
        feature, key, amount, _ = dataclasses.astuple(work)
        match feature:
            case "set":
                self.run("put", key, stdin="v" * amount)
            case "txn":
                self.run("txn", stdin="\n" + "".join(f"put {key}{step} {ITEM}\n" for step in range(amount)) + "\n\n")
            case "watch" | "history":
                self._watch(work)
            case "lease":
                lease = self.run("lease", "grant", LEASE_TTL).split()[1].decode()
                self.run("lease", "keep-alive", "--once", lease)
                self.run("lease", "revoke", lease)
            case _:
                self.run(*{"get": ["get", key], "delete": ["del", "--prefix", f"{key}{number}/"],
                           "scan": ["get", "--prefix", key], "leases": ["lease", "list"], "lock": ["lock", key, "true"],
                           "export": ["get", "--prefix", key, "--write-out", "json"],
                           "backup": ["snapshot", "save", self._backup]}[feature])

    def _watch(self, work: Work) -> None:
        """etcdctl prints three lines for an event, and does not end by itself."""
        words = [*self._command, "watch", "--prefix", work.key, f"--rev={work.revision + 1}"]
        with subprocess.Popen(words, stdout=subprocess.PIPE) as process:
            assert process.stdout
            complete = all(process.stdout.readline() for _ in range(3 * work.amount))
            process.kill()
        if not complete:
            raise SystemExit(f"{words} has ended early; the lines above have the cause.")


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def range_of(prefix: str) -> dict[str, str]:
    return {"key": encoded(prefix), "range_end": encoded(prefix[:-1] + chr(ord(prefix[-1]) + 1))}


class Json(Caller):
    """This script is the client, so its time does not count."""

    def __init__(self, address: str) -> None:
        self._connection = http.client.HTTPConnection(address)

    def repeat(self, work: Work, calls: int) -> int:
        return [self._call(work, number) for number in range(calls)][-1]

    def cpu_seconds(self) -> float:
        return 0

    def _send(self, path: str, fields: dict[str, Any]) -> http.client.HTTPResponse:
        self._connection.request("POST", f"/v3/{path}", json.dumps(fields).encode())
        response = self._connection.getresponse()
        if response.status != http.HTTPStatus.OK:
            raise SystemExit(f"{path} has failed: {response.read()!r}")
        return response

    def _post(self, path: str, **fields: Any) -> Any:
        return json.load(self._send(path, fields))

    def _stream(self, path: str, **fields: Any) -> Iterator[Any]:
        return (json.loads(line)["result"] for line in self._send(path, fields) if line.strip())

    def _call(self, work: Work, number: int) -> int:
        key = encoded(work.key)
        match work.feature:
            case "get":
                return len(base64.b64decode(self._post("kv/range", key=key)["kvs"][0]["value"]))
            case "set":
                self._post("kv/put", key=key, value=encoded("v" * work.amount))
            case "delete":
                return int(self._post("kv/deleterange", **range_of(f"{work.key}{number}/"))["deleted"])
            case "scan":
                return len(self._post("kv/range", **range_of(work.key))["kvs"])
            case "txn":
                puts = [{"request_put": {"key": encoded(f"{work.key}{step}"), "value": encoded(ITEM)}}
                        for step in range(work.amount)]
                return len(self._post("kv/txn", success=puts)["responses"])
            case "watch" | "history":
                return self._watch(work)
            case "lease":
                lease = self._post("lease/grant", TTL=LEASE_TTL)["ID"]
                self._post("lease/keepalive", ID=lease)
                self._post("lease/revoke", ID=lease)
            case "leases":
                return len(self._post("lease/leases")["leases"])
            case "lock":
                lease = self._post("lease/grant", TTL=LEASE_TTL)["ID"]
                self._post("lock/lock", name=key, lease=lease)
                self._post("lease/revoke", ID=lease)
            case "backup":
                return sum(len(piece.get("blob", "")) for piece in self._stream("maintenance/snapshot"))
            case _:
                raise ValueError(f"unknown work {work.feature!r}")
        return work.amount

    def _watch(self, work: Work) -> int:
        events = 0
        for reply in self._stream("watch", create_request={**range_of(work.key), "start_revision": work.revision + 1}):
            events += len(reply.get("events", []))
            if events >= work.amount:
                break
        self._connection.close()  # This ends the watch. The next request connects again.
        return events
