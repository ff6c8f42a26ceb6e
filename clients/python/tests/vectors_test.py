# SPDX-License-Identifier: MPL-2.0
"""The package against protocol-vectors.json. tests/system/client_libraries/clients_test.py runs it.

Owns: what each kind of reply has to be read as.
"""

import json
import pathlib
import unittest

import msgpack

from raftbus import Change, Error, Item, Op, Page, SyncClient, Txn, TxnResult, When
from raftbus._link import pack
from raftbus._txn import read_txn
from raftbus._values import read_change, read_item, read_page

VECTORS = json.loads(pathlib.Path("protocol-vectors.json").read_text())
VECTORS["requests"] += VECTORS["dialogue"]
VECTORS["replies"] += [{"about": step["about"], **reply}
                       for step in VECTORS["dialogue"] for reply in step["replies"]]
TXN = Txn(When.value("stock", b"3")).then(Op.set("stock", b"2"), Op.get("price"))
# The client cannot say these.
UNSAYABLE = {"an id of nil is an id", "no op", "a field given twice", "an array", "JSON",
             "broken off in the middle; the id came before", "something after the map",
             "a watch without an id"}


def bodies(kind):
    return [(vector, msgpack.unpackb(bytes.fromhex(vector["hex"])))
            for vector in VECTORS[kind] if vector["about"] not in UNSAYABLE]


class Vectors(unittest.TestCase):
    def test_requests_are_packed_byte_for_byte(self):
        for vector, request in bodies("requests"):
            self.assertEqual(pack(request).hex(), vector["hex"])

    def test_refusals_reach_the_caller(self):
        client = self.enterContext(SyncClient())
        for vector, request in bodies("requests"):
            if "error" in vector:
                with self.assertRaises(Error, msg=vector["about"]) as caught:
                    client.request(**request)
                self.assertEqual(caught.exception.code, vector["error"])
                self.assertIn(vector["names"], str(caught.exception))

    def test_replies_are_read(self):
        for vector, reply in bodies("replies"):
            self.assertEqual(*read_and_meant(vector["kind"], reply, vector["reply"]))


def read_and_meant(kind, reply, meant):
    revision = meant.get("revision")
    match kind:
        case "get":
            item = meant["found"] and Item(b"k", bytes.fromhex(meant["value_hex"]), revision)
            return read_item("k", reply), item or None
        case "scan":
            items = [Item(bytes.fromhex(k), bytes.fromhex(v), r) for k, v, r in meant["items_hex"]]
            return read_page(reply), Page(items, meant["more"], meant.get("at", 0))
        case "event":
            key, value = meant["key"].encode(), meant["value"] and meant["value"].encode()
            return read_change(reply), Change(meant.get("event", "set"), key, value, revision,
                                              meant.get("part", 0), meant.get("more", False))
        case "txn":
            results = [revision, Item(b"price", b"12", 7)]
            return read_txn(TXN, reply), TxnResult(True, revision, results)
        case "failure":
            executed = "unknown" if meant["error"] == "TIMEOUT" else "no"
            return str(Error(reply)), f"{meant['error']}: {meant['message']} (executed: {executed})"
    return {name: reply[name] for name in meant}, meant


if __name__ == "__main__":
    unittest.main()
