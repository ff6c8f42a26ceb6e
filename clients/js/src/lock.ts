// SPDX-License-Identifier: MPL-2.0
// lock: locks, as docs/clients/coordination.md describes them and `raftbus lock` takes them.
// Owns: taking, renewing and giving back. Must not know: more of the client than its users do.

import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import type { Client, WriteOptions } from "./client.js";
import { When } from "./txn.js";
import { failure, is, RaftbusError } from "./values.js";
import { now, sleep, Waiter } from "./waiter.js";

const RETRY_AFTER_MS = 100;

/** How a lock is taken. */
export interface LockOptions {
  /** How long it outlasts a dead holder. Default: 10,000. */
  ttlMs?: number;
  /** LOCK_HELD is thrown if another holder keeps it for this long. Default: no limit. */
  waitMs?: number;
  /** Ends the waiting for it. */
  signal?: AbortSignal;
}

/** A lock that is held and renewed. */
export class Lock {
  #holder = `host=${hostname()} pid=${process.pid} id=${randomBytes(8).toString("hex")}`;
  #certainUntil = 0;
  #end = new AbortController();
  /** The fencing token: a later holder has a greater one. */
  token = 0;
  /** Aborted when the lock may be another's. */
  readonly signal: AbortSignal = this.#end.signal;

  /** @internal */
  constructor(private client: Client, private key: string, private ttlMs: number) {}

  /** Whether the last renewal still lasts. */
  get held(): boolean {
    return !this.signal.aborted && now() < this.#certainUntil;
  }

  /** The condition for a transaction that the lock is still held. */
  get guard(): When {
    return When.value(this.key, this.#holder);
  }

  /** @internal */
  async during<T>(work: (lock: Lock) => T | Promise<T>, options: LockOptions): Promise<T> {
    await this.#take(now() + (options.waitMs ?? Infinity), options.signal);
    if (!this.held) {
      throw new RaftbusError(failure("LOCK_LOST", `taking ${this.key} took longer than it lasts`));
    }
    void this.#keep();
    let result: T, kept: boolean;
    try {
      result = await work(this);
    } finally {
      kept = await this.#giveBack();
    }
    if (kept) return result;
    throw new RaftbusError(failure("LOCK_LOST", `${this.key} was lost while in use`, "unknown"));
  }

  async #write(options: WriteOptions): Promise<number> {
    const { client, key, ttlMs } = this;
    const sent = now();
    const revision = await client.set(key, this.#holder, { ...options, ttlMs });
    this.#certainUntil = sent + ttlMs;
    return revision;
  }

  async #take(deadline: number, signal?: AbortSignal): Promise<void> {
    while (!this.token) {
      try {
        this.token = await this.#write({ ifRevision: 0, signal });
      } catch (error) {
        if (!is(error, "CONDITION_FAILED")) throw error;
        if (now() >= deadline) {
          throw new RaftbusError(failure("LOCK_HELD", `${this.key} has another holder`));
        }
        await this.#untilFree(error.reply.revision, deadline, signal);
      }
    }
  }

  async #untilFree(after: number, deadline: number, signal?: AbortSignal): Promise<void> {
    const stop = new AbortController();
    const limit = new Waiter();
    void limit.wait(deadline - now(), signal).then(() => stop.abort());
    try {
      const changes = this.client.watch({ key: this.key }, { after, signal: stop.signal });
      for await (const { event } of changes) if (event !== "set") return;
    } catch (error) {
      if (!is(error, "COMPACTED", "BAD_REVISION", "ABORTED")) throw error;
      await sleep(RETRY_AFTER_MS, stop.signal);
    } finally {
      limit.wake();
    }
  }

  async #keep(): Promise<void> {
    while (this.held) {
      const left = this.#certainUntil - now();
      const expiry = setTimeout(() => this.#end.abort(), left);
      await sleep(Math.max(left - this.ttlMs * 2 / 3, this.ttlMs / 30), this.signal);
      await this.#write({ ifValue: this.#holder, signal: this.signal }).catch((error) => {
        if (is(error, "CONDITION_FAILED", "CLOSED")) this.#end.abort();
      });
      clearTimeout(expiry);
    }
    this.#end.abort();
  }

  /** Whether it was held to the end. A key that is left behind expires. */
  async #giveBack(): Promise<boolean> {
    const held = this.held;
    this.#end.abort();
    return this.client.delete(this.key, { ifValue: this.#holder })
      .then(() => held, (error) => held && !is(error, "CONDITION_FAILED"));
  }
}
