// SPDX-License-Identifier: MPL-2.0
// contender: the requests of one contender for a lock (docs/clients/coordination.md).
// Owns: the lock's keys, and the contender's place in the queue.
// Must not know: which step comes next, or when a holder renews.

import { ok as assert } from "node:assert";
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { QUEUE_SEPARATOR } from "./arguments.js";
import { EXCLUSIVE, LockState, markerText, parseMarker, SHARED, type Marker, type Mode } from "./lock_state.js";
import type { Operations } from "./operations.js";
import { Op, Txn, When, type OpResult, type TxnResult } from "./txn.js";
import { failure, is, RaftbusError, type Counted, type Data, type Item, type Page, type Written } from "./values.js";
import { now, sleep, Waiter } from "./waiter.js";
import { HISTORY_GONE } from "./watch.js";

const RETRY_AFTER_MS = 100;
const MARKER_TTLS = 2; // A holder renews its own key after the marker, and that key must still expire first.
const HOLDER_BYTES_MAX = 200; // in a message

/** By this time, a request may delay the report of a failure. */
export const COURTESY_TIMEOUT_MS = 2000;

const joined = (...parts: Data[]) => Buffer.concat(parts.map((part) => Buffer.from(part)));

/** A waiter's key. It is renewed until `end` is aborted, which also happens when the key is gone. */
interface Place { key: Buffer; end: AbortController }

/**
 * One identity, from its first request to its release. It is never used for a second acquisition.
 *
 * It has a waiter's key exactly while `#place` is set, unless that key has expired unnoticed. After the
 * admission, `#marker` is set unless the mode is exclusive.
 */
export class Contender {
  #client: Operations;
  #key: Buffer;
  #mode: Mode;
  #timeoutMs?: number;
  #queue: Buffer;
  #holders: Buffer;
  #waiters: Buffer;
  #entry: Buffer; // the value of its keys in the queue
  #held: { key: Buffer; value: Buffer }; // what the admission writes for this holder alone
  #place?: Place;
  #marker?: Marker;
  /** The revision of the admission. */
  token = 0;

  /** `suffix` follows the unique part of the contender's value. `timeoutMs` limits each acquiring request. */
  constructor(client: Operations, key: Data, mode: Mode, suffix: Buffer, timeoutMs?: number) {
    const identity = randomBytes(8).toString("hex");
    const unique = joined(`host=${hostname()} pid=${process.pid} id=${identity}`, suffix);
    this.#client = client;
    this.#key = Buffer.from(key);
    this.#mode = mode;
    this.#timeoutMs = timeoutMs;
    this.#queue = joined(key, QUEUE_SEPARATOR);
    this.#holders = joined(this.#queue, "holder/");
    this.#waiters = joined(this.#queue, "waiter/");
    this.#entry = joined(`${mode.name} `, unique);
    this.#held = this.#isPlain ? { key: this.#key, value: unique }
      : { key: joined(this.#holders, identity), value: this.#entry };
  }

  get guard(): When {
    return When.value(this.#held.key, this.#held.value);
  }

  mustEnqueue(state: LockState): boolean {
    return !this.#place && (!this.#isPlain || state.hasQueue);
  }

  /** Asks for the admission that `seen` allows. A success sets `token`. */
  async enter(seen: LockState, ttlMs: number): Promise<LockState> {
    assert(!this.token && seen.admits(this.#mode));
    if (this.#isPlain && !seen.revision) return this.#enterPlainly(ttlMs);
    const [admission, marker] = this.#admission(seen, ttlMs);
    // No condition says "fewer than", but the count never exceeds the limit.
    const limited = seen.holders > 0 && this.#mode.name !== SHARED;
    const step = limited ? new Txn(When.count(this.#holders, this.#mode.limit)).otherwise(Op.txn(admission))
      : admission;
    const [state, outer] = await this.#readBefore([Op.txn(step)]);
    const result = (limited ? (outer as TxnResult).results.at(0) : outer) as TxnResult | undefined;
    if (result?.succeeded) {
      this.token = result.revision;
      this.#marker = marker;
      this.#forgetPlace();
    }
    return state;
  }

  async enqueue(ttlMs: number): Promise<LockState> {
    assert(!this.#place);
    const [state, written] = await this.#readBefore([Op.setSequential(this.#waiters, this.#entry, { ttlMs })]);
    this.#place = { key: (written as Written).key, end: new AbortController() };
    void this.#keep(this.#place, ttlMs);
    return state;
  }

  /**
   * Waits until the keys that `state` shows in the way are gone, or the contender's place is lost.
   * Returns false if the deadline passes first.
   */
  async wait(state: LockState, deadline: number, signal: AbortSignal): Promise<boolean> {
    const late = new AbortController();
    const timer = new Waiter();
    void timer.wait(deadline - now()).then(() => late.abort());
    const lost = this.#place?.end.signal;
    try {
      await this.#untilDeleted(state, AbortSignal.any([signal, late.signal, ...lost ? [lost] : []]));
    } catch (error) {
      if (!is(error, "ABORTED") || signal.aborted) throw error;
      if (late.signal.aborted) return false;
      this.#forgetPlace();
    } finally {
      timer.wake();
    }
    return true;
  }

  /** The lock's state. A contender that has no reason to expect a queue assumes a lock without keys. */
  async read(signal?: AbortSignal): Promise<LockState> {
    if (!this.#place && !(this.#isPlain && await this.#findsQueue(signal))) return new LockState();
    const [state] = await this.#readBefore([], signal);
    return state;
  }

  /** Leaves the queue. A key that cannot be deleted expires. */
  async leave(): Promise<void> {
    const place = this.#place;
    this.#forgetPlace();
    if (place) await this.#client.delete(place.key, { ifValue: this.#entry }).catch(() => {});
  }

  /** Throws CONDITION_FAILED if the lock is lost. */
  async renew(ttlMs: number, signal?: AbortSignal): Promise<number> {
    while (this.#marker) {
      try {
        await this.#client.renewKey(this.#key, markerText(this.#marker), this.#marker.ttlMs, signal);
        break;
      } catch (error) {
        if (!is(error, "CONDITION_FAILED")) throw error;
        // Another holder may have raised the TTL.
        const current = parseMarker((await this.#client.get(this.#key, { signal }))?.value);
        if (!current) throw error;
        this.#marker = current;
      }
    }
    return this.#client.renewKey(this.#held.key, this.#held.value, ttlMs, signal);
  }

  /** Throws CONDITION_FAILED if the lock was not held. */
  async release(): Promise<void> {
    const key = this.#key;
    if (this.#isPlain) {
      await this.#client.delete(key, { ifValue: this.#held.value });
      return;
    }
    const isMarker = [When.compare(key, "value", ">", "queue "), When.compare(key, "value", "<", "queue!")];
    const ifLast = new Txn(When.count(this.#holders, 1)).andThen(Op.delete(key));
    const own = Op.delete(this.#held.key);
    const { succeeded } = await this.#client.txn(
      new Txn(this.guard, ...isMarker).andThen(own, Op.txn(ifLast)).otherwise(own));
    if (!succeeded) throw new RaftbusError(failure("CONDITION_FAILED", "the holder's key or the marker is gone"));
  }

  /** The predicate of a sentence about the lock, which names a holder or the first waiter. */
  async describeObstacle(signal: AbortSignal): Promise<string> {
    const options = { timeoutMs: COURTESY_TIMEOUT_MS, signal };
    const find = async () => {
      const item = await this.#client.get(this.#key, options);
      if (item && !parseMarker(item.value)) return item;
      return (await Array.fromAsync(this.#client.scan(this.#queue, { ...options, limit: 1 }))).at(0);
    };
    const item = await find().catch(() => undefined);
    if (!item) return "had another holder";
    const verb = item.key.includes(this.#waiters) ? "is awaited by" : "is held by";
    return `${verb} ${item.value.subarray(0, HOLDER_BYTES_MAX)}`;
  }

  get #isPlain(): boolean {
    return this.#mode.name === EXCLUSIVE;
  }

  get #earlierWaiters(): { start: Buffer; end: Buffer } {
    return { start: this.#waiters, end: this.#place?.key ?? joined(this.#waiters, Buffer.of(0xff)) };
  }

  /** A stale result only lets a plain lock overtake a new waiter, so a local read is enough. */
  async #findsQueue(signal?: AbortSignal): Promise<boolean> {
    const keys = this.#client.scan(this.#queue,
      { limit: 1, keysOnly: true, consistency: "local", timeoutMs: this.#timeoutMs, signal });
    return (await Array.fromAsync(keys)).length > 0;
  }

  async #enterPlainly(ttlMs: number): Promise<LockState> {
    const timeoutMs = this.#timeoutMs;
    try {
      this.token = await this.#client.set(this.#key, this.#held.value, { ifAbsent: true, ttlMs, timeoutMs });
      return new LockState();
    } catch (error) {
      if (!is(error, "CONDITION_FAILED")) throw error;
    }
    const item = await this.#client.get(this.#key, { timeoutMs });
    if (!item) return this.read();
    if (parseMarker(item.value)) return (await this.#readBefore([]))[0];
    return new LockState(item.revision, Buffer.alloc(0)); // Any other holder counts as a plain lock.
  }

  #admission(seen: LockState, ttlMs: number): [Txn, Marker | undefined] {
    const conditions = [
      seen.value ? When.value(this.#key, seen.value) : When.present(this.#key, false),
      When.compare(this.#earlierWaiters, "revision", "=", 0),
    ];
    const steps = [Op.set(this.#held.key, this.#held.value, { ttlMs })];
    if (!seen.holders) conditions.push(When.count(this.#holders, 0));
    if (this.#place) {
      conditions.push(When.value(this.#place.key, this.#entry));
      steps.push(Op.delete(this.#place.key));
    }
    let marker: Marker | undefined;
    if (!this.#isPlain) {
      const joinedMs = seen.holders && seen.marker ? seen.marker.ttlMs : 0;
      marker = { mode: this.#mode.name, ttlMs: Math.max(MARKER_TTLS * ttlMs, joinedMs) };
      steps.push(Op.set(this.#key, markerText(marker), { ttlMs: marker.ttlMs }));
    }
    return [new Txn(...conditions).andThen(...steps), marker];
  }

  /** Reads the lock's state, and takes the step at the same revision. Also returns the step's result. */
  async #readBefore(step: [Op] | [], signal?: AbortSignal): Promise<[LockState, OpResult]> {
    const place = this.#place;
    const reads = [
      Op.get(this.#key),
      Op.count(this.#holders),
      Op.scan(this.#earlierWaiters, { limit: 1, reverse: true, keysOnly: true }),
      ...place ? [Op.get(place.key)] : [],
    ];
    const { revision, results } =
      await this.#client.txn(new Txn().andThen(...reads, ...step), { timeoutMs: this.#timeoutMs, signal });
    const [item, holders, earlier, own] = results as [Item | null, Counted, Page, Item | null];
    const result = results.at(-1)!;
    if (place && !own?.value.equals(this.#entry)) {
      this.#forgetPlace();
      return [await this.read(signal), result];
    }
    return [new LockState(revision, item?.value, holders.count, earlier.items.at(0)?.key), result];
  }

  async #untilDeleted(state: LockState, signal: AbortSignal): Promise<void> {
    const surplus = state.predecessor ? 0 : state.surplusHolders(this.#mode);
    const keys = surplus ? { prefix: this.#holders } : { key: state.predecessor ?? this.#key };
    try {
      await using deletions = this.#client.watch(keys, { after: state.revision, only: "delete", signal });
      for (let missing = Math.max(surplus, 1); missing > 0; missing--) await deletions.next();
    } catch (error) {
      if (!is(error, ...HISTORY_GONE)) throw error;
      await sleep(RETRY_AFTER_MS, signal);
    }
  }

  async #keep({ key, end }: Place, ttlMs: number): Promise<void> {
    await sleep(ttlMs / 3, end.signal);
    while (!end.signal.aborted) {
      try {
        await this.#client.renewKey(key, this.#entry, ttlMs, end.signal);
        await sleep(ttlMs / 3, end.signal);
      } catch (error) {
        if (is(error, "CONDITION_FAILED", "CLOSED")) end.abort();
        await sleep(ttlMs / 30, end.signal);
      }
    }
  }

  #forgetPlace(): void {
    this.#place?.end.abort();
    this.#place = undefined;
  }
}
