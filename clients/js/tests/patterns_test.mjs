// SPDX-License-Identifier: MPL-2.0
// patterns_test: elections and local copies.
// tests/system/client_libraries/clients_test.py runs this file against one node.

import { deepEqual, equal, ok, rejects, throws } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import nodeTest from "node:test";
import { Client, Op, Txn } from "raftbus";

function test(name, body) {
  nodeTest(name, { timeout: 60_000 }, async () => {
    using client = new Client({ timeoutMs: 30_000 });
    await body(client);
  });
}

const next = async (items) => (await items.next()).value;

async function nextSummary(updates) {
  const { changed, deleted } = await next(updates);
  return [changed.map(({ key, value }) => `${key}=${value}`), deleted.map(({ key }) => `${key}`)];
}

test("the next candidate leads after a loss", async (client) => {
  const election = client.election("boss");
  await using leaders = election.observe();
  equal(await next(leaders), null);
  const ann = await election.campaign("ann", { ttlMs: 3000 });
  deepEqual([`${await next(leaders)}`, `${await election.leader()}`], ["ann", "ann"]);
  await rejects(client.createLock("boss", { waitMs: 0 }).acquire(), /LOCK_HELD.*value=ann/);
  const value = Buffer.from("\xff value=bob", "latin1");
  const candidate = election.campaign(value);
  await next(client.watch("lock/boss", { after: ann.token })); // a renewal is no news to the observer
  await Promise.all([once(ann.signal, "abort"), client.delete("lock/boss")]);
  {
    await using bob = await candidate;
    ok(bob.token > ann.token);
    ok(!(await client.txn(new Txn(ann.guard))).succeeded && (await client.txn(new Txn(bob.guard))).succeeded);
    deepEqual(await next(leaders) ?? await next(leaders), value);
  }
  equal(await next(leaders), null);
});

test("a candidate's value must be small data", async (client) => {
  await rejects(client.election("refused").campaign(undefined), TypeError);
  await rejects(client.election("refused").campaign(Buffer.alloc(1025)), RangeError);
  throws(() => client.election("refused", { ttlMs: 1 }), TypeError);
});

test("a signal ends an observer", async (client) => {
  const stop = new AbortController();
  const leaders = client.election("quiet").observe({ signal: stop.signal });
  await next(leaders);
  await Promise.all([rejects(leaders.next(), { code: "ABORTED" }), client.noop().then(() => stop.abort())]);
});

test("updates begin with all items, and merge for a slow reader", async (client) => {
  await client.txn(new Txn().andThen(Op.set("a/1", "1"), Op.set("a/2", "2"), Op.set("a0", "outside")));
  using copy = await client.localCopy("a/");
  const before = copy.snapshot(), slow = copy.updates(), quick = copy.updates();
  for (const reader of [slow, quick]) deepEqual(await nextSummary(reader), [["a/1=1", "a/2=2"], []]);
  await client.txn(new Txn().andThen(Op.set("a/1", "new"), Op.set("a/3", "brief")));
  deepEqual(await nextSummary(quick), [["a/1=new", "a/3=brief"], []]);
  const { revision } = await client.txn(new Txn().andThen(Op.delete("a/2"), Op.delete("a/3")));
  deepEqual(await nextSummary(quick), [[], ["a/2", "a/3"]]);
  deepEqual(await nextSummary(slow), [["a/1=new"], ["a/2"]]);
  deepEqual([copy.revision, copy.get("a/2")], [revision, null]);
  deepEqual([[...before].map(({ key }) => `${key}`), `${before.get("a/1").value}`], [["a/1", "a/2"], "1"]);
  const rest = Array.fromAsync(quick);
  copy.close();
  deepEqual(await rest, []);
  throws(() => copy.get("a/1"), { code: "CLOSED" });
});

test("a copy repairs itself", async (client) => {
  for (const [prefix, endHistory] of [["c/", "compact(await client.noop())"], ["r/", "incarnate()"]]) {
    await client.txn(new Txn().andThen(...["changed", "deleted", "same"].map((key) => Op.set(prefix + key, "old"))));
    using copy = await client.localCopy(prefix);
    // The blocking call keeps the copy from seeing anything before its history is gone.
    execFileSync(process.execPath, ["--input-type=module", "-e", `import { Client, Op, Txn } from "raftbus";
      using client = new Client({ timeoutMs: 30_000 });
      await client.txn(new Txn().andThen(Op.set("${prefix}changed", "new"), Op.delete("${prefix}deleted")));
      await client.${endHistory};`]);
    const updates = copy.updates();
    await next(updates);
    deepEqual(await nextSummary(updates), [[`${prefix}changed=new`], [`${prefix}deleted`]]);
    await client.set(`${prefix}later`, "");
    deepEqual(await nextSummary(updates), [[`${prefix}later=`], []]);
  }
});

test("a reader never sees a part of a revision", async (client) => {
  using copy = await client.localCopy("t/");
  const writes = Array.from({ length: 30 }, (_, number) =>
    client.txn(new Txn().andThen(...Array.from({ length: 100 }, (_, key) => Op.set(`t/${key}`, number)))));
  const last = Math.max(...(await Promise.all(writes)).map(({ revision }) => revision));
  for await (const { revision, changed } of copy.updates()) {
    ok([0, 100].includes(changed.length) && changed.every((item) => item.revision === revision));
    if (revision === last) break;
  }
});

test("a copy whose client is closed fails", async (client) => {
  using copy = await client.localCopy("x/");
  client.close();
  await rejects(Array.fromAsync(copy.updates()), { code: "CLOSED" });
  throws(() => copy.snapshot(), { code: "CLOSED" });
});

test("a key outside the prefix of a copy is refused", async (client) => {
  using copy = await client.localCopy("config/");
  for (const items of [copy, copy.snapshot()]) {
    equal(items.get("config/absent"), null);
    throws(() => items.get("limit"), /outside the prefix/);
  }
});

test("only one worker takes a job", async (client) => {
  await client.set("job", "");
  equal((await Promise.all([1, 2, 3].map(() => client.take("job")))).filter(Boolean).length, 1);
  deepEqual((await client.txn(new Txn().andThen(Op.take("job")))).results, [null]);
});
