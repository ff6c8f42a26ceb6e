# SPDX-License-Identifier: MPL-2.0
"""A simulated run as a file, in each view, read by others' code (trace_readers.mjs); and `trace diff`.

RAFTBUS_PERFETTO_UI: a folder with the files of Perfetto's viewer, which then opens the export (tests/soak.sh perfetto).
"""

import io
import json
import os
import pathlib
import re
import shutil
import struct
import subprocess
import tempfile
import unittest

import msgpack

from harness import nodejs
from harness.cluster import PROGRAM
from observability.metrics_test import run
from web_ui.page_test import with_packages


class Views(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.simulate("a")
        self.events = [json.loads(line) for line in self.read("-o", "json").splitlines()]
        sent = {event["message"]: place for place, event in enumerate(self.events) if event["kind"] == "sent"}
        self.pairs = [(sent[event["message"]], place) for place, event in enumerate(self.events)
                      if event["kind"] == "handled" and event["message"] in sent]
        self.assertGreater(len(self.pairs), 400)

    def simulate(self, name, seed="1"):
        self.assertEqual(run(PROGRAM, "sim", "--seed", seed, "--nodes", "3", "--duration", "1s", "--faults", "none",
                             "-w", self.folder / name)[0], 0)
        return self.folder / name

    def read(self, *words):
        return subprocess.check_output([PROGRAM, "trace", "read", self.file, *words], stderr=subprocess.DEVNULL)

    def test_diff(self):
        self.assertEqual(run(PROGRAM, "trace", "diff", self.file, self.simulate("b")),
                         (0, f"all {len(self.events)} events are the same\n"))
        self.assertEqual(run(PROGRAM, "trace", "diff", self.file, self.file, "--term", "99")[0], 2)
        self.read("-n", "70", "-w", self.folder / "part")
        for other, says in ((self.folder / "part", r"> \(the end\).*after 70 "), (self.simulate("c", "2"), "< 0.*> 0.*differ")):
            code, said = run("env", "TZ=UTC", PROGRAM, "trace", "diff", self.file, other)
            self.assertEqual(code, 1)
            self.assertRegex(said, "(?s)" + says)

    def test_a_tree_has_each_message_once_below_its_cause(self):
        tree = self.read("--view", "tree").decode()
        self.assertEqual(tree.count("\n"), len(self.events) - len(self.pairs))
        self.assertRegex(tree[:20_000], r"( +)\+ n.\.election -> (n.)\.election: PreVote .*\n\S+\1  \+ \2\.election -> \2\.replicator: Fence ")

    def test_shiviz_sees_each_sending_before_its_handling(self):
        parsed = re.findall(r"(.*)\n(\S*) ({.*})", self.read("--view", "shiviz").decode())
        self.assertEqual(len(parsed), len(self.events))
        clocks, counts = [json.loads(clock) for _, _, clock in parsed], {}
        for (_, host, _), clock in zip(parsed, clocks):
            counts[host] = counts.get(host, 0) + 1
            self.assertEqual(clock[host], counts[host])
            self.assertTrue(all(1 <= count <= counts[other] for other, count in clock.items()), "ShiViz refuses others")
        for sent, handled in self.pairs:
            self.assertTrue(all(clocks[handled][host] >= count for host, count in clocks[sent].items()))

    def test_tshark_reads_the_head_and_finds_the_events(self):
        raw, capture, at = self.file.read_bytes(), struct.pack("<IHHiIII", 0xa1b2c3d4, 2, 4, 0, 0, 1 << 16, 147), 0
        values = msgpack.Unpacker(io.BytesIO(raw))
        for _ in zip(range(21), values):
            value, at = raw[at:values.tell()], values.tell()
            capture += struct.pack("<IIII", 0, 0, len(value), len(value)) + value
        said = subprocess.run(["tshark", "-r", "-", "-V", "-o", 'uat:user_dlts:"User 0 (DLT=147)","msgpack","0","","0",""'],
                              input=capture, capture_output=True, check=True).stdout.decode()
        self.assertIn("String: raftbus-trace", said)
        self.assertEqual(said.count("MsgPack Array 15 elements"), 20)

    def test_mermaid_perfetto_and_otlp(self):
        folder = with_packages(type(self), "observability/trace_readers.mjs", "protobufjs",
                               "@opentelemetry/otlp-transformer")
        nodejs.npm(folder, "pack", nodejs.pinned("mermaid"))  # Its bundle needs none of its dependencies.
        subprocess.run("tar xf *.tgz package/dist/mermaid.min.js", shell=True, cwd=folder, check=True)
        request = next(event["request"] for event in self.events if event["type"] == "AppendEntries" and event["request"])
        for view, *more in (["mermaid"], ["perfetto"], ["otlp", "--request", request]):
            (folder / view).write_bytes(self.read("--view", view, *more))
        self.assertEqual(run("node", "trace_readers.mjs", shutil.which("chromium"), cwd=folder),
                         (0, f"{len(self.events)} events, {len(self.pairs)} flows\n"))

    if os.environ.get("RAFTBUS_PERFETTO_UI"):
        def test_the_viewer_of_perfetto_shows_each_event_and_flow(self):
            folder = with_packages(type(self), "observability/perfetto_viewer.mjs")
            (folder / "run.pftrace").write_bytes(self.read("--view", "perfetto"))
            actors = {(event["node"], event["actor"]) for event in self.events}
            self.assertEqual(run("node", "perfetto_viewer.mjs", shutil.which("chromium"), os.environ["RAFTBUS_PERFETTO_UI"], cwd=folder),
                             (0, f"{len(self.events)} events, {len(self.pairs)} flows, {len(actors)} tracks, 0 errors\n"))


if __name__ == "__main__":
    unittest.main()
