# SPDX-License-Identifier: MPL-2.0
"""Transactions: `Txn(When.value("a", "1")).then(Op.set("a", "2")).otherwise(Op.get("a"))`.

Owns: their form in requests and replies. Must not know: how they are sent.
"""

from dataclasses import dataclass
from typing import Literal

from ._arguments import Duration, LeaseLike, Value, deleted_range, lease_id, to_ms, to_value
from ._values import (Appended, Counted, Data, Deleted, DeletedKeys, Fields, Incremented, Item,
                      Lifetime, Page, Result, Written, read_deleted_keys, read_item,
                      read_lifetime, read_page, read_taken, read_written)

Property = Literal["value", "revision", "lease", "created", "version"]
Relation = Literal["=", "!=", "<", ">"]


@dataclass(frozen=True)
class When:
    """A condition of a transaction."""
    fields: Fields

    @staticmethod
    def value(key: Data, value: Value) -> "When":
        """The key exists with this value."""
        return When({"key": key, "value": to_value(value)})

    @staticmethod
    def revision(key: Data, revision: int) -> "When":
        """The key was last written at this revision; 0: it is absent."""
        return When({"key": key, "revision": revision})

    @staticmethod
    def present(key: Data, present: bool = True) -> "When":
        """The key exists, or does not."""
        return When({"key": key, "present": present})

    @staticmethod
    def unchanged(prefix: Data, since: int) -> "When":
        """No key with this prefix was set or deleted after the revision `since`."""
        return When({"prefix": prefix, "unchanged_since": since})

    @staticmethod
    def count(prefix: Data, count: int) -> "When":
        """Exactly `count` keys have this prefix."""
        return When({"prefix": prefix, "count": count})

    @staticmethod
    def alive(lease: LeaseLike) -> "When":
        """The lease has neither expired nor been revoked."""
        return When({"lease": lease_id(lease)})

    @staticmethod
    def compare(key: Data, target: Property, relation: Relation, operand: Value) -> "When":
        """The key's property has this relation to the operand. An absent key has no value, and its
        numbers are 0. Values are ordered as bytes, so "<" and ">" refuse a number for a value."""
        return When({"key": key, **_comparison(target, relation, operand)})

    @staticmethod
    def compare_range(start: Data, end: Data | None, target: Property, relation: Relation,
                      operand: Value) -> "When":
        """The comparison holds for every key from `start` to before `end`, or to the last key."""
        return When({"start": start, "end": end, "no_end": end is None,
                     **_comparison(target, relation, operand)})


def _comparison(target: Property, relation: Relation, operand: Value) -> Fields:
    if target == "value" and relation in ("<", ">") and isinstance(operand, int):
        raise TypeError(f"values are ordered as text, in which 9 comes after 10, so '{relation}' takes no number: "
                        "read the key, compare in your program, and write with When.revision")
    return {"compare": target, "is": relation,
            "to": to_value(operand) if target == "value" else operand}


@dataclass(frozen=True)
class Op:
    """A step of a transaction."""
    fields: Fields

    @staticmethod
    def set(key: Data, value: Value, *, ttl: Duration | None = None,
            lease: LeaseLike | None = None, keep_ttl: bool | None = None) -> "Op":
        """Writes a key. Its result is the revision."""
        return Op({"op": "SET", "key": key, "value": to_value(value), "ttl_ms": to_ms(ttl),
                   "lease": lease_id(lease), "keep_ttl": keep_ttl})

    @staticmethod
    def swap(key: Data, value: Value, *, ttl: Duration | None = None,
             lease: LeaseLike | None = None, keep_ttl: bool | None = None) -> "Op":
        """As set. Its result is a Written, with what the key held."""
        step = Op.set(key, value, ttl=ttl, lease=lease, keep_ttl=keep_ttl)
        return Op({**step.fields, "prev": True})

    @staticmethod
    def set_sequential(prefix: Data, value: Value, *, ttl: Duration | None = None,
                       lease: LeaseLike | None = None) -> "Op":
        """Writes the key of `prefix` and the revision in 16 digits. Its result is a Written."""
        return Op({**Op.set(prefix, value, ttl=ttl, lease=lease).fields, "sequence": True})

    @staticmethod
    def increment(key: Data, by: int = 1) -> "Op":
        """Adds to a decimal number. Its result is an Incremented."""
        return Op({"op": "INCREMENT", "key": key, "by": by})

    @staticmethod
    def append(key: Data, value: Data) -> "Op":
        """Adds bytes at the end of a value. Its result is an Appended."""
        return Op({"op": "APPEND", "key": key, "value": value})

    @staticmethod
    def delete(key: Data) -> "Op":
        """Deletes a key. Its result is a Deleted."""
        return Op({"op": "DELETE", "key": key})

    @staticmethod
    def take(key: Data) -> "Op":
        """As delete. Its result is a Taken, with what the key held."""
        return Op({"op": "DELETE", "key": key, "prev": True})

    @staticmethod
    def delete_range(prefix: Data | None = None, *, start: Data | None = None,
                     end: Data | None = None, all: bool = False) -> "Op":
        """Deletes all keys of a range, or every key with `all=True`. Its result is a DeletedKeys."""
        return Op({"op": "DELETE", **deleted_range(prefix, start, end, all)})

    @staticmethod
    def count(prefix: Data | None = None, *, start: Data | None = None,
              end: Data | None = None) -> "Op":
        """Counts the keys of a range. Its result is a Counted."""
        return Op({"op": "COUNT", "prefix": prefix, "start": start, "end": end})

    @staticmethod
    def get(key: Data) -> "Op":
        """Reads a key. Its result is an Item, or None."""
        return Op({"op": "GET", "key": key})

    @staticmethod
    def ttl(key: Data) -> "Op":
        """Reads the remaining time and the lease of a key. Its result is a Lifetime, or None."""
        return Op({"op": "GET", "key": key, "with_ttl": True})

    @staticmethod
    def txn(txn: "Txn") -> "Op":
        """Runs a nested transaction. Its result is a TxnResult."""
        return Op({"op": "TXN", **txn.fields})

    @staticmethod
    def scan(prefix: Data | None = None, *, start: Data | None = None, end: Data | None = None,
             limit: int | None = None, keys_only: bool | None = None,
             reverse: bool | None = None) -> "Op":
        """Reads the keys with a prefix, or from `start` to before `end`. Its result is a Page."""
        return Op({"op": "SCAN", "prefix": prefix, "start": start, "end": end, "limit": limit,
                   "keys_only": keys_only, "reverse": reverse})


def _fields_of(kind: type[When] | type[Op], parts: tuple[When | Op, ...]) -> list[Fields]:
    """A node would read a step in the place of a condition as a test of the key's value."""
    for part in parts:
        if not isinstance(part, kind):
            raise TypeError(f"expected {kind.__name__}, not {type(part).__name__}: write "
                            "Txn(When, ...).then(Op, ...).otherwise(Op, ...)")
    return [part.fields for part in parts]


class Txn:
    """Conditions, and the steps that are carried out as one write if all hold, or if not."""

    def __init__(self, *conditions: When) -> None:
        self.fields: Fields = {"if": _fields_of(When, conditions), "then": [], "else": []}

    def then(self, *ops: Op) -> "Txn":
        """Adds steps for the case that all conditions hold."""
        self.fields["then"] = self.fields["then"] + _fields_of(Op, ops)
        return self

    def otherwise(self, *ops: Op) -> "Txn":
        """Adds steps for the case that a condition does not hold."""
        self.fields["else"] = self.fields["else"] + _fields_of(Op, ops)
        return self


@dataclass(frozen=True, slots=True, eq=False)
class TxnResult(Result):
    """Whether the conditions held, and the result of each step that was carried out. It is true
    only if the conditions held."""
    succeeded: bool
    revision: int
    results: "list[OpResult]"

    def __bool__(self) -> bool:
        return self.succeeded


OpResult = (int | Deleted | DeletedKeys | Written | Incremented | Appended | Item | Page | Counted
            | Lifetime | TxnResult | None)


def read_txn(txn: Txn | Op, reply: Fields) -> TxnResult:
    ops = txn.fields["then" if reply["succeeded"] else "else"]
    return TxnResult(reply["succeeded"], reply["revision"], list(map(_read, ops, reply["results"])))


def _read(op: Fields, result: Fields) -> OpResult:
    match op["op"]:
        case "DELETE" if op.get("prev"):
            return read_taken(op["key"], result)
        case _ if op.get("prev") or op.get("sequence"):
            return read_written(op["key"], result)
        case "GET" if op.get("with_ttl"):
            return read_lifetime(result)
        case "GET":
            return read_item(op["key"], result)
        case "TXN":
            return read_txn(Op(op), result)
        case "SCAN":
            return read_page(result)
        case "COUNT":
            return Counted(result["count"])
        case "DELETE" if "key" in op:
            return Deleted(result["revision"], result["found"])
        case "DELETE":
            return read_deleted_keys(result)
        case "INCREMENT":
            return Incremented(result["revision"], int(result["value"]))
        case "APPEND":
            return Appended(result["revision"], result["size"])
    return int(result["revision"])
