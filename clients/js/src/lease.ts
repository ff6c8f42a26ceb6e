// SPDX-License-Identifier: MPL-2.0
// lease: a lease that is kept alive.
// Owns: granting, renewing and revoking. Must not know: more of the client than its users do.

import type { Client } from "./client.js";
import { When } from "./txn.js";
import { failure, is, RaftbusError } from "./values.js";
import { now, sleep } from "./waiter.js";

/** A lease that is renewed. Keys that are written with `lease: lease.id` end with it. */
export class Lease {
  #certainUntil = 0;
  #end = new AbortController();
  id = 0;
  /** Aborted when its keys may be gone. */
  readonly signal: AbortSignal = this.#end.signal;

  /** @internal */
  constructor(private client: Client, private ttlMs: number) {}

  /** Whether the last renewal still lasts. */
  get alive(): boolean {
    return !this.signal.aborted && now() < this.#certainUntil;
  }

  /** The condition for a transaction that the lease is still alive. */
  get guard(): When {
    return When.alive(this.id);
  }

  /** @internal */
  async during<T>(work: (lease: Lease) => T | Promise<T>, signal?: AbortSignal): Promise<T> {
    const sent = now(); // counted from here, this client gives up before the cluster does
    this.id = await this.client.grantLease(this.ttlMs, { signal });
    this.#certainUntil = sent + this.ttlMs;
    if (!this.alive) {
      throw new RaftbusError(
        failure("LEASE_EXPIRED", "granting the lease took longer than it lasts"));
    }
    void this.#keep();
    let result: T, kept: boolean;
    try {
      result = await work(this);
    } finally {
      kept = await this.#revoke();
    }
    if (kept) return result;
    throw new RaftbusError(failure("LEASE_EXPIRED", `lease ${this.id} was lost in use`, "unknown"));
  }

  async #keep(): Promise<void> {
    while (this.alive) {
      const left = this.#certainUntil - now();
      const expiry = new AbortController();
      void sleep(left, expiry.signal).then(() => expiry.signal.aborted || this.#end.abort());
      await sleep(Math.max(left - this.ttlMs * 2 / 3, this.ttlMs / 30), this.signal);
      const sent = now();
      try {
        await this.client.renewLease(this.id, { signal: this.signal });
        if (this.alive) this.#certainUntil = sent + this.ttlMs; // it never becomes true again
      } catch (error) {
        if (is(error, "LEASE_EXPIRED", "CLOSED")) this.#end.abort();
      }
      expiry.abort();
    }
    this.#end.abort();
  }

  /** Whether it was alive to the end. A lease that is left behind expires. */
  async #revoke(): Promise<boolean> {
    const alive = this.alive;
    this.#end.abort();
    return this.client.revokeLease(this.id)
      .then(() => alive, (error) => alive && !is(error, "LEASE_EXPIRED"));
  }
}
