// SPDX-License-Identifier: MPL-2.0
// client: what programs call.
// Owns: the locks, leases, elections, registrations and local copies that it adds to the operations.
// Must not know: sockets, retries.

import { CALL, checked } from "./arguments.js";
import { Election } from "./election.js";
import { Lease, type LeaseOptions } from "./lease.js";
import { LocalCopy } from "./local_copy.js";
import { Lock, type LockMode, type LockOptions } from "./lock.js";
import type { ConnectionState } from "./nodes.js";
import { Operations } from "./operations.js";
import { Registration } from "./registration.js";
import { RaftbusError, type CallOptions, type Data, type Value } from "./values.js";

/** One cluster, for any number of calls at a time. Calls that fail throw a RaftbusError. */
export class Client extends Operations {
  /**
   * Keeps a new lease alive during `work`, then revokes it, and returns the result. Throws
   * LEASE_EXPIRED then if it was lost.
   */
  async lease<T>(work: (lease: Lease) => T | Promise<T>, options?: LeaseOptions): Promise<T> {
    if (typeof work !== "function") {
      throw new TypeError("lease() needs a function to run: otherwise use createLease().grant()");
    }
    return this.createLease(options).during(work);
  }

  /** A lease for grant() and revoke(). */
  createLease(options?: LeaseOptions): Lease {
    return new Lease(this, options);
  }

  /** Holds a lock during `work`, and returns its result. Throws LOCK_LOST then if it was lost. */
  async lock<T>(
    name: Data, work: (lock: Lock) => T | Promise<T>, options?: LockOptions & LockMode,
  ): Promise<T> {
    if (typeof work !== "function") {
      throw new TypeError("lock() needs a function to run: otherwise use createLock().acquire()");
    }
    return this.createLock(name, options).during(work);
  }

  /** A lock for acquire() and release(). */
  createLock(name: Data, options?: LockOptions & LockMode): Lock {
    return new Lock(this, name, options);
  }

  /** The election whose leader holds the lock `name`. */
  election(name: Data, ...none: never[]): Election {
    if (none.length) throw new TypeError("election() takes no options: pass them to campaign()");
    return new Election(this, name);
  }

  /**
   * Reads the keys with a prefix into memory, and keeps them current until the copy is closed. The
   * options apply to the first scan.
   */
  async localCopy(prefix: Data, options?: CallOptions): Promise<LocalCopy> {
    return new LocalCopy(this, { prefix }).open(checked("localCopy", options, CALL));
  }

  /**
   * Writes the key, and writes it again whenever it is lost, until the registration is closed. The key
   * outlasts a dead program by `ttlMs`.
   */
  async register(key: Data, value: Value, options?: LeaseOptions): Promise<Registration> {
    return new Registration(this, key, value).open(checked("register", options, ["ttlMs", ...CALL]));
  }

  /** A new client first tries its endpoints. */
  async connectionState(): Promise<ConnectionState> {
    for await (const state of this.nodes.states()) return state;
    throw new RaftbusError(this.nodes.whyNone());
  }

  /**
   * Yields connectionState() at once, and again at each change, until the client is closed. A slow
   * reader gets only the latest state.
   */
  connectionStates(options?: { signal?: AbortSignal }): AsyncGenerator<ConnectionState, void> {
    return this.nodes.states(checked("connectionStates", options, ["signal"]).signal);
  }
}
