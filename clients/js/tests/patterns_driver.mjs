// SPDX-License-Identifier: MPL-2.0
// patterns_driver: JavaScript's driver for tests/system/client_libraries/patterns_soak.py, which
// describes its roles and its output.

import { deepEqual, equal } from "node:assert/strict";
import { hash } from "node:crypto";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "raftbus";

const TEMPORARY = ["BUSY", "LOCK_LOST", "NO_LEADER", "SESSION_EXPIRED", "TIMEOUT", "UNREACHABLE"];
const [role, name] = process.argv.slice(2);
const client = new Client();

const report = (...words) => console.log([process.hrtime.bigint(), ...words].join(" "));

async function keepTaking(lockName, take, longestMs) {
  for (;;) {
    const lock = await take().catch((error) => {
      if (!TEMPORARY.includes(error.code)) throw error;
    });
    if (!lock) continue;
    report("begin", lockName, lock.token);
    await Promise.race([once(lock.signal, "abort"), ...longestMs ? [sleep(Math.random() * longestMs)] : []]);
    report(lock.held ? "end" : "lost", lockName, lock.token);
    await lock.release().catch((error) => {
      equal(error.code, "LOCK_LOST");
      report("lost-at-release", lockName, lock.token);
    });
    await sleep(50); // Another waiter gets its turn.
  }
}

async function observe() {
  for await (const leader of client.election("boss").observe()) report("leader", leader ?? "-");
}

async function copy() {
  const items = new Map();
  using local = await client.localCopy("c/");
  for await (const { revision, changed, deleted } of local.updates()) {
    for (const item of changed) items.set(`${item.key}`, item);
    for (const item of deleted) items.delete(`${item.key}`);
    const sorted = [...items.keys()].sort().map((key) => items.get(key));
    if (local.revision === revision) deepEqual([...local.snapshot()], sorted);
    const lines = sorted.map((item) => `${item.key}=${item.value}@${item.revision}\n`);
    report("copy", revision, hash("sha256", lines.join("")));
  }
}

const roles = {
  follow: () => [copy(), observe()],
  contend: () => [
    keepTaking(name, () => client.createLock(name).acquire()),
    keepTaking("shared", () => client.createLock("shared").acquire(), 2000),
    keepTaking("boss", () => client.election("boss").campaign(name), 2000),
  ],
  queue: () => [
    keepTaking("pool", () => client.createLock("pool", { limit: 3 }).acquire(), 200),
    keepTaking("reader", () => client.createLock("table", { shared: true }).acquire(), 200),
    keepTaking("writer", () => client.createLock("table", { limit: 1 }).acquire(), 200),
    keepTaking("plain", () => client.createLock("table").acquire(), 200),
  ],
};

await Promise.all(roles[role]());
