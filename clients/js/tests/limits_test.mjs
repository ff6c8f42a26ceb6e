// SPDX-License-Identifier: MPL-2.0
// limits_test: the package against a cluster whose limits are lowered.
// tests/system/client_libraries/clients_test.py runs it.

import { deepEqual, equal, rejects } from "node:assert/strict";
import test from "node:test";
import { Client } from "raftbus";

function open(t, options) {
  const client = new Client({ timeoutMs: 30_000, ...options });
  t.after(() => client.close());
  return client;
}

test("a refused retry leaves the write unknown", async (t) => {
  const proxied = open(t, { endpoints: process.env.SHRINKING_PROXY, discover: false });
  await rejects(proxied.append("doubt", "12345678"), { code: "TOO_LARGE", executed: "unknown" });
  equal(`${(await open(t).take("doubt")).previous.value}`, "12345678");
  await rejects(proxied.append("doubt", "12345678"), { code: "TOO_LARGE", executed: "no" });
});

test("all keys are scanned under a lower key limit", async (t) => {
  const client = open(t);
  await client.request("CONFIG", { name: "key-bytes-max", value: 48 });
  const keys = ["a", "b", "\xff", "\xff".repeat(48)].map((key) => Buffer.from(key, "latin1"));
  for (const key of keys) await client.set(key, "");
  for (const [prefix, expected] of [["", keys], [keys[2], keys.slice(2)]]) {
    for (const reverse of [false, true]) {
      const found = [];
      for await (const { key } of client.scan({ prefix }, { pageSize: 1, reverse })) found.push(key);
      deepEqual(reverse ? found.reverse() : found, expected);
    }
  }
});
