// SPDX-License-Identifier: MPL-2.0
// client: what programs call.
// Owns: the locks and leases that it adds to the operations. Must not know: sockets, retries.

import { Lease, type LeaseOptions } from "./lease.js";
import { Lock, type LockOptions } from "./lock.js";
import { Operations } from "./operations.js";
import type { Data } from "./values.js";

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
    name: Data, work: (lock: Lock) => T | Promise<T>, options?: LockOptions,
  ): Promise<T> {
    if (typeof work !== "function") {
      throw new TypeError("lock() needs a function to run: otherwise use createLock().acquire()");
    }
    return this.createLock(name, options).during(work);
  }

  /** A lock for acquire() and release(). */
  createLock(name: Data, options?: LockOptions): Lock {
    return new Lock(this, name, options);
  }
}
