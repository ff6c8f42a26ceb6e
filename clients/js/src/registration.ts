// SPDX-License-Identifier: MPL-2.0
// registration: a key that exists as long as the program runs.
// Owns: when the key is written again. Must not know: how a lease is renewed.

import { Lease, type LeaseOptions } from "./lease.js";
import { warn } from "./log.js";
import { PASSING } from "./nodes.js";
import type { Operations } from "./operations.js";
import { is, RaftbusError, type CallOptions, type Data, type Value } from "./values.js";
import { sleep } from "./waiter.js";
import { HISTORY_GONE } from "./watch.js";

const RETRY_AFTER_MS = 100;
const RETRY_AFTER_REFUSAL_MS = 1000;

/** A lease that cannot be revoked expires. */
const giveUp = (lease?: Lease) => lease?.revoke().catch(() => {});

/**
 * Keeps a key alive until close() or the end of the scope of `await using`.
 *
 * The registration has one lease at a time, and replaces it only after its loss. A lost lease is left
 * to expire, so readers see no deletion that the registration has caused itself.
 */
export class Registration {
  #client: Operations;
  #key: Data;
  #value: Value;
  #ttlMs?: number;
  #lease?: Lease;
  #keeping?: Promise<void>;
  #closing = new AbortController();

  /** @internal */
  constructor(client: Operations, key: Data, value: Value) {
    this.#client = client;
    this.#key = key;
    this.#value = value;
  }

  /** @internal The timeout and the signal apply to the first write. */
  async open({ ttlMs, ...call }: LeaseOptions): Promise<this> {
    this.#ttlMs = ttlMs;
    try {
      this.#keeping = this.#keep(await this.#write(call));
    } catch (error) {
      void giveUp(this.#lease);
      throw error;
    }
    return this;
  }

  /** Deletes the key, unless another program has overwritten it. During an outage, the key expires instead. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#keeping;
    await giveUp(this.#lease);
  }

  /** Calls close() at the end of the scope of `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #write(call: CallOptions): Promise<number> {
    if (!this.#lease?.alive) this.#lease = await new Lease(this.#client, { ...call, ttlMs: this.#ttlMs }).grant();
    try {
      return await this.#client.set(this.#key, this.#value, { ...call, lease: this.#lease });
    } catch (error) {
      if (is(error, "LEASE_EXPIRED")) void giveUp(this.#lease);
      throw error;
    }
  }

  async #keep(written: number): Promise<void> {
    const { signal } = this.#closing;
    let refused = false;
    for (let revision: number | undefined = written; !signal.aborted; revision = undefined) {
      try {
        revision ??= await this.#write({ signal });
        refused = false;
        await this.#untilDoubtful(revision);
      } catch (error) {
        if (!(error instanceof RaftbusError)) throw error;
        if (error.code === "CLOSED") return;
        if (!refused && !is(error, ...PASSING, ...HISTORY_GONE, "LEASE_EXPIRED", "ABORTED")) {
          refused = true;
          warn(`the registration of "${Buffer.from(this.#key)}" is refused, and keeps trying: ${error}`);
        }
      }
      await sleep(refused ? RETRY_AFTER_REFUSAL_MS : RETRY_AFTER_MS, signal);
    }
  }

  /**
   * Waits until the key is gone. A lost lease or a restore ends the wait with an error. Another
   * program's write is left alone, because the two would otherwise overwrite each other for ever.
   */
  async #untilDoubtful(after: number): Promise<void> {
    const signal = AbortSignal.any([this.#closing.signal, this.#lease!.signal]);
    for await (const { event } of this.#client.watch(this.#key, { after, signal })) {
      if (event !== "set") return;
    }
  }
}
