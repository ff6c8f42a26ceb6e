# SPDX-License-Identifier: MPL-2.0
"""Prints the events of a trace file (observe/trace/format.md).

Run: python3 read_trace.py run.rbt
"""

import sys

import msgpack

FIELDS = "node sequence wall_us steady_us kind actor other type term message cause request bytes took_us text"
stream = msgpack.Unpacker(open(sys.argv[1], "rb"))
head = next(stream)
for values in stream:
    if isinstance(values, dict):
        continue  # for raftbus replay
    event = dict(zip(FIELDS.split(), values, strict=True))
    if event["type"] == "MarkKeys":
        continue  # for raftbus trace --key
    kind = ("sent", "handled", "mark")[event["kind"]]
    print(event["node"], head["actors"][event["actor"]], kind, event["text"])
