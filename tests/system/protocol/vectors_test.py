# SPDX-License-Identifier: MPL-2.0
"""The dialogue of docs/protocol-vectors.json against a real node, and whether the file is complete.

Owns: which fields may differ from the recorded ones. RAFTBUS_REWRITE=1 records the replies of steps
that have a number in their place: as many as that. In such a step, `"lease": "last"` names the lease
that an earlier new step has got.
"""

import json
import os
import re
import unittest

from harness.client import pack, unpack
from harness.cluster import NEWEST, ROOT, eventually
from user_machine.machines import with_machine
from harness.secure import SecureCluster

FILE = ROOT / "docs/protocol-vectors.json"
# The public key of the step that adds the name "shop", and its secret: libzmq's pair for examples.
SHOP = {"public": "Yne@$w-vo<fVvi]a<NY6T1ed:M$fCG*[IaLV{hID",
        "secret": "D:)Q[IlAW!ahhC2ac:9*A}h:p?([4%wOTJ%JR%cs"}
# These are as recorded. Of all other fields only the type is.
EXACT = {"ok", "id", "error", "executed", "needs", "event", "value", "found", "part", "seq", "more",
         "succeeded", "watching", "progress", "cancelled", "watches", "count", "deleted"}
HANDLES = ("session", "backup", "lease")  # a reply gives them out, and later requests name them


def differences(recorded, real, path="reply", exact=False):
    """A node may add fields, and lists may have other lengths."""
    if type(recorded) is not type(real) or (exact and recorded != real):
        yield f"{path} is {real!r:.100}, and was {recorded!r:.100}"
    elif isinstance(recorded, dict):
        for name, value in recorded.items():
            yield from differences(value, real.get(name, "absent" if value is None else None),
                                   f"{path}.{name}", path == "reply" and name in EXACT)
    elif isinstance(recorded, list) and recorded:
        yield from differences(recorded[0], real[0] if real else None, f"{path}[0]")


def described(body):
    """A reply as the file has it, with what a client has to read from it."""
    reply = unpack(body)
    kind = "event" if "event" in reply else "numbers" if reply["ok"] else "failure"
    named = {"event": ("event", "key", "value", "more"), "failure": ("error", "message"), "numbers": ()}
    meant = {name: value.decode() if isinstance(value, bytes) else value for name, value in reply.items()
             if name in named[kind] or (type(value) is int and name != "id")}
    return {"kind": kind, "reply": meant, "hex": body.hex()}


def shortened(body):
    reply = unpack(body)
    return pack({**reply, "bytes": reply["bytes"][:8]}) if "crc" in reply else body


def next_reply(client, request, progress):
    """Signs of life come at any time: they count only where one is expected."""
    while True:
        body = client.receive_frames()[1]
        if progress or "progress" not in unpack(body):
            assert unpack(body)["id"] == request["id"], unpack(body)
            return body


def rewrite(dialogue):
    steps = ",\n".join(f"    {json.dumps(step)}" for step in dialogue)
    head, name, _ = FILE.read_text().partition('  "dialogue": [\n')
    FILE.write_text(f"{head}{name}{steps}\n  ]\n}}\n")


class Vectors(unittest.TestCase):
    def setUp(self):
        self.vectors = json.loads(FILE.read_text())
        self.handles = {}  # (field, recorded value): the real one

    def play(self, client, step):
        request = {name: self.handles.get((name, value), value) if name in HANDLES else value
                   for name, value in step["request"].items()}
        client.send_body(pack(request))
        if os.environ.get("RAFTBUS_REWRITE") and isinstance(step["replies"], int):
            step["request"], step["hex"] = request, pack(request).hex()
            bodies = [next_reply(client, request, "progress_ms" in request)
                      for _ in range(step.pop("replies"))]
            step["replies"] = [described(shortened(body)) for body in bodies]
            self.handles |= {(name, "last"): value for name, value in unpack(bodies[0]).items()}
            return
        self.assertEqual(pack(step["request"]).hex(), step["hex"])
        for vector in step["replies"]:
            body = bytes.fromhex(vector["hex"])
            self.assertEqual(described(body), vector)
            recorded = unpack(body)
            real = unpack(next_reply(client, request, "progress" in recorded))
            self.assertEqual(list(differences(recorded, real)), [], step["about"])
            self.handles |= {(name, recorded[name]): real[name] for name in HANDLES if name in recorded}

    def test_a_node_answers_the_dialogue_as_recorded(self):
        cluster = self.enterContext(SecureCluster(1))
        eventually(lambda: cluster.ask(1, "STATUS")["cluster_version"] == NEWEST, "it has formed")
        admin, shop = self.enterContext(cluster.client(1)), None
        counter = self.enterContext(self.enterContext(with_machine(SecureCluster(1))).client(1))
        for step in self.vectors["dialogue"]:
            if step["request"]["op"] in ("APPLY", "QUERY", "LOAD"):
                self.play(counter, step)
                continue
            if "as" in step:
                shop = shop or self.enterContext(cluster.client(1, {**cluster.key, **SHOP}))
            self.play(shop if "as" in step else admin, step)
        if os.environ.get("RAFTBUS_REWRITE"):
            rewrite(self.vectors["dialogue"])

    def test_a_node_answers_the_parcels_as_listed(self):
        cluster = self.enterContext(SecureCluster(1))
        client = self.enterContext(cluster.client(1))
        for vector in self.vectors["parcels"]:
            client.send_body(bytes.fromhex(vector["hex"]))
            replies = []
            while len(replies) < len(vector["answered"]):
                body = unpack(client.receive_frames()[1])
                replies += body.get("parcel", [body])
            answered = [{name: reply[name] for name in ("ok", "id") if name in reply} for reply in replies]
            self.assertCountEqual(answered, vector["answered"], vector["about"])

    def test_each_op_error_and_event_of_the_page_has_a_vector(self):
        page = (ROOT / "docs/reference/protocol.md").read_text()
        operations, failures = (re.search(rf"^## {name}\n(.*?)^## ", page, re.M | re.S)[1]
                                for name in ("Operations", "Failures"))
        operations += (ROOT / "messages/protocol/administration.md").read_text()
        ops = set(re.findall(r"[A-Z][A-Z-]+", " ".join(re.findall("^### .*", operations, re.M))))
        errors = set(re.findall(r"^\| `([A-Z_]+)` ", failures, re.M))
        self.assertGreater(min(len(ops), len(errors)), 10)
        dialogue = self.vectors["dialogue"]
        answered = {step["request"]["op"] for step in dialogue
                    if step["replies"][0]["kind"] != "failure"}
        self.assertEqual(ops - answered, set())
        replies = [one["reply"] for one in self.vectors["replies"]]
        replies += [one["reply"] for step in dialogue for one in step["replies"]]
        self.assertEqual(errors - {reply.get("error") for reply in replies}, set())
        self.assertLessEqual({"set", "delete", "expire"}, {reply.get("event") for reply in replies})

    def test_another_type_value_or_name_is_a_difference(self):
        recorded = {"found": True, "revision": 7, "members": [{"node": 1}], "value": None}
        self.assertFalse(list(differences(recorded, {**recorded, "revision": 8, "new": 1})))
        for change in {"found": False}, {"revision": "7"}, {"members": [{"id": 1}]}, {"members": []}:
            self.assertTrue(list(differences(recorded, recorded | change)), change)


if __name__ == "__main__":
    unittest.main()
