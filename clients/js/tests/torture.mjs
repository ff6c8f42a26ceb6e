// SPDX-License-Identifier: MPL-2.0
// torture: the driver that tests/system/client_libraries/torture.py describes. Owns: the load; not the verdict.

import { Client, Op, Txn } from "raftbus";

const client = new Client({ endpoints: process.argv[2], timeoutMs: 30_000 });
const lines = [];

function say(line) {
  if (lines.push(line) === 1) setImmediate(() => console.log(lines.splice(0).join("\n")));
}

async function write(writer) {
  const keys = [`t/${writer}/a`, `t/${writer}/b`].slice(0, 1 + writer % 2);
  for (let value = 1; !process.stdin.readableEnded; value++) {
    const revision = writer % 2
      ? (await client.txn(new Txn().andThen(...keys.map((k) => Op.set(k, `${value}`))))).revision
      : await client.set(keys[0], `${value}`);
    for (const key of keys) say(`wrote ${key} ${value} ${revision}`);
  }
}

async function watch(after) {
  for await (const { event, key, value, revision } of client.watch({ prefix: "t/" }, { after })) {
    if (event === "delete") return;
    say(`saw ${key} ${value} ${revision}`);
  }
}

process.stdin.resume();
const watching = watch(await client.noop());
await Promise.all(Array.from({ length: Number(process.argv[3]) }, (_, writer) => write(writer)));
await client.delete("t/0/a");
await watching;
client.close();
