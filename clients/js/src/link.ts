// SPDX-License-Identifier: MPL-2.0
// link: the connection to one node.
// Owns: its transport, and which reply belongs to which request. Must not know: other nodes.

import { isMainThread } from "node:worker_threads";
import { Decoder, Encoder } from "@msgpack/msgpack";
import { explainFailedHandshake, WRONG_PORT } from "./handshake.js";
import { hasName, HostName } from "./names.js";
import { connectNative } from "./native_transport.js";
import type { Key } from "./settings.js";
import type { Transport, TransportEvents } from "./transport.js";
import { failure, type Fields } from "./values.js";
import { now, Waiter } from "./waiter.js";
import { ZmtpTransport } from "./zmtp_transport.js";

export const SILENCE_MS = 5000; // a node that owes a reply for this long counts as gone
const STATUS_EVERY_MS = 1000; // it also keeps this connection's watches alive
const RECONNECT_AFTER_MS = 100;
const LOOK_UP_AFTER_MS = 500; // when no address of a host name has accepted a connection
const UNREAD_BYTES_MAX = 8 << 20; // of one exchange
const REPLY_OVERHEAD = 1024; // about what a decoded reply takes beyond its bytes
const PARCEL_BODIES_MAX = 64;
const PARCEL_BODY_BYTES_MAX = 1024; // longer requests gain nothing in a parcel
const PARCEL_HEAD = Buffer.from("\x81\xa6parcel\xdc\x00", "latin1"); // then a byte with the count

const encoder = new Encoder({ ignoreUndefined: true });
const decoder = new Decoder();
let lastId = 0;

/** The body of a request, in a new buffer: zeromq.js sends from it later. */
export const pack = (request: Fields) => Buffer.from(encoder.encodeSharedRef(request));

/** The same requests in the same order, the short ones in parcels (docs/reference/protocol.md). */
export function* inParcels(bodies: Buffer[]): Generator<Buffer> {
  for (let next = 0; next < bodies.length;) {
    const some = [];
    while (some.length < PARCEL_BODIES_MAX && bodies[next]?.length <= PARCEL_BODY_BYTES_MAX) {
      some.push(bodies[next++]);
    }
    yield some.length ? Buffer.concat([PARCEL_HEAD, Buffer.of(some.length), ...some]) : bodies[next++];
  }
}

/** One request that was sent, and its unread replies. It closes itself if they are too many. */
export class Exchange {
  #id = ++lastId;
  #unread: [Fields, number][] = [];
  #bytes = 0;
  #waiter = new Waiter();

  constructor(private link: Link, private request: Fields) {
    link.send({ ...request, id: this.#id });
    link.exchanges.set(this.#id, this);
  }

  put(reply: Fields, size: number): void {
    this.#unread.push([reply, size]);
    this.#bytes += size;
    this.#waiter.wake();
    if (this.#bytes > UNREAD_BYTES_MAX) this.close();
  }

  /** The next reply; a TIMEOUT if it does not come in time, or cannot come. */
  async take(ms: number, signal?: AbortSignal): Promise<Fields> {
    const { exchanges, endpoint } = this.link;
    if (!this.#unread.length && exchanges.has(this.#id)) await this.#waiter.wait(ms, signal);
    if (!this.#unread.length) return failure("TIMEOUT", `no answer from ${endpoint}`, "unknown");
    const [reply, size] = this.#unread.shift()!;
    this.#bytes -= size;
    return reply;
  }

  close(): void {
    if (this.link.exchanges.delete(this.#id) && this.request.op === "WATCH") {
      this.link.send({ op: "CANCEL", id: this.#id });
    }
    this.#waiter.wake();
  }
}

/**
 * Keeps connecting until it is closed. Each connection has a new socket, so that nothing which was
 * queued for an earlier one is sent late. `onNews` is called after each status and failure. A link
 * with a host name leaves a node for which `isWanted` is false, because the name may be stale.
 */
export class Link {
  up = false;
  trouble = "no connection";
  tried = false; // the node has answered, or an attempt to connect has failed
  status: Fields = {};
  statusAskedAt = 0; // `status` describes a later moment
  refusal?: Fields; // the last reply to STATUS on this connection, if it was an error
  readonly exchanges = new Map<number, Exchange>();
  #transport?: Transport; // absent between two connections
  #unsent: Buffer[] = [];
  #next?: NodeJS.Timeout;
  #awaited?: Promise<unknown>; // the lookup or diagnosis that this link is waiting for
  #host?: HostName;
  #untried: string[] = []; // numeric endpoints from the last lookup of the name
  #reached = false; // a server at an address from that lookup has caused `trouble`

  constructor(
    readonly endpoint: string, private key: Key | undefined, private name: string,
    private onNews: (link: Link) => void, private isWanted: (link: Link) => boolean,
  ) {
    if (hasName(endpoint)) this.#host = new HostName(endpoint);
    this.#connect();
  }

  /** Sends the request once, and returns its reply or a TIMEOUT. */
  async ask(request: Fields, ms: number, signal?: AbortSignal): Promise<Fields> {
    const exchange = new Exchange(this, request);
    const reply = await exchange.take(ms, signal);
    exchange.close();
    return reply;
  }

  /** Requests are handed over together: libzmq's thread would wake for each of them. */
  send(request: Fields): void {
    if (this.up && this.#unsent.push(pack(request)) === 1) setImmediate(() => this.#flush());
  }

  #flush(): void {
    const bodies = this.#unsent.splice(0);
    for (const body of this.status.parcel_max >= PARCEL_BODIES_MAX ? inParcels(bodies) : bodies) {
      this.#transport?.send(body);
    }
  }

  close(): void {
    this.up = false;
    this.status = {};
    this.refusal = undefined;
    this.#unsent = [];
    this.#awaited = undefined;
    clearTimeout(this.#next);
    for (const exchange of this.exchanges.values()) exchange.close();
    this.#transport?.close();
    this.#transport = undefined;
  }

  reconnectWith(key: Key): void {
    this.key = key;
    if (!this.endpoint.startsWith("tcp://")) return;
    this.close();
    this.#connect();
  }

  #connect(): void {
    if (!this.#host) return this.#connectTo(this.endpoint);
    this.#after(this.#host.addresses(), (found) => {
      this.#untried = found;
      this.#reached = false;
      if (found.length) this.#connectTo(this.#untried.shift()!);
      else this.#tryNextAddress("the host name cannot be resolved");
    });
  }

  /** Continues with the result, unless the link is closed first. */
  #after<T>(work: Promise<T>, next: (result: T) => void): void {
    this.#awaited = work;
    void work.then((result) => {
      if (work === this.#awaited) next(result);
    });
  }

  /** The fault of a server that was `reached` explains more than an address without a server. */
  #tryNextAddress(trouble: string, reached = false): void {
    this.close();
    if (reached || !this.#reached) {
      this.trouble = trouble;
      this.#reached = reached;
    }
    if (this.#untried.length) this.#connectTo(this.#untried.shift()!);
    else this.#connectAfter(LOOK_UP_AFTER_MS);
  }

  #connectTo(endpoint: string): void {
    const key = endpoint.startsWith("tcp://") ? this.key : undefined;
    const events: TransportEvents = {
      up: () => {
        this.up = true;
        void this.#keepAsking({ program: this.name, pid: process.pid });
      },
      body: (body) => this.#onBody(body),
      down: (reason) => {
        if (reason || this.up) return this.#reconnect(reason ?? "the connection broke");
        this.close();
        this.#after(explainFailedHandshake(endpoint, Boolean(key)), (trouble) => this.#reconnect(trouble));
      },
      unreachable: this.#host && ((reason) => this.#tryNextAddress(reason)),
      retrying: () => this.#report(),
    };
    try {
      // The addon encrypts faster, but needs twice the CPU time for each reply.
      this.#transport = key && isMainThread
        ? connectNative(endpoint, key, events) : new ZmtpTransport(endpoint, key, events);
    } catch (error) { // for example, no file descriptor is left
      this.#after(Promise.resolve(String(error)), (trouble) => this.#reconnect(trouble));
    }
  }

  #reconnect(trouble: string): void {
    if (this.#host && !this.isWanted(this)) return this.#tryNextAddress(trouble, true);
    this.close();
    this.trouble = trouble;
    this.#connectAfter(RECONNECT_AFTER_MS);
  }

  #connectAfter(ms: number): void {
    this.#next = setTimeout(() => this.#connect(), ms);
    this.#report();
  }

  #report(): void {
    this.tried = true;
    this.onNews(this);
  }

  #onBody(body: Buffer): void {
    const whole = decoder.decode(body) as Fields;
    const replies: Fields[] = whole?.parcel ?? [whole];
    for (const reply of replies) {
      if (!reply?.id) throw new Error(WRONG_PORT);
      this.exchanges.get(reply.id)?.put(reply, Math.ceil(body.length / replies.length) + REPLY_OVERHEAD);
    }
  }

  #poll(): void {
    if (!this.#host || this.isWanted(this)) void this.#keepAsking();
    else this.#reconnect(this.refusal?.message ?? "the node belongs to another cluster");
  }

  // Its reply waits behind all others, so this also drops a backlog that only grows.
  async #keepAsking(introduction: Fields = {}): Promise<void> {
    const transport = this.#transport;
    const askedAt = now();
    const reply = await this.ask({ op: "STATUS", timeout_ms: 1000, ...introduction }, SILENCE_MS);
    if (transport !== this.#transport) return;
    if (!reply.id) return this.#reconnect("it does not answer");
    this.#next = setTimeout(() => this.#poll(), STATUS_EVERY_MS);
    if (reply.ok) {
      this.status = reply;
      this.statusAskedAt = askedAt;
    }
    this.refusal = reply.ok ? undefined : reply;
    this.#report();
  }
}
