// SPDX-License-Identifier: MPL-2.0
// lock: locks, as docs/clients/coordination.md describes them and `raftbus lock` takes them.
// Owns: waiting for a lock, and the requests on its key. Must not know: when it is renewed.

import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { CALL, checked, lockKey } from "./arguments.js";
import type { Operations } from "./operations.js";
import { Claim } from "./renewal.js";
import { When } from "./txn.js";
import { failure, is, RaftbusError, type CallOptions, type Data } from "./values.js";
import { now, sleep, Waiter } from "./waiter.js";
import { HISTORY_GONE } from "./watch.js";

const RETRY_AFTER_MS = 100;
const DEFAULT_TTL_MIN_MS = 10_000;
// A renewal is due after a third of the TTL, so the rest covers two failovers.
const FAILOVERS_PER_TTL = 3;
const HOLDER_TIMEOUT_MS = 2000; // by which reading the holder's name may delay LOCK_HELD
const HOLDER_BYTES_MAX = 200; // in a message

/** How a lock is taken. */
export interface LockOptions {
  /** How long it outlasts a dead holder. Default: 10,000, or more if a failover takes longer. */
  ttlMs?: number;
  /** LOCK_HELD is thrown if another holder keeps it for this long. Default: `timeoutMs`, if set. */
  waitMs?: number;
  /** Limits each request that takes the lock. Default: that of the client. */
  timeoutMs?: number;
  /** Ends the waiting for it. */
  signal?: AbortSignal;
}

function newHolder(suffix: Buffer): Buffer {
  const description = `host=${hostname()} pid=${process.pid} id=${randomBytes(8).toString("hex")}`;
  return Buffer.concat([Buffer.from(description), suffix]);
}

/** A lock that is held and renewed. */
export class Lock {
  #client: Operations;
  #key: Data;
  #suffix: Buffer; // follows the unique part of the key's value
  #holder: Buffer;
  #claim: Claim;
  #timeline?: number; // the number of the timeline in which the lock was taken
  /** The fencing token: a later holder has a greater one. */
  token = 0;
  /** Aborted when the lock may be another's, which includes every restore or recovery of the cluster. */
  readonly signal: AbortSignal;

  /** @internal */
  constructor(client: Operations, name: Data, options?: LockOptions, suffix = Buffer.alloc(0)) {
    const { ttlMs, timeoutMs, waitMs = timeoutMs ?? Infinity, signal } =
      checked("lock", options, ["ttlMs", "waitMs", ...CALL]);
    const key = this.#key = lockKey(name);
    this.#client = client;
    this.#suffix = suffix;
    this.#holder = newHolder(suffix);
    this.#claim = new Claim(ttlMs ?? DEFAULT_TTL_MIN_MS, {
      name: () => `${key}`,
      signal,
      take: async (signal) => {
        const deadline = now() + waitMs;
        this.#claim.ttlMs = ttlMs ?? await this.#defaultTtlMs({ timeoutMs, signal });
        await this.#take(deadline, { timeoutMs, signal });
      },
      renew: (signal) => client.renewKey(key, this.#holder, this.#claim.ttlMs, signal),
      giveBack: () => client.delete(key, { ifValue: this.#holder }),
      isVoid: () => this.#timeline !== client.nodes.timeline.number,
      gone: "CONDITION_FAILED",
      lost: "LOCK_LOST",
    });
    this.signal = this.#claim.signal;
  }

  /** Whether the last renewal still lasts. */
  get held(): boolean {
    return this.#claim.valid;
  }

  /** The condition for a transaction that the lock is still held. */
  get guard(): When {
    return When.value(this.#key, this.#holder);
  }

  /** Takes the lock, and renews it until release(). Throws LOCK_HELD after `waitMs`. */
  async acquire(...none: never[]): Promise<this> {
    if (none.length) throw new TypeError("acquire() takes no options: pass them to createLock()");
    await this.#claim.begin();
    return this;
  }

  /** Gives the lock back. Throws LOCK_LOST if it was lost before. */
  release(): Promise<void> {
    return this.#claim.end();
  }

  /** Releases the lock at the end of the scope of `await using`. Throws if acquire() was forgotten. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#claim.attempted) {
      throw new TypeError("the block has run without its lock: write await client.createLock(name).acquire()");
    }
    return this.#claim.dispose();
  }

  /** @internal */
  during<T>(work: (lock: Lock) => T | Promise<T>): Promise<T> {
    return this.#claim.during(() => work(this));
  }

  async #defaultTtlMs(options: CallOptions): Promise<number> {
    const { nodes } = this.#client;
    if (!nodes.pick()) await this.#client.status(options); // a node that answers has reported its election timeout
    return Math.max(DEFAULT_TTL_MIN_MS, Math.ceil(FAILOVERS_PER_TTL * nodes.failoverWaitMs()));
  }

  async #take(deadline: number, { timeoutMs, signal }: CallOptions): Promise<void> {
    const client = this.#client, key = this.#key, holder = this.#holder;
    const { ttlMs } = this.#claim;
    const undo = () => client.delete(key, { ifValue: holder });
    while (!this.token) {
      try {
        const token = await this.#claim.attempt(
          () => client.set(key, holder, { ifAbsent: true, ttlMs, timeoutMs }), undo, signal);
        this.#timeline = client.nodes.timeline.number;
        if (this.#claim.renewalIsDue) await this.#renewAtOnce(undo, signal);
        this.token = token;
      } catch (error) {
        if (!is(error, "CONDITION_FAILED")) {
          this.#holder = newHolder(this.#suffix); // a late undo must not delete the key of the next acquire()
          throw error;
        }
        if (now() >= deadline) {
          throw new RaftbusError(failure("LOCK_HELD", await this.#describeHolder(signal)));
        }
        await this.#untilFree(error.reply.revision, deadline, signal);
      }
    }
  }

  /** After a long wait in a queue, little of the TTL is certain. A failure makes the lock void. */
  async #renewAtOnce(undo: () => unknown, signal?: AbortSignal): Promise<void> {
    try {
      await this.#claim.attempt(() => this.#client.renewKey(this.#key, this.#holder, this.#claim.ttlMs), undo, signal);
    } catch (error) {
      if (is(error, "ABORTED")) throw error;
      this.#timeline = undefined;
    }
  }

  async #describeHolder(signal?: AbortSignal): Promise<string> {
    const item = await this.#client.get(this.#key, { timeoutMs: HOLDER_TIMEOUT_MS, signal }).catch(() => null);
    if (!item) return `${this.#key} had another holder`;
    return `${this.#key} is held by ${item.value.subarray(0, HOLDER_BYTES_MAX)}`;
  }

  async #untilFree(after: number, deadline: number, signal?: AbortSignal): Promise<void> {
    const stop = new AbortController();
    const limit = new Waiter();
    void limit.wait(deadline - now(), signal).then(() => stop.abort());
    try {
      const changes = this.#client.watch(this.#key, { after, signal: stop.signal });
      for await (const { event } of changes) if (event !== "set") return;
    } catch (error) {
      if (!is(error, ...HISTORY_GONE, "ABORTED")) throw error;
      await sleep(RETRY_AFTER_MS, stop.signal);
    } finally {
      limit.wake();
    }
  }
}
