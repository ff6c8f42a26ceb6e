// SPDX-License-Identifier: MPL-2.0
// client_test: the package against the cluster and the lossy proxy of tests/system/client_libraries/clients_test.py.
// Owns: what the package promises, except across failing nodes, which is the torture's part.

import { deepEqual, equal, match, ok, rejects, throws } from "node:assert/strict";
import { once } from "node:events";
import nodeTest from "node:test";
import { Client, Op, Txn, When } from "raftbus";

const NODES = process.env.RAFTBUS_ENDPOINTS.split(",");
const PROXY = process.env.LOSSY_PROXY;

const bytes = (text) => Buffer.from(text, "latin1");
const times = (length, make) => Array.from({ length }, (_, i) => make(i));
const fails = (call, code, executed = "no") => rejects(call, { code, executed });

function test(name, body) {
  nodeTest(name, { timeout: 60_000 }, (t) => {
    const open = (options) => {
      const client = new Client({ timeoutMs: 30_000, ...options });
      t.after(() => client.close());
      return client;
    };
    const lossy = open({ endpoints: PROXY, key: "proxy.key", discover: false });
    return body({ client: open(), lossy, open });
  });
}

/** One field of the first `count` items. */
async function collect(items, field, count = Infinity) {
  const found = [];
  for await (const item of items) if (found.push(item[field]) === count) break;
  return found;
}

test("keys and conditions", async ({ client }) => {
  const key = bytes("k\xff");
  const revision = await client.set(key, "\0", { ifRevision: 0 });
  for (const condition of [{ ifRevision: 0 }, { ifValue: "" }]) {
    await fails(client.set(key, "", condition), "CONDITION_FAILED");
    await fails(client.delete(key, condition), "CONDITION_FAILED");
  }
  deepEqual(await client.get(key), { key, value: bytes("\0"), revision });
  ok((await client.delete(key)).found);
  equal(await client.get(key), null);
  await fails(client.set(key, Buffer.alloc(17 << 20)), "TOO_LARGE");
});

test("a value changes while its key keeps its lifetime", async ({ client }) => {
  const lease = await client.grantLease(600_000), keepTtl = true;
  await client.set("kept", "1", { lease });
  await client.set("kept", "2", { keepTtl });
  equal(`${(await client.swap("kept", "3", { keepTtl })).previous.value}`, "2");
  const { results } = await client.txn(new Txn().andThen(
    Op.set("kept", "4", { keepTtl }), Op.ttl("kept"), Op.set("kept", "5", { ttlMs: 90_000 }),
    Op.swap("kept", "6", { keepTtl }), Op.ttl("kept"), Op.ttl("never set")));
  equal(results[1].lease, lease);
  deepEqual(results.slice(4), [{ ttlMs: 90_000, lease: null }, null]);
  const { ttlMs } = await client.ttl("kept");
  ok(ttlMs > 0 && ttlMs <= 90_000);
  await client.set("kept", "7");
  deepEqual(await client.ttl("kept"), { ttlMs: null, lease: null });
  equal(await client.ttl("never set"), null);
  await client.revokeLease(lease);
});

test("an HTTP URL is an endpoint", async ({ open }) => {
  ok(await open({ endpoints: `${NODES[0].replace("tcp://", "http://")}/` }).noop());
  for (const url of ["https://host:1", "http://host:1/v3"]) throws(() => new Client(url), TypeError);
});

test("each step of a transaction has its result", async ({ client }) => {
  const { revision, results } = await client.txn(new Txn(When.present("x"), When.revision("x", 0))
    .otherwise(Op.set("x", "1"), Op.get("x"), Op.scan({ prefix: "x" }), Op.delete("x")));
  const item = { key: bytes("x"), value: bytes("1"), revision };
  const page = { items: [item], more: false, at: 0 };
  deepEqual(results, [revision, item, page, { revision, found: true }]);
});

test("steps on ranges, numbers and previous values", async ({ client }) => {
  const key = bytes("r/a"), prefix = "r/";
  const old = { key, value: bytes("1"), revision: await client.set(key, "1") };
  const lease = await client.grantLease(600_000);
  const all = [When.unchanged(prefix, old.revision), When.count(prefix, 1), When.alive(lease)];
  const { revision, results } = await client.txn(new Txn(...all).andThen(
    Op.swap(key, "2", { lease }), Op.increment(key, -5), Op.append(key, "0"),
    Op.setSequential(prefix, ""), Op.count({ prefix }),
    Op.scan({ prefix }, { limit: 1, reverse: true }), Op.take(key), Op.deleteRange({ prefix })));
  const item = { key, value: bytes("-30"), revision };
  deepEqual(results, [{ key, revision, previous: old }, { revision, value: -3n },
    { revision, size: 3 },
    { key: bytes(prefix + `${revision}`.padStart(16, "0")), revision, previous: null },
    { count: 2, at: 0 }, { items: [item], more: true, at: 0 }, { key, revision, previous: item },
    { revision, count: 1 }]);
  await client.revokeLease(lease);
  for (const condition of all) ok(!(await client.txn(new Txn(condition))).succeeded);
});

test("previous values, and the past", async ({ client }) => {
  await client.request("CONFIG", { name: "history-revisions", value: 1000 });
  const key = bytes("h");
  const one = await client.swap(key, "1");
  const two = await client.swap(key, "2", { ifRevision: one.revision });
  const gone = await client.take(key, { ifValue: "2" });
  const items = [one, two].map(({ revision }, i) => ({ key, value: bytes(`${i + 1}`), revision }));
  deepEqual([one.previous, two.previous, gone.previous], [null, ...items]);
  deepEqual(await client.get(key, { at: one.revision }), items[0]);
  const at = two.revision;
  deepEqual(await client.count({ prefix: key }, { at }), { count: 1, at });
  const { changes, more } = await client.history(key, { limit: 2 });
  deepEqual([changes.map(({ value }) => value), more], [[null, bytes("2")], true]);
  const deletes = client.watch({ key }, { after: one.revision - 1, prev: true, only: "delete" });
  deepEqual(await collect(deletes, "previous", 1), [items[1]]);
  await client.request("CONFIG", { name: "history-revisions" });
});

test("pages are of one revision unless told otherwise", async ({ client }) => {
  for (const [oneRevision, reverse] of [[true, false], [true, true], [false, true]]) {
    const written = await Promise.all(times(3, () => client.setSequential("v/", "")));
    const keys = written.map(({ key }) => key).sort(Buffer.compare);
    const items = client.scan({ prefix: "v/" }, { pageSize: 1, reverse, oneRevision });
    const { key } = (await items.next()).value;
    equal((await client.deleteRange({ prefix: "v/" })).count, 3);
    deepEqual([key, ...await collect(items, "key")],
      (reverse ? keys.reverse() : keys).slice(0, oneRevision ? 3 : 1));
  }
});

test("pages come from one node, though another one leads", async ({ client }) => {
  await Promise.all([client.set("w/1", ""), client.set("w/2", "")]);
  let status;
  while ((status = await client.status()).role !== "leader");
  const items = client.scan({ prefix: "w/" }, { pageSize: 1 });
  await items.next();
  while ((await client.status()).node === status.node) await client.elect(status.node % 3 + 1);
  await client.delete("w/2");
  deepEqual(await collect(items, "key"), [bytes("w/2")]);
});

test("leases are granted, renewed, listed and revoked", async ({ client }) => {
  const lease = await client.grantLease(600_000);
  await client.set("leased", "", { lease });
  equal(await client.renewLease(lease), 600_000);
  const { ttlMs, leftMs, keys } = (await client.leases()).find((one) => one.lease === lease);
  ok(leftMs > 0 && leftMs <= ttlMs && ttlMs === 600_000 && keys === 1);
  deepEqual(await client.renewLeases([lease, 2 ** 50]), [2 ** 50]);
  equal((await client.revokeLease(lease)).count, 1);
  await fails(client.set("leased", "", { lease }), "LEASE_EXPIRED");
});

test("a lease is kept alive until it is lost", async ({ client }) => {
  await fails(client.lease(async (lease) => {
    const after = await client.set("timer", "", { ttlMs: 3200 });
    await collect(client.watch({ key: "timer" }, { after }), "event", 1);
    ok(lease.alive && (await client.txn(new Txn(lease.guard))).succeeded);
    await Promise.all([once(lease.signal, "abort"), client.revokeLease(lease.id)]);
    ok(!lease.alive);
  }, { ttlMs: 3000 }), "LEASE_EXPIRED", "unknown");
});

test("a scan ends with its prefix", async ({ client }) => {
  const keys = ["s\xff", "s\xff\0", "s\xff\xff", "t", "\xff", "\xff".repeat(4096)].map(bytes);
  await Promise.all(keys.map((key) => client.set(key, "")));
  for (const found of [keys.slice(0, 3), keys.slice(4)]) {
    deepEqual(await collect(client.scan({ prefix: found[0] }, { pageSize: 1 }), "key"), found);
  }
});

test("a write is executed once, though thousands want to pass it", async ({ client, lossy }) => {
  await lossy.noop();
  const [revision, { value }, { size }] = await Promise.all([
    lossy.set("a/lost-once", "", { ifRevision: 0 }), lossy.increment("n/lost-once", -(2 ** 40)),
    lossy.append("p/lost-once", "abc"), ...times(2000, () => lossy.noop())]);
  deepEqual([value, size], [-(2n ** 40n), 3]);
  equal((await client.get("a/lost-once")).revision, revision);
});

test("a deadline, a signal and close say whether a write was sent", async ({ lossy }) => {
  await lossy.noop();
  await fails(lossy.set("b/lost", "", { timeoutMs: 10 }), "TIMEOUT", "unknown");
  const signal = AbortSignal.timeout(10);
  await Promise.all([fails(lossy.set("b/lost", "", { signal }), "ABORTED", "unknown"),
    fails(lossy.watch({ key: "quiet" }, { signal }).next(), "ABORTED")]);
  await fails(lossy.noop({ signal }), "ABORTED");
  await Promise.all([fails(lossy.set("b/lost", ""), "CLOSED", "unknown"),
    fails(lossy.watch({ key: "quiet" }).next(), "CLOSED"), lossy.close()]);
});

test("only a write without doubt moves to a new session", async ({ client, lossy }) => {
  const changes = client.watch({ key: "c/lost" }, { after: await client.noop() });
  const doubtful = fails(lossy.set("c/lost", ""), "SESSION_EXPIRED", "unknown");
  await changes.next();
  await client.incarnate();
  ok(await client.noop() > 2 ** 40);
  await doubtful;
  await fails(changes.next(), /BAD_REVISION|COMPACTED/);
});

test("a missing key is named", async ({ open }) => {
  const client = open({ endpoints: PROXY, timeoutMs: 50 });
  let said = "";
  while (!said.includes("the key may be missing or wrong")) { // until a handshake has failed
    said = await client.noop().catch((error) => error.message);
    match(said, /^UNREACHABLE.*executed: no/);
  }
  throws(() => open({ key: "package.json" }), /exactly one line .server/);
});

test("a watch fills gaps within a revision", async ({ client, lossy }) => {
  const keys = times(8, (i) => bytes(`g/${i}`));
  const { revision } = await client.txn(new Txn().andThen(...keys.map((key) => Op.set(key, ""))));
  deepEqual(await collect(lossy.watch({ prefix: "g/" }, { after: revision - 1 }), "key", 8), keys);
});

test("an unread watch is cancelled, and continues later", async ({ open }) => {
  const client = open({ endpoints: NODES[0], discover: false });
  const changes = client.watch({ key: "big" }, { after: await client.set("big", "") - 1 });
  await changes.next();
  const revisions = await Promise.all(times(10, () => client.set("big", Buffer.alloc(1 << 20))));
  while ((await client.request("KEEPALIVE")).watches);
  deepEqual(await collect(changes, "revision", 10), revisions.sort((a, b) => a - b));
  deepEqual(await collect(client.backup(NODES[0]), "offset"), [0, 1 << 20]);
});

test("a lock is renewed until it is lost", async ({ client }) => {
  await fails(client.lock("l", async (lock) => {
    await fails(client.lock("l", () => {}, { waitMs: 10 }), "LOCK_HELD");
    const changes = client.watch({ key: "lock/l" }, { after: lock.token });
    deepEqual(await collect(changes, "event", 1), ["set"]);
    await Promise.all([lock.held && once(lock.signal, "abort"), client.delete("lock/l")]);
    ok(!lock.held && !(await client.txn(new Txn(lock.guard))).succeeded);
  }, { ttlMs: 3000 }), "LOCK_LOST", "unknown");
});

test("holders take turns at a lock", async ({ client }) => {
  let newest = 0;
  await Promise.all(times(8, () => client.lock("turns", async ({ token }) => {
    ok(token > newest);
    newest = token;
    await client.noop();
    equal(newest, token);
  })));
});

test("versions, comparisons and nested transactions", async ({ client }) => {
  await client.setConfig("key-versions", 1);
  await client.setConfig("history-revisions", 10_000);
  equal(await client.grantLease(600_000, { id: 77 }), 77);
  const created = await client.set("v/a", "1");
  const revision = await client.set("v/a", "2", { lease: 77 });
  const plain = { key: bytes("v/a"), value: bytes("2"), revision };
  deepEqual(await client.get("v/a", { withVersion: true }), { ...plain, created, version: 2, lease: 77 });
  deepEqual(await collect(client.scan({ prefix: "v/" }, { withVersion: true }), "created"), [created]);
  deepEqual((await client.sortedKeys({ prefix: "v/" }, "version")).items.map((item) => item.version), [2]);
  deepEqual(await client.leaseKeys(77), [bytes("v/a")]);
  const range = { start: "v/", end: "v0" };
  const inner = new Txn(When.compare(range, "value", "<", "2")).otherwise(Op.get("v/a"));
  const outer = new Txn(When.compare({ key: "v/a" }, "version", ">", 1)).andThen(Op.txn(inner));
  deepEqual((await client.txn(outer)).results[0].results, [plain]);
  deepEqual(await collect(client.watch(range, { after: created - 1, withVersion: true }), "version", 2), [1, 2]);
  await client.compact(revision);
  await fails(client.get("v/a", { at: created }), "COMPACTED");
  await client.revokeLease(77);
});

test("the ops of the cluster", async ({ open }) => {
  const client = open({ endpoints: NODES[0] });
  for (const [i, at] of NODES.entries()) equal((await client.status({ at })).node, i + 1);
  ok(await client.elect((await client.heartbeat()).leader) > 0);
  equal((await client.log({ limit: 1 })).entries.length, 1);
  ok(await client.snapshot(NODES[0]) > 0);
  equal((await client.demoteMember(3, { learner: true }))[2].kind, "learner");
  equal((await client.promoteMember(3))[2].kind, "voter");
  await client.addMember(9, { peer: "tcp://127.0.0.1:1", client: "tcp://127.0.0.1:2" });
  match((await client.updateMember(9, { peer: "tcp://127.0.0.1:3" }))[3].peer, /:3$/);
  equal((await client.removeMember(9)).length, 3);
  equal((await client.members())[0].client, NODES[0]);
});
