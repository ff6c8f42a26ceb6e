#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Writes a ZooKeeper tree as JSON lines, for `raftbus import --from zookeeper`. Needs kazoo.

usage: zookeeper_dump.py HOST:PORT[/CHROOT] [PATH [USER:PASSWORD]] >tree.jsonl

PATH is the top of the dump, / by default. Its leading and trailing slashes are optional.
With a CHROOT, both PATH and the dumped paths are relative to that znode.
ZooKeeper cannot read a tree at one moment, so stop its writers first.
"""

import base64
import json
import posixpath
import sys
from typing import Optional


def znode_path(typed: str) -> str:
    """The form that ZooKeeper stores: "app/" and "./app" are "/app"."""
    return posixpath.normpath("/" + typed.lstrip("/"))


def split_chroot(typed: str) -> tuple[str, str]:
    """The hosts and the chroot of a connection string. The chroot is empty if it is the root."""
    hosts, _, chroot = typed.strip().removeprefix("zk://").removeprefix("tcp://").partition("/")
    return "".join(hosts.split()), znode_path(chroot).rstrip("/")


def znodes(zookeeper, top):
    from kazoo.exceptions import NoAuthError, NoNodeError

    paths = [top]
    while paths:
        path = paths.pop()
        try:
            data, stat = zookeeper.get(path)
            acls, _ = zookeeper.get_acls(path)
            children = zookeeper.get_children(path)
        except NoAuthError:
            yield {"path": path, "unreadable": True}
            continue
        except NoNodeError:  # it was deleted meanwhile
            continue
        yield {"path": path, "data": base64.b64encode(data or b"").decode(),
               "ephemeral": stat.ephemeralOwner != 0,
               "open": any(acl.id.scheme == "world" and acl.perms == 31 for acl in acls)}
        paths += [f"{path.rstrip('/')}/{name}" for name in sorted(children, reverse=True)]


def main(hosts: str, top: str = "/", login: Optional[str] = None) -> None:
    try:
        from kazoo.client import KazooClient
        from kazoo.exceptions import KazooException
        from kazoo.handlers.threading import KazooTimeoutError
    except ImportError:
        sys.exit("zookeeper_dump.py needs kazoo: install python3-kazoo")
    top = znode_path(top)
    hosts, chroot = split_chroot(hosts)
    # The import skips ZooKeeper's own /zookeeper. This field shows that a path is not that znode.
    origin = {"chroot": chroot} if chroot else {}
    try:
        zookeeper = KazooClient(hosts + chroot, auth_data=[("digest", login)] if login else None)
    except ValueError as error:
        sys.exit(f"{hosts} is not HOST:PORT: {error}")
    try:
        zookeeper.start()
        if not zookeeper.exists(top):
            sys.exit(f"there is no znode {znode_path(chroot + top)}")
        for znode in znodes(zookeeper, top):
            print(json.dumps(znode | origin))
    except KazooTimeoutError:
        sys.exit(f"cannot connect to ZooKeeper at {hosts}; check the host and the port")
    except KazooException as error:
        sys.exit(f"the dump is incomplete: ZooKeeper reported {error!r}; run the dump again")
    print(json.dumps({"end": True}))  # shows that the dump is complete
    zookeeper.stop()


if __name__ == "__main__":
    if sys.argv[1:2] in (["-h"], ["--help"]):
        print(__doc__)
    elif 2 <= len(sys.argv) <= 4:
        main(*sys.argv[1:])
    else:
        sys.exit(__doc__)
