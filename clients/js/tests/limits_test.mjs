// SPDX-License-Identifier: MPL-2.0
// limits_test: the package against a cluster whose limits are lowered.
// tests/system/client_libraries/clients_test.py runs it.

import { deepEqual, equal, rejects } from "node:assert/strict";
import test from "node:test";
import { Client } from "raftbus";
import { Window } from "./node_modules/raftbus/dist/window.js";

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

test("a request that has waited too long gets no number", () => {
  const now = performance.now();
  const window = new Window();
  const full = { size: 8 << 20, began: now, deadline: now + 3_600_000 };
  const minutes = { early: [10, 50], late: [59, 1], similar: [10, 50], patient: [10, 300] };
  const places = Object.values(minutes).map(
    ([waited, left]) => ({ size: 1, began: now - 60_000 * waited, deadline: now + 60_000 * left }));
  for (const place of [full, ...places]) window.enter(place);
  window.latency = 60_000;
  window.leave(full);
  deepEqual(places.map(({ number }) => number), [2, undefined, undefined, 3]);
});
