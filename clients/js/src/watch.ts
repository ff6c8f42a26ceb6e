// SPDX-License-Identifier: MPL-2.0
// watch: a watch that continues from node to node.
// Owns: how far it has come. Must not know: sockets, sessions.

import type { Calls } from "./calls.js";
import { Exchange, SILENCE_MS, type Link } from "./link.js";
import { warn } from "./log.js";
import { PASSING } from "./nodes.js";
import { ABORTED, failure, RaftbusError, readChange, type Change, type Fields } from "./values.js";
import { now, sleep } from "./waiter.js";

const RESUME_AFTER_MS = 20;
const LONGEST_PAUSE_MS = 500;
// How long a watch that has begun waits for an operator to end a refusal, by its reason.
const REFUSAL_PATIENCE_MS = new Map([["key-suspended", Infinity], ["key-expired", 30_000], ["key-rotated", 30_000]]);
// With keepalive_ms a node stops sending to a program whose event loop is blocked.
const WATCH = { op: "WATCH", timeout_ms: 2000, progress_ms: 1000, keepalive_ms: 5000 };
const OTHER_TIMELINE = failure("BAD_REVISION", "the cluster was restored or replaced, so the watch cannot " +
  "continue: read the keys again, and start a new watch");

/** After these failures of a watch, its keys have to be read again. */
export const HISTORY_GONE = ["COMPACTED", "BAD_REVISION"];

interface Listener { onProgress?: (reply: Fields) => void }

// A watch that is no longer reachable must not occupy a node.
const dropped = new FinalizationRegistry<AbortController>((end) => end.abort());

/**
 * Yields each change once, in order, and from one timeline.
 *
 * The watch starts when it is created. Unread changes stay in its exchange, which is bounded. If the
 * watch cannot begin, the first read throws the reason.
 */
export class Watch implements AsyncGenerator<Change, void> {
  #replies: AsyncGenerator<Fields, void>;
  #beginning: Promise<unknown>; // resolves to the error that has prevented the beginning, if any
  #end = new AbortController();
  /** @internal Its `onProgress` is called during a read. */
  readonly listener: Listener = {};

  /** @internal `ms` limits the time until a first node has begun. */
  constructor(calls: Calls, fields: Fields, ms: number, signal?: AbortSignal) {
    const ended = signal ? AbortSignal.any([signal, this.#end.signal]) : this.#end.signal;
    this.#replies = replies(calls, { ...WATCH, ...fields }, ms, ended, this.listener);
    this.#beginning = this.#replies.next().then(() => undefined, (error) => error);
    if (fields.from === undefined) calls.delayWritesUntil(this.#beginning);
    dropped.register(this, this.#end);
  }

  /** Resolves once a node serves the watch, or throws the error that has prevented it. */
  async begun(): Promise<void> {
    const error = await this.#beginning;
    if (error) throw error;
  }

  async next(): Promise<IteratorResult<Change, void>> {
    try {
      await this.begun();
      const reply = await this.#replies.next();
      return reply.done ? reply : { done: false, value: readChange(reply.value) };
    } catch (error) {
      if (!this.#end.signal.aborted) throw error;
      return { done: true, value: undefined };
    }
  }

  /** Ends the watch, and a loop that waits for a change. */
  async return(): Promise<IteratorResult<Change, void>> {
    this.#end.abort();
    await this.#replies.return();
    return { done: true, value: undefined };
  }

  async throw(error: unknown): Promise<IteratorResult<Change, void>> {
    await this.return();
    throw error;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }
}

/** Yields the reply with which the first node has begun, and then those with an event. */
async function* replies(
  calls: Calls, request: Fields, ms: number, signal: AbortSignal, listener: Listener,
): AsyncGenerator<Fields, void> {
  const { timeline } = calls.nodes;
  const compacted = new Set<Link>(); // the others may have longer logs
  const deadline = now() + ms;
  let timelineNumber = timeline.number;
  let begun = false;
  let pause = RESUME_AFTER_MS; // before the next request
  let refusedSince: number | undefined;

  function outlasts(refusal: Fields): boolean {
    if (PASSING.has(refusal.error)) return true;
    if (!begun) return calls.nodes.expectsNewKey(refusal);
    const patience = REFUSAL_PATIENCE_MS.get(refusal.reason);
    if (!patience) return false;
    if (refusedSince === undefined) warn(`a watch is refused, and keeps trying: ${refusal.message}`);
    refusedSince ??= now();
    return now() - refusedSince < patience;
  }

  // The watch may have begun in a new incarnation before the client has noticed that one.
  function hasLeftItsTimeline(): boolean {
    if (request.from === undefined || (request.incarnation && request.incarnation === timeline.incarnation)) {
      timelineNumber = timeline.number;
    }
    return timelineNumber !== timeline.number;
  }

  // A watch that may need history to move stays, because its node may return in time.
  function shouldLeave(link: Link): boolean {
    return !request.prev && !request.with_version && calls.nodes.isCutOff(link);
  }

  // Yields one node's replies, and returns the failure that ends them.
  async function* follow(link: Link): AsyncGenerator<Fields, Fields> {
    const exchange = new Exchange(link, request);
    const close = () => exchange.close();
    signal.addEventListener("abort", close); // also while nobody reads
    try {
      for (let seq = 0; !signal.aborted; seq++) {
        const reply = await exchange.take(begun ? SILENCE_MS : Math.min(SILENCE_MS, deadline - now()));
        if (hasLeftItsTimeline()) return OTHER_TIMELINE;
        if (!reply.ok || signal.aborted) return reply;
        if ((reply.seq ?? 0) !== seq) return failure("BUSY", "replies were lost on the way");
        if (reply.progress && shouldLeave(link)) return failure("BUSY", "the node is cut off from the leader");
        if (seq && compacted.size) compacted.clear();
        advance(request, reply);
        pause = RESUME_AFTER_MS;
        refusedSince = undefined;
        if (reply.progress) listener.onProgress?.(reply);
        if (begun && !reply.event) continue;
        begun = true;
        yield reply;
      }
      return ABORTED;
    } finally {
      signal.removeEventListener("abort", close);
      close();
    }
  }

  for (;;) {
    const { nodes } = calls; // using `calls` here keeps the connections of a dropped client open
    const link = nodes.pick({ avoid: compacted }) ?? nodes.pick();
    const end = link ? yield* follow(link) : nodes.whyNone();
    if (signal.aborted) throw new RaftbusError(ABORTED);
    if (link) nodes.putLast(link);
    if (link && end.error === "COMPACTED" && nodes.pick({ avoid: compacted.add(link) })) continue;
    if (!outlasts(end) || (!begun && now() >= deadline)) {
      throw new RaftbusError({ ...end, executed: "no" });
    }
    await sleep(link ? pause : RESUME_AFTER_MS, signal);
    if (link) pause = Math.min(2 * pause, LONGEST_PAUSE_MS);
  }
}

/** Makes `request` ask for what comes after `reply`. */
function advance(request: Fields, reply: Fields): void {
  if (reply.watching) {
    request.incarnation = reply.incarnation;
    request.from ??= reply.revision + 1;
  } else if (reply.revision >= request.from) { // a node that lags reports progress from before it
    request.from = reply.more ? reply.revision : reply.revision + 1;
    request.from_part = reply.more ? reply.part + 1 : 0;
  }
}
