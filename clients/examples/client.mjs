// SPDX-License-Identifier: MPL-2.0
// Writes a binary value and reads it back (docs/clients/raw-zeromq.md).
//
// Run `npm install zeromq @msgpack/msgpack`, and then: node client.mjs tcp://127.0.0.1:7238
//
// - Never reuse a sent buffer. zeromq.js 6.8 does not copy buffers above 128 bytes, and can read
//   them after `await send()` returns.
// - `immediate: true` makes `send` wait for a connection instead of queueing.
// - Overlapping `send` or `receive` calls throw EBUSY. For concurrency, use a Dealer with one
//   receive loop, and match replies by `id`.
// - msgpackr 1.12 encodes `undefined` as an extension and integers from 2^32 as floats; nodes
//   reject both. With msgpackr, send `null` and BigInt, and decode with `int64AsType: "number"`.

import { readFileSync } from "node:fs";
import { decode, encode } from "@msgpack/msgpack";
import { Request } from "zeromq";

const socket = new Request({
  relaxed: true, correlate: true, immediate: true,
  sendTimeout: 6_000, receiveTimeout: 6_000, linger: 0,
});
if (process.env.RAFTBUS_KEY) {
  const words = readFileSync(process.env.RAFTBUS_KEY, "utf8").split(/\s+/);
  [, socket.curveServerKey, , socket.curvePublicKey, , socket.curveSecretKey] = words;
}
socket.connect(process.argv[2]);

async function ask(op, fields) {
  await socket.send(encode({ op, ...fields }));
  const [body] = await socket.receive();
  return decode(body);
}

await ask("SET", { key: "recipe/js", value: Buffer.from("00ff726564", "hex") });
const { value } = await ask("GET", { key: "recipe/js" });
console.log(Buffer.from(value).toString("hex"));
if (!(await ask("NO-OP")).ok) process.exitCode = 1;
