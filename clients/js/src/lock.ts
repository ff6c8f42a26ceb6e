// SPDX-License-Identifier: MPL-2.0
// lock: locks, as docs/clients/coordination.md describes them and `raftbus lock` takes them.
// Owns: the order of a contender's steps. Must not know: their requests, or when a lock is renewed.

import { CALL, checked, lockKey } from "./arguments.js";
import { Contender, COURTESY_TIMEOUT_MS } from "./contender.js";
import { chosenMode, type Mode } from "./lock_state.js";
import type { Operations } from "./operations.js";
import { Claim, UNDO_TIMEOUT_MS } from "./renewal.js";
import type { When } from "./txn.js";
import { failure, is, RaftbusError, type CallOptions, type Data } from "./values.js";
import { now, settled } from "./waiter.js";

const DEFAULT_TTL_MIN_MS = 10_000;
// A renewal is due after a third of the TTL, so the rest covers two failovers.
const FAILOVERS_PER_TTL = 3;
const ATTEMPTS_BEFORE_QUEUE = 2; // Among brief holders, a contender without a place could lose every race.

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

/** With one of these options, the waiters of a lock are served in order. */
export interface LockMode {
  /** Makes the lock a semaphore for this many holders. */
  limit?: number;
  /** Makes the lock the read lock of a read-write lock, whose writers pass `limit: 1`. */
  shared?: boolean;
}

/** The options of every lock, which an election also takes. */
export const LOCK = ["ttlMs", "waitMs", ...CALL];

/** A lock that is held and renewed. */
export class Lock {
  #client: Operations;
  #key: Data;
  #mode: Mode;
  #newContender: () => Contender;
  #contender: Contender;
  #claim: Claim;
  #timeline?: number; // the number of the timeline in which the lock was taken
  /** The fencing token: a later holder has a greater one. */
  token = 0;
  /** Aborted when the lock may be another's, which includes every restore or recovery of the cluster. */
  readonly signal: AbortSignal;

  /** @internal `suffix` follows the unique part of the holder's value. */
  constructor(client: Operations, name: Data, options?: LockOptions & LockMode, suffix = Buffer.alloc(0)) {
    const { ttlMs, timeoutMs, waitMs = timeoutMs ?? Infinity, signal, limit, shared } =
      checked("lock", options, [...LOCK, "limit", "shared"]);
    if (ttlMs !== undefined && !(ttlMs > 0 && ttlMs < Infinity)) {
      throw new RangeError(`ttlMs must be a finite time above 0, not ${ttlMs}: omit it for the default`);
    }
    const key = this.#key = lockKey(name);
    this.#client = client;
    this.#mode = chosenMode(limit, shared);
    this.#newContender = () => new Contender(client, key, this.#mode, suffix, timeoutMs);
    this.#contender = this.#newContender();
    this.#claim = new Claim(ttlMs ?? DEFAULT_TTL_MIN_MS, {
      name: () => `${key}`,
      signal,
      take: async (signal) => {
        const deadline = now() + waitMs;
        this.#claim.ttlMs = ttlMs ?? await this.#defaultTtlMs({ timeoutMs, signal });
        await this.#take(deadline, signal);
      },
      renew: (signal) => this.#contender.renew(this.#claim.ttlMs, signal),
      giveBack: () => this.#contender.release(),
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
    return this.#contender.guard;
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

  async #take(deadline: number, signal: AbortSignal): Promise<void> {
    const contender = this.#contender;
    const admitted = await this.#contend(contender, deadline, signal).catch(async (error) => {
      await this.#withdraw(contender, signal.aborted ? UNDO_TIMEOUT_MS : COURTESY_TIMEOUT_MS);
      throw error;
    });
    if (!admitted) {
      await this.#withdraw(contender, COURTESY_TIMEOUT_MS);
      throw new RaftbusError(failure("LOCK_HELD", `${this.#key} ${await contender.describeObstacle(signal)}`));
    }
    this.token = contender.token;
  }

  /** Returns false if the deadline passes before the admission. */
  async #contend(contender: Contender, deadline: number, signal: AbortSignal): Promise<boolean> {
    const { ttlMs } = this.#claim;
    const undo = () => contender.leave().then(() => contender.release());
    const attempt = <T>(request: () => Promise<T>) => this.#claim.attempt(request, undo, signal);
    let state = await contender.read(signal);
    let attempts = 0;
    while (!contender.token) {
      const other = state.disagreeingMode(this.#mode);
      if (other) {
        throw new RaftbusError(failure("BAD_REQUEST", `${this.#key} is held with ${other}, but this client asks for ` +
          `${this.#mode.name}: give all its users the same limit`));
      }
      const late = now() >= deadline;
      const keepsLosing = attempts >= ATTEMPTS_BEFORE_QUEUE && !late && contender.mustEnqueue(state);
      if (state.admits(this.#mode) && !keepsLosing) {
        attempts++;
        state = await attempt(() => contender.enter(state, ttlMs));
      } else if (late) {
        return false;
      } else if (contender.mustEnqueue(state)) {
        state = await attempt(() => contender.enqueue(ttlMs));
      } else {
        if (!await contender.wait(state, deadline, signal)) return false;
        state = await contender.read(signal);
      }
    }
    this.#timeline = this.#client.nodes.timeline.number;
    // After a slow admission, little of the TTL is certain. A failure makes the lock void.
    if (this.#claim.renewalIsDue) {
      await attempt(() => contender.renew(ttlMs)).catch((error) => {
        this.#timeline = undefined;
        if (is(error, "ABORTED")) throw error;
      });
    }
    return true;
  }

  #withdraw(contender: Contender, patienceMs: number): Promise<void> {
    this.#contender = this.#newContender(); // a late undo must not delete a key of the next acquire()
    return settled(contender.leave(), patienceMs);
  }
}
