# SPDX-License-Identifier: MPL-2.0
"""What calls return and raise.

Owns: these types, and how they are read from replies. Must not know: how a reply arrives.
"""

from dataclasses import dataclass
from typing import Any, ClassVar, Literal

Data = bytes | str  # text is sent as UTF-8
Fields = dict[str, Any]
Consistency = Literal["linearizable", "lease", "local"]


class Error(Exception):
    """A call has failed. `code` says why, `executed` whether it may have changed something all the
    same, and `reply` has all fields of the failure.

    A mock can raise `Error("NO_LEADER")`. Only the code TIMEOUT then has an unknown outcome.
    """

    def __init__(self, reply: Fields | str) -> None:
        if isinstance(reply, str):
            reply = failure(reply, "a test has raised this error", "unknown" if reply == "TIMEOUT" else "no")
        super().__init__(reply)
        self.reply = reply
        self.code: str = reply["error"]
        self.executed: Literal["no", "unknown"] = reply["executed"]

    def __str__(self) -> str:
        return f"{self.code}: {self.reply['message']} (executed: {self.executed})"


class Result:
    """A dataclass that is equal to a related one with the same fields. It refuses the comparison with
    a plain value, as in `client.count(prefix) == 0`, which would always be false."""

    __slots__ = ()
    __match_args__: ClassVar[tuple[str, ...]]  # the names of the fields

    def __eq__(self, other: object) -> bool:
        if isinstance(other, (int, str, bytes)):
            raise TypeError(f"{type(self).__name__} cannot be compared with {type(other).__name__}: "
                            f"compare one of its fields ({', '.join(self.__match_args__)})")
        if isinstance(other, Result) and (isinstance(other, type(self)) or isinstance(self, type(other))):
            return self._values() == other._values()
        return NotImplemented

    def __hash__(self) -> int:
        return hash(self._values())

    def _values(self) -> tuple[object, ...]:
        return tuple(getattr(self, name) for name in self.__match_args__)


@dataclass(frozen=True, slots=True, eq=False)
class Item(Result):
    """A key, its value, and the revision of its last write."""
    key: bytes
    value: bytes
    revision: int


@dataclass(frozen=True, slots=True, eq=False)
class VersionedItem(Item):
    """An item with the revision of its creation, the number of its writes, and its lease or 0."""
    created: int
    version: int
    lease: int


@dataclass(frozen=True, slots=True, eq=False)
class Lifetime(Result):
    """The seconds until a key or its lease expires (None: never), and the lease's id or None."""
    ttl: float | None
    lease: int | None


@dataclass(frozen=True, slots=True, eq=False)
class Deleted(Result):
    """The revision of a delete, and whether the key existed. It is false if the key was absent."""
    revision: int
    found: bool

    def __bool__(self) -> bool:
        return self.found


@dataclass(frozen=True, slots=True, eq=False)
class DeletedKeys(Result):
    """The revision at which a range was deleted or a lease revoked, and how many keys that were.
    It is false if there were none."""
    revision: int
    count: int

    def __bool__(self) -> bool:
        return self.count > 0


@dataclass(frozen=True, slots=True, eq=False)
class Written(Result):
    """The key that was set or deleted, the revision, and what the key held before."""
    key: bytes
    revision: int
    previous: Item | None


@dataclass(frozen=True, slots=True, eq=False)
class Taken(Written):
    """The result of take(). It is false if the key was absent."""

    def __bool__(self) -> bool:
        return self.previous is not None


@dataclass(frozen=True, slots=True, eq=False)
class Incremented(Result):
    """The revision of an increment, and the number after it. It is false if that number is 0."""
    revision: int
    value: int

    def __bool__(self) -> bool:
        return self.value != 0


@dataclass(frozen=True, slots=True, eq=False)
class Appended(Result):
    """The revision of an append, and the bytes of the value after it."""
    revision: int
    size: int


@dataclass(frozen=True, slots=True, eq=False)
class MachineResult(Result):
    """The reply of a user's state machine. `revision` is the index of the command, or the last
    index that the query has seen. The object is false if the machine rejected the request."""
    value: bytes
    rejected: bool
    revision: int

    def __bool__(self) -> bool:
        return not self.rejected


@dataclass(frozen=True, slots=True)
class Page:
    """Items as of the revision `at` (0 in a transaction), and whether the range has more. A page
    without items is false."""
    items: list[Item]
    more: bool
    at: int = 0

    def __bool__(self) -> bool:
        return bool(self.items)


@dataclass(frozen=True, slots=True, eq=False)
class Counted(Result):
    """The number of keys in a range as of the revision `at` (0 in a transaction). It is false if
    there are none."""
    count: int
    at: int = 0

    def __bool__(self) -> bool:
        return self.count > 0


@dataclass(frozen=True, slots=True)
class LeaseInfo:
    """A lease, its whole time and what is left of it in seconds, and the number of its keys."""
    lease: int
    ttl: float
    left: float
    keys: int


@dataclass(frozen=True, slots=True)
class Change:
    """What a watch reports. `part` is its place in its revision; `more`: another part follows.
    `previous` is what the key held before, if the watch has asked for that."""
    event: Literal["set", "delete", "expire"]
    key: bytes
    value: bytes | None
    revision: int
    part: int
    more: bool
    previous: Item | None = None


@dataclass(frozen=True, slots=True)
class VersionedChange(Change):
    """A change that sets a key, with the additional fields of a VersionedItem."""
    created: int = 0
    version: int = 0
    lease: int = 0


@dataclass(frozen=True, slots=True)
class History:
    """Changes of a key, newest first. `first` is the oldest revision that the node knows of;
    `more`: it knows further changes. A history without changes is false."""
    changes: list[Change]
    first: int
    more: bool

    def __bool__(self) -> bool:
        return bool(self.changes)


@dataclass(frozen=True, slots=True)
class Member:
    """A node of the cluster, with its endpoints for other nodes and for clients."""
    node: int
    kind: Literal["voter", "learner"]
    peer: str
    client: str


@dataclass(frozen=True, slots=True)
class Quota:
    """The limits on the keys with a prefix (0: no limit), and their current number and size."""
    prefix: bytes
    keys_max: int
    bytes_max: int
    keys: int
    bytes: int


def printable(text: str) -> str:
    """Escapes the characters with which another client's text could forge a line or command a terminal."""
    return "".join(one if one.isprintable() else one.encode("unicode_escape").decode() for one in text)


def failure(code: str, message: str, executed: str = "no") -> Fields:
    """A failure that the client has found, in the form of a node's."""
    return {"ok": False, "error": code, "message": printable(message), "executed": executed}


def version_fields(with_version: bool) -> Fields:
    return {"with_version": True} if with_version else {}


def to_bytes(data: Data) -> bytes:
    if isinstance(data, int):  # bytes() would take it for a length
        raise TypeError(f"a key must be str or bytes, not the number {data}")
    return data.encode() if isinstance(data, str) else bytes(data)


def _item_of(key: Data, fields: Fields) -> Item:
    item = to_bytes(key), fields["value"], fields["revision"]
    if "version" not in fields:
        return Item(*item)
    return VersionedItem(*item, fields["created"], fields["version"], fields["lease"])


def read_item(key: Data, reply: Fields) -> Item | None:
    return _item_of(key, reply) if reply["found"] else None


def read_lifetime(reply: Fields) -> Lifetime | None:
    ttl_ms = reply["ttl_ms"]
    return Lifetime(ttl_ms and ttl_ms / 1000, reply["lease"]) if reply["found"] else None


def read_previous(key: Data, reply: Fields) -> Item | None:
    previous = reply.get("previous")
    return _item_of(key, previous) if previous else None


def read_written(key: Data, reply: Fields) -> Written:
    return Written(reply.get("key", to_bytes(key)), reply["revision"], read_previous(key, reply))


def read_taken(key: Data, reply: Fields) -> Taken:
    return Taken(to_bytes(key), reply["revision"], read_previous(key, reply))


def read_deleted_keys(reply: Fields) -> DeletedKeys:
    return DeletedKeys(reply["revision"], reply["deleted"])


def read_page(reply: Fields) -> Page:
    items = [Item(*item[:3]) if len(item) < 6 else VersionedItem(*item[:6])
             for item in reply["items"]]
    return Page(items, reply["more"], reply.get("at", 0))


def read_change(reply: Fields) -> Change:
    change = (reply["event"], reply["key"], reply["value"], reply["revision"],
              reply.get("part", 0), reply.get("more", False), read_previous(reply["key"], reply))
    if "version" not in reply:
        return Change(*change)
    return VersionedChange(*change, reply["created"], reply["version"], reply["lease"])


def read_history(reply: Fields) -> History:
    return History(list(map(read_change, reply["events"])), reply["first"],
                   reply.get("more", False))


def read_leases(reply: Fields) -> list[LeaseInfo]:
    return [LeaseInfo(one["lease"], one["ttl_ms"] / 1000, one["left_ms"] / 1000, one["keys"])
            for one in reply["leases"]]


def read_members(reply: Fields) -> list[Member]:
    return [Member(m["node"], m["kind"], m["peer"], m["client"]) for m in reply["members"]]


def read_quotas(reply: Fields) -> list[Quota]:
    return [Quota(one["prefix"], one["keys_max"], one["bytes_max"], one["keys"], one["bytes"])
            for one in reply["quotas"]]
