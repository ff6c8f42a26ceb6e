# SPDX-License-Identifier: MPL-2.0
"""Transactions: `Txn(When.value("a", "1")).then(Op.set("a", "2")).otherwise(Op.get("a"))`.

Owns: their form in requests and replies. Must not know: how they are sent.
"""

from dataclasses import dataclass

from ._values import Data, Deleted, Fields, Item, Page, read_item, read_page, to_ms

OpResult = int | Deleted | Item | Page | None


@dataclass(frozen=True)
class When:
    """A condition of a transaction."""
    fields: Fields

    @staticmethod
    def value(key: Data, value: Data) -> "When":
        """The key exists with this value."""
        return When({"key": key, "value": value})

    @staticmethod
    def revision(key: Data, revision: int) -> "When":
        """The key was last written at this revision; 0: it is absent."""
        return When({"key": key, "revision": revision})

    @staticmethod
    def present(key: Data, present: bool = True) -> "When":
        """The key exists, or does not."""
        return When({"key": key, "present": present})


@dataclass(frozen=True)
class Op:
    """A step of a transaction."""
    fields: Fields

    @staticmethod
    def set(key: Data, value: Data, *, ttl: float | None = None) -> "Op":
        """Writes a key. Its result is the revision."""
        return Op({"op": "SET", "key": key, "value": value, "ttl_ms": to_ms(ttl)})

    @staticmethod
    def delete(key: Data) -> "Op":
        """Deletes a key. Its result is a Deleted."""
        return Op({"op": "DELETE", "key": key})

    @staticmethod
    def get(key: Data) -> "Op":
        """Reads a key. Its result is an Item, or None."""
        return Op({"op": "GET", "key": key})

    @staticmethod
    def scan(prefix: Data | None = None, *, start: Data | None = None, end: Data | None = None,
             limit: int | None = None, keys_only: bool | None = None) -> "Op":
        """Reads the keys with a prefix, or from `start` to before `end`. Its result is a Page."""
        return Op({"op": "SCAN", "prefix": prefix, "start": start, "end": end, "limit": limit,
                   "keys_only": keys_only})


class Txn:
    """Conditions, and the steps that are carried out as one write if all hold, or if not."""

    def __init__(self, *conditions: When) -> None:
        self.fields: Fields = {"if": [when.fields for when in conditions], "then": [], "else": []}

    def then(self, *ops: Op) -> "Txn":
        """Adds steps for the case that all conditions hold."""
        self.fields["then"] = self.fields["then"] + [op.fields for op in ops]
        return self

    def otherwise(self, *ops: Op) -> "Txn":
        """Adds steps for the case that a condition does not hold."""
        self.fields["else"] = self.fields["else"] + [op.fields for op in ops]
        return self


@dataclass(frozen=True, slots=True)
class TxnResult:
    """Whether the conditions held, and the result of each step that was carried out."""
    succeeded: bool
    revision: int
    results: list[OpResult]


def read_txn(txn: Txn, reply: Fields) -> TxnResult:
    ops = txn.fields["then" if reply["succeeded"] else "else"]
    return TxnResult(reply["succeeded"], reply["revision"], list(map(_read, ops, reply["results"])))


def _read(op: Fields, result: Fields) -> OpResult:
    match op["op"]:
        case "GET":
            return read_item(op["key"], result)
        case "SCAN":
            return read_page(result)
        case "DELETE":
            return Deleted(result["revision"], result["found"])
    return int(result["revision"])
