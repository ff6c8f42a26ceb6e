// SPDX-License-Identifier: MPL-2.0
// vectors_test: the package against protocol-vectors.json. tests/system/client_libraries/clients_test.py runs it.
// Owns: what each kind of reply has to be read as.

import { deepEqual, equal, rejects } from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";
import { decode } from "@msgpack/msgpack";
import { Client, Op, RaftbusError, Txn, When } from "raftbus";
import { pack } from "./node_modules/raftbus/dist/link.js";
import { readTxn } from "./node_modules/raftbus/dist/txn.js";
import { readChange, readItem, readPage } from "./node_modules/raftbus/dist/values.js";

const VECTORS = JSON.parse(readFileSync("protocol-vectors.json"));
VECTORS.requests.push(...VECTORS.dialogue);
VECTORS.replies.push(...VECTORS.dialogue.flatMap(({ replies }) => replies));
const TXN = new Txn(When.value("stock", "3")).andThen(Op.set("stock", "2"), Op.get("price"));
// The client cannot say these.
const UNSAYABLE = ["a field given twice", "an array", "JSON", "something after the map",
  "broken off in the middle; the id came before", "a watch without an id"];

const hex = (text) => Buffer.from(text, "hex");
const item = (k, v, revision) => ({ key: Buffer.from(k), value: Buffer.from(v), revision });
const bodies = (kind) => VECTORS[kind].filter(({ about }) => !UNSAYABLE.includes(about))
  .map((vector) => [vector, decode(hex(vector.hex))]);

function readAndMeant(kind, reply, meant) {
  const { event = "set", key, value, revision, part = 0, more = false, at = 0, error, message } = meant;
  switch (kind) {
    case "get":
      return [readItem("k", reply), meant.found ? item("k", hex(meant.value_hex), revision) : null];
    case "scan":
      return [readPage(reply),
        { items: meant.items_hex.map(([k, v, r]) => item(hex(k), hex(v), r)), more, at }];
    case "event":
      return [readChange(reply),
        { event, key: Buffer.from(key), value: value && Buffer.from(value), revision, part, more,
          previous: null }];
    case "txn":
      return [readTxn(TXN, reply),
        { succeeded: true, revision, results: [revision, item("price", "12", 7)] }];
    case "failure":
      return [new RaftbusError(reply).message,
        `${error}: ${message} (executed: ${error === "TIMEOUT" ? "unknown" : "no"})`];
    default:
      return [reply, { ...reply, ...meant }];
  }
}

test("requests are packed byte for byte", () => {
  for (const [vector, body] of bodies("requests")) equal(pack(body).toString("hex"), vector.hex);
});

test("refusals reach the caller", async (t) => {
  const client = new Client();
  t.after(() => client.close());
  for (const [{ error, names }, request] of bodies("requests")) {
    const fits = ({ code, message }) => code === error && message.includes(names);
    if (error) await rejects(client.request(request.op, request), fits);
  }
});

test("replies are read", () => {
  for (const [vector, reply] of bodies("replies")) {
    deepEqual(...readAndMeant(vector.kind, reply, vector.reply));
  }
});
