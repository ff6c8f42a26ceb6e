# SPDX-License-Identifier: MPL-2.0
"""The forms that arguments may take.

Owns: their conversion to the protocol's types. A form that is not listed here is passed on, and the
node refuses it. Must not know: how a request is sent.
"""

import enum
import math
from datetime import timedelta
from typing import Protocol

from ._values import Data, Fields, LeaseInfo, Member


class GrantedLease(Protocol):
    """The lease object of either client."""

    @property
    def id(self) -> int: ...


class Omitted(enum.Enum):
    """The default of a condition. None would hide the mistake in `if_revision=item and item.revision`."""
    OMITTED = enum.auto()


OMITTED = Omitted.OMITTED
QUEUE_SEPARATOR = b"\0queue/"  # between the key of a lock and the rest of a key in its queue

Value = Data | int  # an integer is stored in decimal digits, as increment() stores it
Duration = float | timedelta  # a number counts seconds
LeaseLike = int | LeaseInfo | GrantedLease
NodeLike = int | Member


def to_value(value: Value | None) -> Data | None:
    if isinstance(value, bool):
        raise TypeError("a value must be str, bytes or int, not bool")
    return b"%d" % value if isinstance(value, int) else value


def conditions(if_revision: int | Omitted, if_value: Value | Omitted, if_absent: bool = False) -> Fields:
    """The fields of the conditions that the caller has named."""
    fields: Fields = {}
    if if_revision is not OMITTED:
        fields["if_revision"] = if_revision
    if if_value is not OMITTED:
        fields["if_value"] = to_value(if_value)
    if if_absent is None:
        raise TypeError("if_absent is None, so the write would have no condition: pass True or False")
    if if_absent and fields:
        raise TypeError("if_absent excludes if_revision and if_value: pass only one condition")
    return {"if_revision": 0} if if_absent else fields


def check_conditions(fields: Fields) -> None:
    for name in "if_revision", "if_value":
        if name in fields and fields[name] is None:
            raise TypeError(f"{name} is None, so the write would have no condition: pass a value, or "
                            "if_revision=0 for a key that must be absent")


def deleted_range(prefix: Data | None, start: Data | None, end: Data | None, every_key: bool) -> Fields:
    """The fields that select the keys of a deletion."""
    if every_key is False:
        return {"prefix": prefix, "start": start, "end": end}
    if every_key is not True or (prefix, start, end) != (None, None, None):
        raise TypeError("all must be True or False, and excludes prefix, start and end")
    return {"start": b"", "no_end": True}


def check_deletions(request: Fields) -> None:
    """Refuses an empty prefix, which an unset variable usually causes, also in the steps of a transaction."""
    if request.get("op") == "DELETE" and request.get("prefix") in ("", b""):
        raise ValueError("an empty prefix would delete every key: to do that, use delete_range(all=True)")
    for steps in request.get("then"), request.get("else"):
        for step in steps if isinstance(steps, (list, tuple)) else ():
            if isinstance(step, dict):
                check_deletions(step)


def to_seconds(name: str, duration: Duration) -> float:
    if isinstance(duration, timedelta):
        return duration.total_seconds()
    if isinstance(duration, bool) or not hasattr(duration, "__float__"):
        raise TypeError(f"{name} must be a number of seconds or a timedelta, not {duration!r}")
    if math.isnan(duration):
        raise ValueError(f"{name} must be a number of seconds, not NaN")
    return float(duration)


def to_ms(ttl: Duration | None) -> int | None:
    return None if ttl is None else math.ceil(to_seconds("ttl", ttl) * 1000)


def lease_id(lease: LeaseLike | None) -> int | None:
    if lease is None or isinstance(lease, int):
        return lease
    if isinstance(lease, LeaseInfo):
        return lease.lease
    if not hasattr(lease, "id"):
        raise TypeError(f"a lease must be a lease object or its id, not {lease!r}")
    if not lease.id:
        raise ValueError("the lease has not been granted: use `with`, or call grant()")
    return lease.id


def node_id(node: NodeLike) -> int:
    return node.node if isinstance(node, Member) else node


def lock_key(name: object) -> bytes:
    """The key of a lock. Names such as numbers, paths and UUIDs are used in their text form."""
    if isinstance(name, (bytes, bytearray, memoryview)):
        key = b"lock/" + name
    elif name is None or f"{name}" == object.__repr__(name):  # an address differs between processes
        raise TypeError(f"the name of a lock must be str or bytes, not {name!r}")
    else:
        key = f"lock/{name}".encode()
    if QUEUE_SEPARATOR in key:
        raise ValueError(f"the name of a lock must not contain {QUEUE_SEPARATOR!r}, which begins the keys of a queue")
    return key
