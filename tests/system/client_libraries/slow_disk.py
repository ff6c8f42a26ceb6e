# SPDX-License-Identifier: MPL-2.0
"""Gives the logs of a cluster a low bandwidth for values that consist of `~` (bench/slow_disk.cpp).

Owns: the compiled library, which lasts as long as the process. Must not know: the load.
"""

import atexit
import functools
import shutil
import subprocess
import tempfile

from harness.cluster import ROOT


@functools.cache
def _library():
    folder = tempfile.mkdtemp(prefix="raftbus-slow-disk-")
    atexit.register(shutil.rmtree, folder)
    library = f"{folder}/slow_disk.so"
    subprocess.run(["g++", "-std=c++26", "-O1", "-shared", "-fPIC", "-o", library,
                    ROOT / "bench/slow_disk.cpp"], check=True)
    return library


def slow_down(cluster, bytes_per_second):
    """Takes effect when the nodes start."""
    for node in cluster.nodes.values():
        node.environment = {"LD_PRELOAD": _library(), "SLOW_DISK_BYTES": str(bytes_per_second),
                            "ASAN_OPTIONS": "verify_asan_link_order=0"}
