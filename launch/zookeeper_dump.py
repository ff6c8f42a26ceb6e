#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Writes a ZooKeeper tree as JSON lines, for `raftbus import --from zookeeper`. Needs kazoo.

usage: zookeeper_dump.py HOST:PORT [PATH [USER:PASSWORD]] >tree.jsonl

ZooKeeper cannot read a tree at one moment, so stop its writers first.
"""

import base64
import json
import sys

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError, NoNodeError


def znodes(zookeeper, top):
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


def main(hosts, top="/", login=None):
    zookeeper = KazooClient(hosts, auth_data=[("digest", login)] if login else None)
    zookeeper.start()
    if not zookeeper.exists(top):
        sys.exit(f"there is no znode {top}")
    for znode in znodes(zookeeper, top):
        print(json.dumps(znode))
    print(json.dumps({"end": True}))  # shows that the dump is complete
    zookeeper.stop()


if __name__ == "__main__":
    if not 2 <= len(sys.argv) <= 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
