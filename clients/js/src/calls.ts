// SPDX-License-Identifier: MPL-2.0
// calls: a request from its call to its outcome, over as many attempts as it takes.
// Owns: the session, deadlines, what may be sent again, and `executed`. Must not know: sockets.

import { pack, type Link } from "./link.js";
import { PASSING, type Nodes } from "./nodes.js";
import { ABORTED, failure, RaftbusError, type Fields } from "./values.js";
import { now, settled, sleep } from "./waiter.js";
import { FIRST_PAGE_BYTES, Window, type Place } from "./window.js";

export const WRITES = new Set(["SET", "DELETE", "NO-OP", "NOOP", "TXN", "INCREMENT", "APPEND",
  "LEASE", "REVOKE", "QUOTA", "CONFIG", "COMPACT", "APPLY", "LOAD"]);
// A renewal is repeated like a read; one that has failed may have lengthened its lease all the same.
export const READS = new Set(["GET", "SCAN", "COUNT", "HISTORY", "RENEW", "LEASES", "QUOTAS",
  "STATUS", "HEARTBEAT", "LOG", "MEMBERS", "KEYS", "AUDIT", "QUERY"]);
// These have their own window, so that they delay no other read.
const SCANS = new Set(["SCAN", "COUNT"]);
// A node that is slow with these is not waited for.
const QUICK = new Set([...WRITES, ...READS, "SESSION"]);
export const REPEATABLE = new Set([...QUICK, "SNAPSHOT", "ADD", "REMOVE", "PROMOTE", "DEMOTE", "UPDATE"]);
// A node reports these only after it has consulted the session, so they are the outcome of every
// attempt of a write. Any other refusal, such as TOO_LARGE, applies to one attempt only.
export const SETTLING = new Set(["CONDITION_FAILED", "LEASE_EXPIRED", "QUOTA_EXCEEDED"]);

export const DEFAULT_TIMEOUT_MS = 10_000; // extended if a failover takes longer

const REQUEST_BYTES_MAX = (16 << 20) - 100; // leaves room for id, timeout_ms, session and seq
const ITEM_BYTES = 64; // the memory of an item besides its key and value
const SLACK_MS = 250; // for the reply that a node sends at the deadline
const CONFIRM_MS = 1000; // a node without a leader returns a QUERY after this time
const FIRST_PAUSE_MS = 2;
const LONGEST_PAUSE_MS = 200;
// After a refusal for one of these reasons, the next node gets all the remaining time, and decides.
const OVERLOAD = new Set(["apply-overload", "commit-overload", "scan-overload"]);
const WATCH_NOT_BEGUN = failure("BUSY", "the write waits for an earlier watch of this client, which has not begun");
const CROWDED = failure("BUSY", "too many earlier requests of this client are waiting");

/** The node that has answered some calls, and is asked first for the next one. */
export interface Favourite { at?: string }

/** How a request is sent. */
export interface Sending {
  timeoutMs?: number;
  /** Only the node at this endpoint is asked. */
  at?: string;
  signal?: AbortSignal;
  favourite?: Favourite;
  /** A renewal waits for no other request, and is repeated like a read. */
  renewal?: boolean;
}

interface Call {
  request: Fields;
  began: number;
  deadline: number;
  outlastsFailover: boolean; // the caller has chosen no timeout
  patience: number; // milliseconds for one attempt
  at?: string;
  favourite: Favourite;
  signal?: AbortSignal;
  changesState: boolean; // an attempt without a reply makes the call doubtful
  watches: Promise<unknown>[]; // they must have begun before the request is sent
  inSession?: boolean;
  timeline?: number; // the number of the timeline to which the request's session belongs
  doubtful?: boolean; // an attempt may have been executed
  lost?: number[]; // the nodes that a QUERY may have crashed
  metOverload?: boolean; // the last attempt was refused for overload
  final?: boolean; // the last attempt must not be repeated
}

/** Estimates the memory of a page from its first item. */
function pageBytes({ items }: Fields): number {
  if (!items?.length) return 0;
  const [key, value] = items[0];
  return items.length * (ITEM_BYTES + key.length + (value?.length ?? 0));
}

/** The failure of a whole call, given the refusal of its last attempt. */
function verdict({ doubtful, request }: Call, refusal: Fields): Fields {
  if (!doubtful || (WRITES.has(request.op) && SETTLING.has(refusal.error))) {
    return { ...refusal, executed: "no" };
  }
  if (refusal.executed === "unknown") return refusal;
  const message = `an earlier attempt may have been executed; the last one failed: ${refusal.message}`;
  return { ...refusal, executed: "unknown", message };
}

// The client, its calls and its watches refer to Calls. Once they are all gone, nobody can close it.
const dropped = new FinalizationRegistry<Nodes>((nodes) => nodes.close());

/** All requests of one client, except watches. */
export class Calls {
  #writes = new Window();
  #reads = new Window();
  #scans = new Window(FIRST_PAGE_BYTES);
  #session?: number;
  #sessionTimeline = 0;
  #opening = false;
  #startingWatches = new Set<Promise<unknown>>();

  constructor(readonly nodes: Nodes) {
    dropped.register(this, nodes);
  }

  /** Later writes wait until a watch has begun or failed, so that the watch reports them. */
  delayWritesUntil(beginning: Promise<unknown>): void {
    this.#startingWatches.add(beginning);
    void beginning.then(() => this.#startingWatches.delete(beginning));
  }

  /** The reply if it is `ok`; throws a RaftbusError otherwise. */
  async call(request: Fields, { timeoutMs, at, signal, favourite = {}, renewal }: Sending): Promise<Fields> {
    const began = now();
    const ms = timeoutMs ?? DEFAULT_TIMEOUT_MS;
    const changesState = !READS.has(request.op) && !renewal;
    const watches = changesState ? [...this.#startingWatches] : [];
    const call: Call = { request, began, deadline: began + ms, changesState, watches,
      outlastsFailover: timeoutMs === undefined, patience: 1000, at, favourite, signal };
    const size = pack(request).length;
    if (size > REQUEST_BYTES_MAX) {
      const message = `the request has ${size} bytes; the limit is 16 MiB`;
      throw new RaftbusError(failure("TOO_LARGE", message));
    }
    if (renewal || request.op === "RENEW") return this.#persist(call);
    // A slow op would hold up a window.
    if (!QUICK.has(request.op)) return this.#persist({ ...call, patience: Math.min(ms, 600_000) });
    const scans = SCANS.has(request.op);
    const window = WRITES.has(request.op) ? this.#writes : scans ? this.#scans : this.#reads;
    const place: Place = { size, began, deadline: call.deadline };
    window.enter(place);
    try {
      // The deadline may be extended during the first wait.
      for (let waits = 0; place.turn && waits < 2; waits++) {
        const left = Math.max(this.#timeLeft(call), 0);
        place.deadline = call.deadline;
        await place.turn.wait(left, signal);
      }
      if (!place.number) throw new RaftbusError(signal?.aborted ? ABORTED : CROWDED);
      call.inSession = WRITES.has(request.op) && request.session == null && request.seq == null;
      if (call.inSession) request.seq = place.number;
      const admitted = now();
      const reply = await this.#persist(call);
      window.latency = now() - admitted;
      if (scans) window.replyBytes = pageBytes(reply);
      return reply;
    } finally {
      if (call.metOverload && call.final) window.missed(place);
      window.leave(place);
    }
  }

  /** Extends the deadline first. Only a call that is delayed needs this. */
  #timeLeft(call: Call): number {
    if (call.outlastsFailover) {
      call.deadline = Math.max(call.deadline, call.began + this.nodes.failoverWaitMs());
    }
    return call.deadline - now();
  }

  async #persist(call: Call): Promise<Fields> {
    for (let pause = FIRST_PAUSE_MS; ; pause = Math.min(2 * pause, LONGEST_PAUSE_MS)) {
      const reply = call.signal?.aborted ? ABORTED : await this.#attempt(call);
      if (reply.ok) return reply;
      const again = this.#mayRepeat(call, reply) && pause < this.#timeLeft(call);
      if (again) await sleep(pause, call.signal);
      // A busy event loop may end the pause after the deadline.
      if (!again || now() >= call.deadline) throw new RaftbusError(verdict(call, reply));
    }
  }

  #mayRepeat(call: Call, refusal: Fields): boolean {
    const code = refusal.error;
    if (call.final) return false;
    if (code === "SESSION_EXPIRED" && call.inSession) {
      if (this.#session === call.request.session) this.#session = undefined;
      call.request.session = undefined;
      return !call.doubtful; // the next session would not know of the earlier attempt
    }
    const passing = PASSING.has(code) || this.nodes.expectsNewKey(refusal);
    return passing && (REPEATABLE.has(call.request.op) || !call.doubtful);
  }

  async #attempt(call: Call): Promise<Fields> {
    if (call.watches.length) {
      await settled(Promise.all(call.watches), this.#timeLeft(call), call.signal);
      if (call.signal?.aborted) return ABORTED;
      call.watches = call.watches.filter((beginning) => this.#startingWatches.has(beginning));
      if (call.watches.length) return this.nodes.pick() ? WATCH_NOT_BEGUN : this.nodes.whyNone();
    }
    if (call.inSession && !call.request.session) {
      if (!this.#session) {
        const opened = await this.#openSession(call);
        if (!opened.ok) return opened;
      }
      call.request.session = this.#session;
      call.timeline = this.#sessionTimeline;
    }
    // In another cluster, the same id may belong to the session of another client.
    if (call.inSession && call.timeline !== this.nodes.timeline.number) {
      return failure("SESSION_EXPIRED", "the cluster was restored or replaced");
    }
    const reply = await this.#ask(call, call.request);
    if (reply.executed === "unknown" && call.changesState) call.doubtful = true;
    return reply;
  }

  async #openSession(call: Call): Promise<Fields> {
    if (!this.nodes.pick(call)) return this.nodes.whyNone(call.at);
    if (this.#opening) return failure("TIMEOUT", "no session was opened in time");
    this.#opening = true;
    this.#sessionTimeline = this.nodes.timeline.number;
    const reply = await this.#ask(call, { op: "SESSION" });
    // A restore ends all sessions. If the client noticed the restore only later, a lock that is taken
    // in the new session would count as one of the earlier timeline.
    if (reply.ok) {
      const status = await this.#ask(call, { op: "STATUS" });
      if (status.ok) this.nodes.timeline.note(status);
    }
    this.#opening = false;
    this.#session = reply.session;
    return call.signal?.aborted ? ABORTED : reply;
  }

  async #ask(call: Call, request: Fields): Promise<Fields> {
    const link = this.nodes.pick(call.at ? call : call.favourite) ?? this.nodes.pick(call);
    if (!link) return this.nodes.whyNone(call.at);
    const began = now();
    const patience = call.metOverload ? 600_000 : call.patience;
    const ms = Math.max(Math.ceil(Math.min(call.deadline - began, patience)), 1);
    const reply = await (request.op === "QUERY" ? this.#query(call, link)
      : link.ask({ timeout_ms: ms, ...request }, ms + SLACK_MS, call.signal));
    call.favourite.at = reply.ok ? link.endpoint : undefined;
    if (!PASSING.has(reply.error)) return reply;
    if (call.signal?.aborted) return { ...ABORTED, executed: reply.executed };
    call.patience += (now() - began) / 2; // all nodes may be slow
    const overload = OVERLOAD.has(reply.reason);
    // Under overload only this call moves, because a node needs a steady stream of requests to
    // refuse early. A pending write stays, because only there its retry adds no work.
    if (!overload) this.nodes.putLast(link);
    else if (reply.executed === "unknown") call.favourite.at = link.endpoint;
    else call.favourite.at = this.nodes.pick({ avoid: new Set([link]) })?.endpoint;
    if (overload && call.metOverload && !call.doubtful) call.final = true;
    call.metOverload = overload;
    // Each attempt counts from the first key again.
    if (reply.error === "TIMEOUT" && request.op === "COUNT") call.patience = 600_000;
    return reply;
  }

  /**
   * A query runs the user's code, which may be slow or crash its node. The node therefore has all
   * the remaining time, and a timeout is repeated only if a quorum can afford a crash.
   */
  async #query(call: Call, link: Link): Promise<Fields> {
    const node: number = link.status.node ?? 0;
    const ms = Math.max(Math.ceil(this.#timeLeft(call)), 1);
    const request = { timeout_ms: ms, confirm_ms: CONFIRM_MS, ...call.request };
    const reply = await link.ask(request, ms + SLACK_MS, call.signal);
    if (!PASSING.has(reply.error)) return reply;
    if (call.signal?.aborted) return ABORTED;
    if (reply.error !== "TIMEOUT") return reply;
    call.final = "id" in reply || now() >= call.deadline;
    if (call.final) return reply;
    (call.lost ??= []).push(node);
    call.final = !this.nodes.canLoseAnother(call.lost);
    return !call.final ? reply : failure("TIMEOUT", `the connection to ${link.endpoint} broke ` +
      "during the query, which may have crashed that node. The query is not repeated, because " +
      "another crash might end the quorum");
  }
}
