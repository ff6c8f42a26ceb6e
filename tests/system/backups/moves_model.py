# SPDX-License-Identifier: MPL-2.0
"""What a restore, an import or a mirror must do to a store, as functions of what both sides hold."""

import dataclasses


@dataclasses.dataclass(frozen=True)
class Entry:
    value: bytes
    expires: bool = False
    leased: bool = dataclasses.field(default=False, compare=False)
    revision: int = dataclasses.field(default=0, compare=False)


@dataclasses.dataclass(frozen=True)
class State:
    """One store at one moment, without the progress records. A file is the state that it was made from."""
    keys: dict
    revision: int
    identity: tuple  # The cluster's id and its incarnation.
    protected: bool
    compacted: int  # The changes up to this revision are gone.
    others: tuple  # The quotas, settings and users.
    has_records: bool

    def under(self, prefix):
        return {key: entry for key, entry in self.keys.items() if key.startswith(prefix)}


@dataclasses.dataclass
class Link:
    """The last complete mirror of one prefix into one store."""
    source: State
    target: State
    lost: bool = False  # The source has since lost a write that the target has.
    vague: bool = False  # The model cannot tell what the progress record says.
    may_loop: bool = False  # A mirror has since written the source, perhaps with changes of the target.


@dataclasses.dataclass
class Outcome:
    refusal: str = ""  # The reason why the command must refuse.
    keys: list = dataclasses.field(default_factory=list)  # Each result that is right; none: any.
    rewrites: bool = True  # The plan also counts a key that keeps its value.


def is_held(key, target):
    return key.startswith(b"lock/") and key in target.keys and target.keys[key].expires


def merged(keys, target, if_absent=False):
    return target.keys | {key: entry for key, entry in keys.items()
                          if not is_held(key, target) and not (if_absent and key in target.keys)}


def would_publish(source, target, flags):
    return source.protected and not target.protected and "--without" not in flags


def restore(backup, target, flags):
    if (target.keys or target.has_records) and "--force" not in flags:
        return Outcome("the target is in use")
    if would_publish(backup, target, flags):
        return Outcome("protected keys would become public")
    return Outcome(keys=[merged(backup.keys, target)])


def may_disturb(key, new, target):
    old = target.keys[key]
    if is_held(key, target):
        return old.value != new.value
    return old.leased or (old.expires and not new.expires) or (new.expires and old.value != new.value)


def import_keys(dump, is_cut, prefix, target, flags):
    keys, if_absent = dump.under(prefix), "--if-absent" in flags
    if "--accept-loss" not in flags:
        if is_cut:
            return Outcome("the export was cut")
        if not if_absent and any(may_disturb(key, keys[key], target) for key in keys.keys() & target.keys.keys()):
            return Outcome("a lock or an expiring key would be overwritten")
    return Outcome(keys=[merged(keys, target, if_absent)])


def changed_since(earlier, state, prefix):
    """Returns the keys that have been written since, and still exist."""
    return {key for key, entry in state.under(prefix).items()
            if key not in earlier.keys or (earlier.keys[key].revision, earlier.keys[key]) != (entry.revision, entry)}


def mirror(source, prefix, target, link, flags):
    """Returns None if the model cannot tell."""
    own, wanted = target.under(prefix), source.under(prefix)
    outside = {key: entry for key, entry in target.keys.items() if key not in own}
    equal = Outcome(keys=[outside | wanted], rewrites=False)
    if would_publish(source, target, flags):
        return Outcome("protected keys would become public")
    if "--replace" in flags:
        if own and not wanted and link and link.vague:
            return None
        return Outcome("the source is empty") if own and not wanted and (link or not prefix) else equal
    if not link:
        return Outcome("the target has keys of its own") if own else equal
    if link.vague:
        return None
    if link.source.identity != source.identity:
        return Outcome("the source was replaced or restored")
    if changed_since(link.target, target, prefix):
        return Outcome("another client has written the target")
    if link.lost:
        return None if source.compacted > link.source.compacted else Outcome("the source has lost writes")
    news = changed_since(link.source, source, prefix) | {key for key, entry in wanted.items() if entry.expires}
    replayed = {key: entry for key, entry in wanted.items() if key in news or key in own}
    may_compare = source.compacted > link.source.revision
    return Outcome(keys=[outside | replayed, *(equal.keys if may_compare else [])], rewrites=False)
