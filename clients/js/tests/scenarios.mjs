// SPDX-License-Identifier: MPL-2.0
// scenarios: JavaScript's part of tests/system/client_libraries/scenarios.py, which describes the steps.

import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, Op, RaftbusError, Txn, When } from "raftbus";

using client = new Client({ timeoutMs: 60_000 });

const print = (value) => console.log(`${value}`);
const printState = (lock) => print(lock.held ? "held" : "lost");
const acquire = (name, options) => client.createLock(name, options).acquire();

async function pause() {
  const [line] = await once(process.stdin.resume(), "data");
  process.stdin.pause();
  return `${line}`.trim();
}

async function loss(lock) {
  if (!lock.signal.aborted) await once(lock.signal, "abort");
}

async function printOutcome(call) {
  try {
    await call();
    print("ok");
  } catch (error) {
    if (error instanceof RaftbusError) print(error.code);
    else if (error instanceof TypeError) print("refused");
    else throw error;
  }
}

async function printFailure(call) {
  print(await call.then(() => "no failure", (error) => `${error.code} ${error.reply.message}`));
}

async function holdDuringPause() {
  await using lock = await acquire("job", { ttlMs: 600_000 });
  print("held");
  await pause();
  printState(lock);
}

async function untilTrue(call) {
  while (!await Promise.try(call).catch((error) => error instanceof RaftbusError ? false : Promise.reject(error))) {
    await sleep(100);
  }
}

const scenarios = {
  async application() {
    const key = "shop/js";
    let lock = await acquire(key, { ttlMs: 600_000 });
    let changes = client.watch(key);
    await changes.begun();
    using copy = await client.localCopy("shop/");
    print("ready");
    for await (const value of createInterface(process.stdin)) {
      for (let seen = false; !seen;) {
        await untilTrue(() => client.set(key, value));
        try {
          while (!seen) seen = `${(await changes.next()).value.value}` === value;
        } catch (error) {
          print(error.code);
          changes = client.watch(key);
        }
      }
      await untilTrue(() => `${copy.get(key)}` === value);
      if (!lock.held) {
        print("lost");
        await lock.release().catch(() => {});
        lock = await acquire(key, { ttlMs: 600_000 });
      }
      print("works");
    }
  },

  async contender() {
    const [mode, ttlMs, waitMs] = (await pause()).split(" ");
    const options = { limit: mode.split("=")[1], shared: mode === "shared", ttlMs };
    const lock = await acquire("job", waitMs === "-1" ? options : { ...options, waitMs })
      .catch((error) => print(`${error.code} ${error.reply.message}`));
    if (!lock) return;
    print(`held ${lock.token}`);
    if (await pause() === "loss") await loss(lock);
    await printOutcome(() => lock.release());
  },

  async crowd() {
    async function hold() {
      print("held");
      await pause();
    }
    const length = Number(await pause());
    await Promise.all(Array.from({ length }, () => client.lock("job", hold, { limit: 1, ttlMs: 600_000 })));
  },

  async registration() {
    const registration = await client.register("web/a", "up", { ttlMs: 600_000 });
    print("ready");
    await pause();
    await registration.close();
    print("closed");
  },

  async empty_prefix_deletes_nothing() {
    await printOutcome(() => client.deleteRange(""));
    const nested = new Txn(When.present("absent")).otherwise(Op.deleteRange({ prefix: Buffer.alloc(0) }));
    await printOutcome(() => client.txn(new Txn().andThen(Op.txn(nested))));
    await pause();
    await printOutcome(() => client.deleteRange({ all: true }));
  },

  async lock_outlasts_own_writes() {
    const lock = await acquire("job", { ttlMs: 4000 });
    await Promise.all(Array.from({ length: 1500 }, (_, n) => client.set(`row/${n}`, "~".repeat(10_000))));
    printState(lock);
    await printOutcome(() => lock.release());
  },

  async slow_acquisition_and_release() {
    await client.noop();
    print("ready");
    await pause();
    const lock = await acquire("job", { ttlMs: 3000 });
    printState(lock);
    await pause();
    await printOutcome(() => lock.release());
  },

  async default_ttl_follows_failover() {
    await using _default = await acquire("default");
    await using _explicit = await acquire("explicit", { ttlMs: 60_000 });
    print("held");
    await pause();
  },

  async lock_excludes_raw_holder() {
    await printFailure(acquire("job", { waitMs: 0 }));
    await using _lock = await acquire("job");
    print("held");
    await pause();
  },

  async restore_ends_lock() {
    const lock = await acquire("job", { ttlMs: 600_000 });
    print("held");
    await loss(lock);
    printState(lock);
    await printOutcome(() => lock.release());
  },

  async lock_after_restore_holds() {
    await client.set("k", "1");
    print("ready");
    await pause();
    await holdDuringPause();
  },

  async ordering_refuses_number() {
    const compare = (relation, operand) => client.txn(new Txn(When.compare({ key: "n" }, "value", relation, operand)));
    await client.set("n", "9");
    await printOutcome(() => compare("<", 10));
    await printOutcome(() => compare(">", 10n));
    print((await compare("=", 9)).succeeded);
    print((await compare("<", "10")).succeeded);
  },

  async condition_without_value() {
    await printOutcome(() => client.set("k", "v", { ifRevision: undefined }));
    await printOutcome(() => client.set("k", "v", { ifValue: null }));
    await printOutcome(() => client.delete("k", { ifRevision: null }));
    await printOutcome(() => client.delete("k", { ifValue: undefined }));
  },

  async watch_starts_at_its_call() {
    for (let n = 0; n < 20; n++) {
      await using changes = client.watch(`k/${n}`);
      await client.set(`k/${n}`, "first");
      await client.set(`k/${n}`, "second");
      print((await changes.next()).value.value);
    }
  },

  async client_stays_with_its_cluster() {
    await client.set("k", "mine");
    print("ready");
    await pause();
    await printFailure(client.get("k", { timeoutMs: 3000 }));
    await pause();
    print((await client.get("k")).value);
  },

  async client_follows_successor() {
    const lock = await acquire("job", { ttlMs: 600_000 });
    const changes = client.watch("k");
    await client.noop(); // A write waits until the watch has begun.
    print("ready");
    await loss(lock);
    printState(lock);
    await printOutcome(() => changes.next());
    await printOutcome(() => client.set("k", "moved"));
  },

  async client_precedes_its_cluster() {
    await printOutcome(() => client.status());
    await holdDuringPause();
  },

  async scan_has_limit() {
    for (const options of [{ limit: 3 }, { limit: 3, pageSize: 2 }, { limit: 2, reverse: true }, { limit: 100 }]) {
      const items = await Array.fromAsync(client.scan("p/", options));
      print(items.map(({ key }) => key).join(" "));
    }
  },

  async set_if_absent() {
    await printOutcome(() => client.set("k", "first", { ifAbsent: true }));
    await printOutcome(() => client.set("k", "second", { ifAbsent: true }));
    print((await client.get("k")).value);
  },

  async wrong_port_is_not_blamed_on_key() {
    await printFailure(client.get("k", { timeoutMs: 2000 }));
  },
};

await scenarios[process.argv[2]]();
process.stdin.destroy();
