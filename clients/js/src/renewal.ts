// SPDX-License-Identifier: MPL-2.0
// renewal: what locks and leases have in common: a claim with a time to live that is renewed.
// Owns: the claim's life cycle, the renewal loop and its clock. Must not know: the requests.

import os from "node:os";
import { ABORTED, failure, is, RaftbusError } from "./values.js";
import { now, settled, Waiter } from "./waiter.js";

const CLOCK_CHECK_INTERVAL_MS = 250; // timers stop during a suspend
export const UNDO_TIMEOUT_MS = 250; // by which giving a claim back may delay an abort
const UPTIME_ERROR_MS = process.platform === "linux" ? 0 : 1000; // elsewhere it may count seconds

/** Returns a function that counts milliseconds from now, including those of a suspend. */
function stopwatch(): () => number {
  const started = now(), uptime = os.uptime();
  return () => Math.max(now() - started, (os.uptime() - uptime) * 1000 - UPTIME_ERROR_MS);
}

/** The requests and error codes of one kind of claim. */
export interface Terms {
  /** The claim's name in messages. */
  name(): string;
  /** Obtains the claim through `Claim.attempt`, unless the signal is aborted first. */
  take(signal: AbortSignal): Promise<void>;
  /** The caller's signal, which ends the wait for the claim. */
  signal?: AbortSignal;
  renew(signal: AbortSignal): Promise<unknown>;
  giveBack(): Promise<unknown>;
  /** Whether the claim is lost, although a renewal might succeed. */
  isVoid?(): boolean;
  /** The code with which a node refuses a claim that no longer exists. */
  gone: string;
  /** The code with which the client reports a lost claim. */
  lost: string;
}

export class Claim {
  #state: "new" | "taking" | "taken" | "given back" = "new";
  // The age counts from before the last successful request was sent, so the client gives up first.
  #age = () => Infinity;
  #taking?: Promise<void>; // the last call of Terms.take
  #end = new AbortController();
  /** Aborted when the claim is lost or given back. */
  readonly signal: AbortSignal = this.#end.signal;

  /** `ttlMs` may change until the claim is taken. */
  constructor(public ttlMs: number, private terms: Terms) {}

  get valid(): boolean {
    return !this.signal.aborted && this.#age() < this.ttlMs && !this.terms.isVoid?.();
  }

  get renewalIsDue(): boolean {
    return this.#age() >= this.ttlMs / 3;
  }

  /** Whether begin() was ever called. */
  get attempted(): boolean {
    return this.#taking !== undefined;
  }

  async begin(): Promise<void> {
    const { terms } = this;
    if (this.#state !== "new") throw new TypeError(`${terms.name()} is used once: create another`);
    this.#state = "taking";
    try {
      this.#taking = terms.take(terms.signal ? AbortSignal.any([terms.signal, this.signal]) : this.signal);
      await this.#taking;
    } catch (error) {
      this.#state = "new";
      throw error;
    }
    this.#state = "taken";
    if (this.valid) return void this.#keepRenewing();
    await this.#giveBack();
    throw new RaftbusError(failure(terms.lost, `taking ${terms.name()} took longer than its ttl`));
  }

  /**
   * Sends the request that takes the claim. If the caller cannot learn of a success, `undo` is
   * called with the request's result, or without one if the outcome is unknown.
   */
  async attempt<T>(request: () => Promise<T>, undo: (result?: T) => unknown, signal?: AbortSignal): Promise<T> {
    if (signal?.aborted) throw new RaftbusError(ABORTED);
    const age = stopwatch(), attempt = request();
    if (signal) await settled(attempt, Infinity, signal);
    try {
      if (signal?.aborted) throw new RaftbusError({ ...ABORTED, executed: "unknown" });
      const result = await attempt;
      this.#age = age;
      return result;
    } catch (error) {
      const undoing = attempt.then(undo, ({ executed }) => executed === "unknown" && undo());
      await settled(undoing, UNDO_TIMEOUT_MS);
      throw error;
    }
  }

  /** Gives the claim back, and throws if it was lost before. */
  async end(): Promise<void> {
    const { terms } = this;
    if (this.#state === "given back") return;
    if (this.#state !== "taken") throw new TypeError(`${terms.name()} has not been taken`);
    if (await this.#giveBack()) return;
    throw new RaftbusError(failure(terms.lost, `${terms.name()} was lost while in use`, "unknown"));
  }

  /** As end(), but accepts a claim that has not been taken, and aborts one that is being taken. */
  async dispose(): Promise<void> {
    if (this.#state === "taken") return this.end();
    if (this.#state !== "taking") return;
    this.#end.abort();
    await this.#taking?.catch(() => {}); // begin() reports the error
  }

  /** Keeps the claim during `work`. An error of `work` takes precedence over a loss. */
  async during<T>(work: () => T | Promise<T>): Promise<T> {
    await this.begin();
    let result: T;
    try {
      result = await work();
    } catch (error) {
      await this.end().catch(() => {});
      throw error;
    }
    await this.end();
    return result;
  }

  /**
   * Returns whether the claim was valid to the end. A claim that is left behind expires. A request
   * that has waited beyond the time to live proves no loss, because the renewals end here.
   */
  async #giveBack(): Promise<boolean> {
    const { valid, terms } = this;
    this.#state = "given back";
    this.#end.abort();
    const provesLoss = (error: unknown) => is(error, terms.gone) && this.#age() < this.ttlMs;
    return terms.giveBack().then(() => valid, (error) => valid && !provesLoss(error));
  }

  async #keepRenewing(): Promise<void> {
    const waiter = new Waiter();
    let renewing = false;
    let due = this.ttlMs / 3; // the age at which the next renewal is sent
    while (this.valid) {
      if (!renewing && this.#age() >= due) {
        renewing = true;
        void this.#renew().then(() => {
          renewing = false;
          due = Math.max(this.ttlMs / 3, this.#age() + this.ttlMs / 30);
          waiter.wake();
        });
      }
      const left = (renewing ? this.ttlMs : Math.min(due, this.ttlMs)) - this.#age();
      await waiter.wait(Math.min(left, CLOCK_CHECK_INTERVAL_MS), this.signal);
    }
    this.#end.abort();
  }

  async #renew(): Promise<void> {
    const age = stopwatch();
    try {
      await this.terms.renew(this.signal);
      if (this.valid) this.#age = age; // a claim that has lapsed never becomes valid again
    } catch (error) {
      if (is(error, this.terms.gone, "CLOSED")) this.#end.abort();
    }
  }
}
