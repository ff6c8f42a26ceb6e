// SPDX-License-Identifier: MPL-2.0
// usage_test: the package as programs really use it: arguments in other forms, aborts, workers.
// tests/system/client_libraries/clients_test.py runs it against one node with authentication.

import { deepEqual, equal, match, ok, rejects, throws } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:net";
import os from "node:os";
import nodeTest from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { curveKeyPair } from "zeromq";
import { Client, Op, Txn, When } from "raftbus";
import { READS, REPEATABLE, SETTLING, WRITES } from "./node_modules/raftbus/dist/calls.js";
import { PASSING } from "./node_modules/raftbus/dist/nodes.js";
import { ZmtpTransport } from "./node_modules/raftbus/dist/zmtp_transport.js";

const SOURCE = new URL("../source/src/", import.meta.url);
const read = (file) => readFileSync(new URL(file, SOURCE), "utf8");

function test(name, body) {
  nodeTest(name, { timeout: 60_000 }, (t) => {
    const client = new Client({ timeoutMs: 30_000 });
    t.after(() => client.close());
    return body(client, t);
  });
}

/** Runs `body` in a worker, where it has `Client` and `report`. */
const inWorker = (body) => new Worker(`import("raftbus").then(async ({ Client }) => {
  const report = (value) => require("node:worker_threads").parentPort.postMessage(value);
  ${body} })`, { eval: true });

test("endpoints may be the first argument", async (_, t) => {
  const nowhere = `ipc://${process.cwd()}/nowhere`;
  for (const client of [new Client(nowhere), new Client([nowhere], { discover: false })]) {
    t.after(() => client.close());
    await rejects(client.noop({ timeoutMs: 20 }), { code: "UNREACHABLE", message: /nowhere/ });
  }
  throws(() => new Client({ hosts: nowhere }), /Did you mean endpoints/);
  throws(() => new Client([]), TypeError);
});

test("no argument is ignored", async (client) => {
  await rejects(client.set("refused", "v", { NX: true }), /Did you mean ifAbsent/);
  await rejects(client.set("refused", "v", { if_revision: 0 }), /Did you mean ifRevision/);
  await rejects(client.set("refused", "v", { ttl: 50 }), /Did you mean ttlMs/);
  for (const call of [
    () => client.set("refused", "v", 50), () => client.increment("refused", 1, { ifValue: "1" }),
    () => client.set("refused", "v", { lease: client.createLease() }),
    () => client.set("refused", "v", { timeoutMs: "soon" }), () => client.deleteRange(["refused"]),
    () => client.scan({ prefix: "", limit: 1 }).next(),
    () => client.set("refused", "v", { ifAbsent: true, ifValue: "v" }),
    () => client.request("SET", { key: "refused", value: "v", if_revision: undefined }),
    () => client.watch({ key: "k", after: 1 }), () => client.status({ at: "1,2" }),
    () => client.lock("refused"), () => client.lock({}, () => {}),
    () => client.lock("refused", () => {}, { wait: 0 }), () => client.lease(() => {}, { ttl: 1 }),
    () => Op.set("refused", "v", { ifRevision: 0 }), () => Op.delete("refused", { ifValue: "v" }),
    () => new Txn(Op.set("refused", "v")),
  ]) await rejects(async () => call(), TypeError, `${call}`);
  equal(await client.get("refused"), null);
  deepEqual(["a", "b"].map(Op.get), [Op.get("a"), Op.get("b")]);
});

test("results are valid arguments", async (client) => {
  const { value } = await client.increment("count", 7);
  equal((await client.increment("count", value)).value, 14n);
  await client.lease(async (lease) => {
    await client.set("count", value, { ifValue: 14, lease });
    ok((await client.txn(new Txn(When.value("count", value), When.alive(lease)))).succeeded);
    equal(await client.renewLease((await client.leases())[0]), 600_000);
  }, { ttlMs: 600_000 });
  equal(await client.get("count"), null);
  equal(await client.elect((await client.members())[0]), 1);
});

test("a result converts to its number or text", async (client) => {
  await client.set("converts/a", "41");
  equal(Number(await client.get("converts/a")), 41);
  ok(await client.increment("converts/a") > 41 && await client.count("converts/") > 0);
  deepEqual([+await client.deleteRange("converts/"), +await client.delete("converts/a")], [1, 0]);
});

test("a read may omit one bound", async (client) => {
  const keys = [Buffer.of(1, 1), Buffer.of(1, 2), Buffer.of(254, 1), Buffer.of(254, 2)];
  await Promise.all(keys.map((key) => client.set(key, "")));
  for (const [bound, found] of [[{ end: "\x02" }, keys.slice(0, 2)], [{ start: Buffer.of(254) }, keys.slice(2)]]) {
    deepEqual(await Array.fromAsync(client.scan(bound, { pageSize: 1 }), ({ key }) => key), found);
    equal((await client.count(bound)).count, 2);
  }
});

test("a watch that nobody reads ends with its signal, and return() ends a waiting loop", async (client) => {
  const watches = async () => (await client.request("KEEPALIVE")).watches;
  const stop = new AbortController();
  const unread = client.watch("quiet", { signal: stop.signal }), read = client.watch("quiet");
  await Promise.all([unread.begun(), read.begun()]);
  equal(await watches(), 2);
  const reading = Array.fromAsync(read);
  stop.abort();
  await read.return();
  deepEqual(await reading, []);
  while (await watches());
  await rejects(unread.next(), { code: "ABORTED" });
});

test("acquire and release, with a name in bytes", async (client) => {
  const lock = await client.createLock("job").acquire();
  const other = client.createLock(new TextEncoder().encode("job"), { waitMs: 0 });
  await rejects(other.acquire(), { code: "LOCK_HELD" });
  await lock.release();
  ok(!lock.held && (await other.acquire()).held && other.token > lock.token);
  await other.release();
  equal(await client.get("lock/job"), null);
});

test("using closes a client", async () => {
  let closed;
  {
    using client = new Client({ timeoutMs: 30_000 });
    ok(await client.noop());
    closed = client;
  }
  await rejects(closed.noop(), { code: "CLOSED" });
});

test("await using ends a lock and a lease before their client, also after an error", async (observer) => {
  const options = { ttlMs: 600_000 };
  await rejects(async () => {
    await using client = new Client({ timeoutMs: 30_000 });
    await using lease = await client.createLease(options).grant();
    await using lock = await client.createLock("scoped", options).acquire();
    await client.set("scoped", lock.token, { lease });
    throw new RangeError("the work failed");
  }, RangeError);
  equal(await observer.get("lock/scoped"), null);
  equal(await observer.get("scoped"), null);
});

test("await using reports a loss, and keeps the error of its block", async (client) => {
  await rejects(async () => {
    await using lease = await client.createLease().grant();
    await client.revokeLease(lease);
  }, { code: "LEASE_EXPIRED" });
  const failure = new Error("the work failed");
  const thrown = await (async () => {
    await using lock = await client.createLock("lost").acquire();
    await client.delete("lock/lost");
    throw failure;
  })().catch((error) => error);
  ok(thrown instanceof SuppressedError);
  equal(thrown.error.code, "LOCK_LOST");
  equal(thrown.suppressed, failure);
});

test("await using ignores what was never taken or is already given back", async (client) => {
  await using holder = await client.createLock("busy").acquire();
  await rejects(async () => {
    await using lease = client.createLease();
    await using lock = client.createLock("busy", { waitMs: 0 });
    await lock.acquire();
  }, { code: "LOCK_HELD" });
  ok(await client.get("lock/busy"));
  await holder.release();
});

test("await using reports a lock whose acquire() was forgotten", async (client) => {
  await rejects(async () => {
    await using lock = client.createLock("forgotten");
    equal(lock.held, false);
  }, /without its lock/);
});

test("a condition ifAbsent needs a value", async (client) => {
  await rejects(client.set("refused", "v", { ifAbsent: undefined }), /no condition/);
});

test("await using aborts an acquire or a grant that is still waiting", async (client) => {
  await using holder = await client.createLock("awaited").acquire();
  const aborted = [];
  {
    await using lock = client.createLock("awaited");
    await using lease = client.createLease({ ttlMs: 600_000 });
    aborted.push(rejects(lock.acquire(), { code: "ABORTED" }));
    await client.noop();
    aborted.push(rejects(lease.grant(), { code: "ABORTED" }));
  }
  await Promise.all(aborted);
  ok(holder.held);
  await client.noop();
  while ((await client.leases()).length) await nextTurn();
});

test("locks and leases take the timeout of any call", async (client) => {
  const options = { timeoutMs: 30_000 };
  await client.lease(() => client.lock("timed", async () => {
    await rejects(client.lock("timed", () => {}, { timeoutMs: 100 }), ({ code }) =>
      code === "LOCK_HELD" || code === "TIMEOUT");
  }, options), options);
});

test("quotas, settings and credentials have methods", async (client) => {
  const prefix = Buffer.from("q/");
  await client.setQuota(prefix, { keysMax: 1 });
  const from = await client.set("q/a", "1");
  deepEqual(await client.quotas(), [{ prefix, keysMax: 1, bytesMax: 0, keys: 1, bytes: 4 }]);
  await client.setConfig("value-bytes-max", 1000);
  await rejects(client.set("large", Buffer.alloc(1001)), { code: "TOO_LARGE" });
  await client.unsetConfig("value-bytes-max");
  await client.set("large", Buffer.alloc(1001));
  const { publicKey } = curveKeyPair();
  await client.changeKey({ action: "add", name: "app", publicKey, read: [prefix] });
  deepEqual((await client.keys()).names.find(({ name }) => name === "app").read, [prefix]);
  const { records } = await client.audit({ from, key: "q/a" });
  deepEqual(records.map(({ revision }) => revision), [from]);
});

test("a suspend counts against the time to live", async (client, t) => {
  const lock = await client.createLock("asleep", { ttlMs: 600_000 }).acquire();
  const lease = await client.createLease({ ttlMs: 600_000 }).grant();
  const { uptime } = os;
  os.uptime = () => uptime() + 3600;
  t.after(() => os.uptime = uptime);
  ok(!lock.held && !lease.alive);
  await Promise.all([once(lock.signal, "abort"), once(lease.signal, "abort")]);
  await rejects(lock.release(), { code: "LOCK_LOST" });
  await rejects(lease.revoke(), { code: "LEASE_EXPIRED" });
});

test("an abort leaves neither a lock nor a lease behind", async (client) => {
  await client.noop();
  const stop = new AbortController(), options = { ttlMs: 777_000, signal: stop.signal };
  const calls = [client.lock("aborted", () => {}, options), client.lease(() => {}, options)];
  stop.abort();
  await Promise.all(calls.map((call) => rejects(call, { code: "ABORTED" })));
  await client.noop();
  while (await client.get("lock/aborted") || (await client.leases()).length) await nextTurn();
});

test("a dropped client lets the program end, but not before its calls and watches", () => {
  const program = `import { Client } from "raftbus";
    setInterval(gc, 5).unref();
    const changes = new Client().watch({ key: "dropped" }, { after: await new Client().noop() });
    await new Client().set("dropped", "", { ttlMs: 100 });
    for await (const { event } of changes) if (event === "expire") break;
    console.log("expired");`;
  const output = execFileSync(process.execPath, ["--expose-gc", "--input-type=module", "-e", program],
    { timeout: 30_000 });
  equal(`${output}`, "expired\n");
});

test("a worker may end at any moment", async () => {
  const busy = `const client = new Client({ timeoutMs: 30_000 });
    await client.noop();
    for (let i = 0; i < 50; i++) (async () => { for (;;) await client.get("k"); })();
    await client.noop();`;
  const terminated = inWorker(`${busy} report("busy");`);
  await once(terminated, "message");
  equal(await terminated.terminate(), 1);
  deepEqual(await once(inWorker(`${busy} process.exit(7);`), "exit"), [7]);
  match(`${await once(inWorker(`${busy} throw new Error("uncaught");`), "error")}`, /uncaught/);
});

test("a worker moves large values with and without encryption", async () => {
  const plain = JSON.stringify({ endpoints: process.env.PLAIN_ENDPOINT, key: "none" });
  for (const options of ["{}", plain]) {
    const worker = inWorker(`const client = new Client({ timeoutMs: 30_000, ...${options} });
      const value = require("node:crypto").randomBytes(1 << 20);
      await client.set("worker", value);
      report(value.equals((await client.get("worker")).value));
      client.close();`);
    deepEqual(await Promise.all([once(worker, "message"), once(worker, "exit")]), [[true], [0]]);
  }
});

test("a worker names a missing key", async () => {
  const worker = inWorker(`const client = new Client({ key: "none", timeoutMs: 50 });
    let message = "";
    while (!message.includes("key")) message = await client.noop().catch((error) => error.message);
    report(message);
    client.close();`);
  match(`${await once(worker, "message")}`, /^UNREACHABLE.*the key may be missing or wrong/);
});

test("a long watch without a key needs no addon, and lets the event loop turn", async (client, t) => {
  const EVENTS = 10_000;
  const after = await client.noop();
  for (let first = 0; first < EVENTS; first += 500) {
    const steps = Array.from({ length: 500 }, (_, offset) => Op.set(`long/${offset}`, `${first + offset}`.padEnd(100)));
    await client.txn(new Txn().andThen(...steps));
  }
  const send = t.mock.method(ZmtpTransport.prototype, "send");
  await using plain = new Client({ endpoints: process.env.PLAIN_ENDPOINT, key: "none", discover: false });
  await using changes = plain.watch({ prefix: "long/" }, { after });
  let inThisTurn = 0; // the events since the event loop last turned
  for (let number = 0; number < EVENTS; number++) {
    const { value } = (await changes.next()).value;
    equal(Number(`${value}`), number);
    ok(value.buffer.byteLength < 1000, "a value retains no other replies");
    if (!inThisTurn++) setImmediate(() => inThisTurn = 0);
    ok(inThisTurn < 2000);
  }
  ok(send.mock.callCount() > 0);
});

test("a client without a key explains why it cannot connect", async (_, t) => {
  async function expectReason(endpoints, reason) {
    await using client = new Client({ endpoints, key: "none", timeoutMs: 50 });
    while (!reason.test(await client.noop().catch((error) => error.message))) t.signal.throwIfAborted();
  }
  async function serving(greet) {
    const server = createServer((socket) => greet(socket.on("error", () => {}).resume())).listen(0, "127.0.0.1");
    t.after(() => server.close());
    await once(server, "listening");
    return `127.0.0.1:${server.address().port}`;
  }
  await Promise.all([
    expectReason(`ipc://${process.cwd()}/nowhere`, /\(no connection\)/),
    expectReason(await serving((socket) => socket.end("HTTP/1.1 400".padEnd(100))), /\(the address is not a node's/),
    expectReason(await serving(() => {}), /no ZeroMQ handshake/),
  ]);
});

test("the transport in JavaScript bounds the size and duration of a handshake", async (_, t) => {
  const greeting = Buffer.alloc(64);
  greeting.write("\xff\0\0\0\0\0\0\0\0\x7f\x03\x01NULL", "latin1");
  // The server announces a command of this size, sends its beginning at once, and the rest very slowly.
  for (const [size, beginning, outcome] of [[4000, 4000, "up"], [5000, 5000, "down"], [4000, 6, "down"]]) {
    const head = Buffer.of(6, 0, 0, 0, 0, 0, 0, 0, 0);
    head.writeUInt32BE(size, 5);
    const server = createServer((socket) => {
      const trickle = setInterval(() => socket.write("x"), 100);
      socket.on("error", () => {}).on("close", () => clearInterval(trickle)).resume();
      socket.write(Buffer.concat([greeting, head, Buffer.from("\x05READY".padEnd(beginning))]));
    }).listen(`${process.cwd()}/slow-${size}-${beginning}`);
    t.after(() => server.close());
    await once(server, "listening");
    equal(await new Promise((resolve) => {
      const events = { up: () => resolve("up"), down: () => resolve("down") };
      const transport = new ZmtpTransport(`ipc://${server.address()}`, undefined, events);
      t.after(() => transport.close());
    }), outcome);
  }
});

test("no module imports itself through others", () => {
  const visit = (file, path) => {
    ok(!path.includes(file), `a cycle: ${[...path, file]}`);
    for (const [, name] of read(file).matchAll(/from "\.\/(\w+)\.js"/g)) {
      visit(`${name}.ts`, [...path, file]);
    }
  };
  for (const file of readdirSync(SOURCE)) visit(file, []);
});

test("the lists of operations and errors match the node", () => {
  const vectors = JSON.parse(readFileSync("protocol-vectors.json"));
  const names = (rows) => new Set(rows.map(({ name }) => name));
  const retried = (...ways) => names(vectors.operations.filter(({ retry }) => ways.includes(retry)));
  deepEqual(WRITES, retried("in_session").add("NOOP"));
  deepEqual(READS, retried("read"));
  deepEqual(REPEATABLE, retried("in_session", "read", "idempotent").add("NOOP"));
  const operations = names(vectors.operations);
  const methods = new Set(read("operations.ts").match(/(?<=")[A-Z-]+(?=")/g));
  deepEqual(operations.difference(methods), new Set(["CANCEL", "KEEPALIVE", "LOAD", "SESSION"]));
  deepEqual(SETTLING.union(PASSING).difference(names(vectors.errors)), new Set(["UNREACHABLE"]));
});
