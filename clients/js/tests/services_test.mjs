// SPDX-License-Identifier: MPL-2.0
// services_test: registrations, semaphores, connection states and the test kit.
// tests/system/client_libraries/clients_test.py runs this file with RAFTBUS_BIN.

import { deepEqual, equal, ok, rejects, throws } from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import test from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { RaftbusError, Txn } from "raftbus";
import { startCluster } from "raftbus/testing";

const next = async (items) => (await items.next()).value;

async function eventually(condition) {
  for (const deadline = Date.now() + 60_000; !await condition(); await sleep(50)) ok(Date.now() < deadline);
}

function scene(name, nodes, body) {
  test(name, { timeout: 120_000 }, async () => {
    await using cluster = await startCluster({ nodes });
    await body(cluster, cluster.client({ timeoutMs: 30_000 }));
  });
}

scene("a registered key returns after each kind of loss", 1, async (cluster, client) => {
  const lease = async () => (await client.ttl("web/a")).lease;
  {
    await using _registration = await client.register("web/a", "10.0.0.7", { ttlMs: 30_000 });
    for (const lose of [() => client.delete("web/a"), async () => cluster.expire(await lease())]) {
      await using changes = client.watch("web/a");
      await changes.begun();
      await lose();
      deepEqual([(await next(changes)).event, `${(await next(changes)).value}`], ["delete", "10.0.0.7"]);
    }
    await client.set("web/a", "from a backup", { keepTtl: true });
    await client.incarnate();
    await eventually(async () => `${(await client.get("web/a")).value}` === "10.0.0.7");
    await eventually(async () => (await client.leases()).length === 1);
  }
  deepEqual([await client.get("web/a"), await client.leases()], [null, []]);
});

scene("a registration outlasts an outage that is longer than its TTL", 1, async (cluster, client) => {
  await using _registration = await client.register("web/a", "up", { ttlMs: 2000 });
  const { revision } = await client.get("web/a");
  await cluster.kill(1);
  await sleep(2100);
  await cluster.start(1);
  await eventually(async () => (await client.get("web/a"))?.revision > revision);
});

scene("a successor takes a registered key over", 1, async (_, client) => {
  const old = await client.register("web/a", "old", { ttlMs: 30_000 });
  await using _successor = await client.register("web/a", "new", { ttlMs: 30_000 });
  const { revision } = await client.get("web/a");
  await old.close();
  const item = await client.get("web/a");
  deepEqual([item.revision, `${item.value}`], [revision, "new"]);
});

scene("a refused registration leaves no lease", 1, async (_, client) => {
  await rejects(client.register("k".repeat(100_000), ""), /TOO_LARGE/);
  await eventually(async () => (await client.leases()).length === 0);
});

scene("a copy waits for a revision, and reports its age", 1, async (cluster, client) => {
  using copy = await client.localCopy("a/");
  await copy.waitFor(await client.set("a/1", "own"));
  equal(`${copy.get("a/1").value}`, "own");
  const outside = await client.set("b/1", "outside");
  await copy.waitFor(outside);
  await rejects(copy.waitFor(outside + 1000, { timeoutMs: 50 }), /TIMEOUT/);
  await cluster.kill(1);
  await eventually(() => copy.ageMs > 3000);
  await cluster.start(1);
  await eventually(() => copy.ageMs < 2500);
});

scene("the age of a copy covers a backlog", 1, async (cluster, client) => {
  using copy = await client.localCopy("a/");
  const options = { env: { ...process.env, ...cluster.environment }, input: Buffer.alloc(1 << 20) };
  // These calls block the event loop, so the changes pile up.
  const written = Array.from({ length: 10 }, () => {
    const output = execFileSync(process.env.RAFTBUS_BIN, ["set", "a/1", "--file", "-", "-t", "30s"], options);
    return { revision: Number(/\d+/.exec(output)), moment: performance.now() };
  });
  for (const updates = copy.updates(); await next(updates);) {
    const missing = written.find(({ revision }) => revision > copy.revision);
    if (!missing) break;
    const lagMs = performance.now() - missing.moment;
    ok(copy.ageMs >= lagMs, `the age is ${copy.ageMs} ms, but the lag is ${lagMs} ms`);
  }
});

scene("a semaphore refuses bad arguments", 1, async (_, client) => {
  for (const options of [{ limit: 2, shared: true }, { limit: true }, { shared: "no" }]) {
    throws(() => client.createLock("job", options), TypeError);
  }
  for (const limit of [0, 1.5]) throws(() => client.createLock("job", { limit }), /from 1 to/);
  for (const name of ["job\0queue/holder/1", Buffer.from("job\0queue/")]) {
    throws(() => client.createLock(name), /must not contain/);
  }
  await rejects(client.election("job").campaign("me", { limit: 2 }), /does not take "limit"/);
});

scene("a lock needs a positive TTL", 1, async (_, client) => {
  for (const ttlMs of [0, -1, Infinity]) {
    for (const limit of [undefined, 2]) throws(() => client.createLock("job", { ttlMs, limit }), /ttlMs must be/);
  }
});

scene("a wait that has already passed allows one attempt", 1, async (_, client) => {
  const options = { limit: 1, waitMs: -1 };
  await client.lock("job", () => rejects(client.createLock("job", options).acquire(), /LOCK_HELD/), options);
});

scene("each holder of a semaphore has its own guard", 1, async (_, client) => {
  const holds = async (lock) => (await client.txn(new Txn(lock.guard))).succeeded;
  await using first = await client.createLock("job", { limit: 2 }).acquire();
  const second = await client.createLock("job", { limit: 2 }).acquire();
  ok(await holds(second));
  await second.release();
  deepEqual([await holds(first), await holds(second)], [true, false]);
});

scene("an aborted waiter leaves the queue", 1, async (_, client) => {
  await client.lock("job", async () => {
    for (let requests = 0; requests < 5; requests++) { // The abort meets each step.
      const abort = new AbortController();
      const waiter = client.createLock("job", { shared: true, ttlMs: 600_000, signal: abort.signal }).acquire();
      for (let sent = 0; sent < requests; sent++) await client.noop();
      abort.abort();
      await rejects(waiter, /ABORTED/);
    }
  }, { limit: 1 });
  await eventually(async () => (await client.count("lock/")).count === 0);
});

scene("a burst of brief readers needs few requests", 1, async (_, client) => {
  const before = await client.noop();
  await Promise.all(Array.from({ length: 100 }, () => client.lock("job", () => {}, { shared: true, ttlMs: 600_000 })));
  const entries = await client.noop() - before;
  ok(entries < 10 * 100, `the readers have added ${entries} entries to the log`);
});

scene("a free place is not refused to concurrent attempts", 1, async (_, client) => {
  const attempts = Array.from({ length: 30 }, () => client.createLock("job", { limit: 20, waitMs: 0 }).acquire());
  const refusals = (await Promise.allSettled(attempts)).filter(({ reason }) => reason);
  deepEqual(refusals.map(({ reason }) => reason.code), Array(10).fill("LOCK_HELD"));
});

scene("a program sees each state of its connection", 3, async (cluster, client) => {
  const states = client.connectionStates();
  const reaches = (wanted) => eventually(async () => await next(states) === wanted);
  await reaches("connected");
  await Promise.all([cluster.kill(1), cluster.kill(2)]);
  await reaches("no_leader");
  await cluster.kill(3);
  await reaches("unreachable");
  equal(await cluster.client().connectionState(), "unreachable");
  await cluster.heal();
  await reaches("connected");
  client.close();
  ok((await states.next()).done);
  await rejects(client.connectionState(), /CLOSED/);
});

// The node itself would end them only after 20 seconds.
scene("watches leave a node that is cut off", 3, async (cluster, client) => {
  const leader = await cluster.leader();
  const holder = await client.createLock("job", { limit: 1, ttlMs: 600_000 }).acquire();
  const waiter = client.lock("job", (lock) => lock.held, { limit: 1, ttlMs: 600_000, waitMs: 18_000 });
  await eventually(async () => (await client.count("lock/job\0queue/waiter/")).count);
  using copy = await client.localCopy("k");
  await using needsHistory = client.watch("k", { prev: true });
  await needsHistory.begun();
  await cluster.cut(leader);
  await holder.release();
  await copy.waitFor(await client.set("k", "new"), { timeoutMs: 15_000 });
  ok(await waiter);
  await cluster.heal();
  equal(`${(await next(needsHistory)).value}`, "new");
});

scene("a leader that is cut off is replaced", 3, async (cluster) => {
  const leader = await cluster.leader();
  await cluster.cut(leader);
  await eventually(async () => await cluster.leader() !== leader);
  await rejects(cluster.kill(4), /^Error: kill 4/);
});

test("nothing outlasts a test that is killed", async () => {
  const program = 'import { startCluster } from "raftbus/testing"; console.log((await startCluster()).directory);';
  const killed = spawn(process.execPath, ["--input-type=module", "-e", program], { detached: true });
  const directory = `${await once(killed.stdout, "data")}`.trim();
  ok(existsSync(directory));
  process.kill(-killed.pid, "SIGKILL");
  await eventually(() => !existsSync(directory));
});

test("a missing program is named", () => rejects(startCluster({ program: "/nonexistent" }), /set RAFTBUS_BIN/));

test("an error is built from its code", () => {
  const errors = ["NO_LEADER", "TIMEOUT"].map((code) => new RaftbusError(code));
  deepEqual(errors.map(({ code, executed }) => [code, executed]), [["NO_LEADER", "no"], ["TIMEOUT", "unknown"]]);
});
