// SPDX-License-Identifier: MPL-2.0
// lease: a lease that is kept alive.
// Owns: the requests that grant, renew and revoke it. Must not know: when they are sent.

import { CALL, checked } from "./arguments.js";
import type { Operations } from "./operations.js";
import { Claim } from "./renewal.js";
import { When } from "./txn.js";

/** How a lease is granted. */
export interface LeaseOptions {
  /** How long it outlasts a dead program. Default: 10,000. */
  ttlMs?: number;
  /** Limits the request that grants the lease. Default: that of the client. */
  timeoutMs?: number;
  /** Ends the waiting for it. */
  signal?: AbortSignal;
}

/** A lease that is renewed. Keys that are written with the option `lease` end with it. */
export class Lease {
  #claim: Claim;
  id = 0;
  /** Aborted when its keys may be gone. */
  readonly signal: AbortSignal;

  /** @internal */
  constructor(client: Operations, options?: LeaseOptions) {
    const { ttlMs = 10_000, timeoutMs, signal } = checked("lease", options, ["ttlMs", ...CALL]);
    this.#claim = new Claim(ttlMs, {
      name: () => this.id ? `lease ${this.id}` : "the lease",
      signal,
      take: async (signal) => {
        this.id = await this.#claim.attempt(
          () => client.grantLease(ttlMs, { timeoutMs }), (id) => id && client.revokeLease(id), signal);
      },
      renew: (signal) => client.renewLease(this.id, { signal }),
      giveBack: () => client.revokeLease(this.id),
      gone: "LEASE_EXPIRED",
      lost: "LEASE_EXPIRED",
    });
    this.signal = this.#claim.signal;
  }

  /** Whether the last renewal still lasts. */
  get alive(): boolean {
    return this.#claim.valid;
  }

  /** The condition for a transaction that the lease is still alive. */
  get guard(): When {
    return When.alive(this.id);
  }

  /** Obtains the lease, and renews it until revoke(). */
  async grant(...none: never[]): Promise<this> {
    if (none.length) throw new TypeError("grant() takes no options: pass them to createLease()");
    await this.#claim.begin();
    return this;
  }

  /** Ends the lease and deletes its keys. Throws LEASE_EXPIRED if it was lost before. */
  revoke(): Promise<void> {
    return this.#claim.end();
  }

  /** Revokes the lease, if it was granted, at the end of the scope of `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#claim.dispose();
  }

  /** @internal */
  during<T>(work: (lease: Lease) => T | Promise<T>): Promise<T> {
    return this.#claim.during(() => work(this));
  }
}
