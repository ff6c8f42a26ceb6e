# SPDX-License-Identifier: MPL-2.0
"""Builds test programs in Go against Debian's copy of etcd's client library."""

import os
import subprocess

from harness.cluster import ROOT

GOPATH = "/usr/share/gocode"
# etcd 3.5 has moved these packages.
MOVED = {'etcd/clientv3"': 'etcd/client/v3"', 'etcd/mvcc/mvccpb"': 'etcd/api/mvccpb"',
         'etcd/etcdserver/etcdserverpb"': 'etcd/api/etcdserverpb"'}


def build_go(name, sources, optimize=False):
    """Returns the path of the program. The build is quicker without optimization."""
    home = ROOT / "build/go"
    copies = home / f"{name}-sources"
    copies.mkdir(parents=True, exist_ok=True)
    moved = MOVED if os.path.isdir(f"{GOPATH}/src/go.etcd.io/etcd/client/v3") else {}
    for source in sources:
        text = source.read_text()
        for old, new in moved.items():
            text = text.replace(old, new)
        (copies / source.name).write_text(text)
    environment = {"GO111MODULE": "off", "GOPATH": GOPATH, "GOFLAGS": "", "CGO_ENABLED": "0",
                   "GOCACHE": str(home / "cache")}
    flags = [] if optimize else ["-gcflags=all=-N -l"]
    subprocess.run(["/usr/bin/go", "build", *flags, "-o", home / name,
                    *(copies / source.name for source in sources)], env={**os.environ, **environment}, check=True)
    return home / name
