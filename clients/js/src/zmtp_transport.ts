// SPDX-License-Identifier: MPL-2.0
// zmtp_transport: a DEALER connection in JavaScript alone (ZMTP 3.1, ZeroMQ RFC 37), for connections
// without a key, and for worker threads. The zeromq addon aborts the whole process when a worker ends
// while it uses a socket.
// Owns: the stream, its frames and heartbeats. Must not know: cryptography, the content of a body.

import { connect, type Socket } from "node:net";
import type { Key } from "./settings.js";
import {
  CONNECT_TIMEOUT_MS, HEARTBEAT_INTERVAL_MS, HEARTBEAT_TIMEOUT_MS, type Transport,
  type TransportEvents,
} from "./transport.js";
import {
  command, COMMAND, CurveSecurity, isCommand, MORE, NULL_SECURITY, type Frame, type Security,
} from "./zmtp_security.js";

const GREETING_BYTES = 64;
const MECHANISM_OFFSET = 12, MECHANISM_END = 32;
const LONG = 2; // the flag of a frame whose size has 8 bytes
const FRAME_BYTES_MAX = 1 << 30;
const HANDSHAKE_BYTES_MAX = 4096; // of one frame, while the peer is not yet authenticated
const PING_CONTEXT_BYTES_MAX = 16;
const BODIES_PER_TURN = 256; // after these and the rest of their chunk, timers and other sockets are served
const NO_SERVER = ["ECONNREFUSED", "ENOENT"];
const EMPTY = Buffer.alloc(0);
const PING = { flags: COMMAND, data: command("PING", Buffer.alloc(2)) };

/** Reads the stream: yields how many bytes it needs next, and receives exactly those. */
type Reader<Result> = Generator<number, Result, Buffer>;

export class ZmtpTransport implements Transport {
  #socket: Socket;
  #security: Security;
  #reader = this.#read();
  #needed = GREETING_BYTES;
  #chunks: Buffer[] = [];
  #buffered = 0; // the bytes in #chunks
  #bodies = 0; // since the last pause
  #connected = false;
  #up = false;
  // Counted in timer ticks, so that a blocked event loop is not mistaken for a silent node.
  #silentMs = 0;
  #heartbeat: NodeJS.Timeout;

  constructor(endpoint: string, key: Key | undefined, private events: TransportEvents) {
    this.#security = key ? new CurveSecurity(key) : NULL_SECURITY;
    const [, host, port] = /^tcp:\/\/\[?(.*?)\]?:(\d+)$/.exec(endpoint) ?? [];
    this.#socket = connect(host
      ? { host, port: Number(port), family: endpoint.includes("[") ? 6 : 4, noDelay: true }
      : { path: endpoint.replace("ipc://", "").replace(/^@/, "\0") });
    this.#socket.on("connect", () => (this.#connected = true));
    this.#socket.on("data", (chunk: Buffer) => this.#onData(chunk));
    this.#socket.on("error", ({ code = "", message }: NodeJS.ErrnoException) =>
      this.#fail(this.#connected || NO_SERVER.includes(code) ? undefined : message));
    this.#socket.on("end", () => this.#fail());
    const greeting = Buffer.alloc(GREETING_BYTES);
    greeting.set([0xff, 0, 0, 0, 0, 0, 0, 0, 1, 0x7f, 3, 1]);
    greeting.write(this.#security.mechanism, MECHANISM_OFFSET);
    this.#socket.write(greeting);
    this.#reader.next();
    this.#heartbeat = setInterval(() => this.#onHeartbeat(), HEARTBEAT_INTERVAL_MS);
  }

  send(body: Buffer): void {
    this.#write(this.#security.seal({ flags: MORE, data: EMPTY }),
      this.#security.seal({ flags: 0, data: body }));
  }

  close(): void {
    clearInterval(this.#heartbeat);
    this.#socket.removeAllListeners("data").removeAllListeners("end").removeAllListeners("error");
    this.#socket.on("error", () => {}).destroy();
  }

  #fail(reason?: string): void {
    this.close();
    if (this.#connected) this.events.down(this.#up ? reason : undefined);
    else (this.events.unreachable ?? this.events.down)(reason ?? "no connection");
  }

  #onHeartbeat(): void {
    if (this.#up && this.#socket.writableLength) return; // a PING would wait behind a long request
    this.#silentMs += HEARTBEAT_INTERVAL_MS;
    if (this.#silentMs > (this.#up ? HEARTBEAT_TIMEOUT_MS : CONNECT_TIMEOUT_MS)) {
      this.#fail(this.#up ? "it does not answer" : undefined);
    } else if (this.#up) {
      this.#write(this.#security.seal(PING));
    }
  }

  #write(...frames: Frame[]): void {
    this.#socket.cork();
    for (const { flags, data } of frames) {
      const long = data.length > 255;
      const head = Buffer.alloc(long ? 9 : 2);
      head[0] = long ? flags | LONG : flags;
      if (long) head.writeUInt32BE(data.length, 5);
      else head[1] = data.length;
      this.#socket.write(head);
      this.#socket.write(data);
    }
    this.#socket.uncork();
  }

  #onData(chunk: Buffer): void {
    if (this.#up) this.#silentMs = 0; // before that, only a completed step counts
    this.#chunks.push(chunk);
    this.#buffered += chunk.length;
    if (this.#buffered < this.#needed) return;
    let unread = this.#chunks.length > 1 ? Buffer.concat(this.#chunks) : chunk;
    try {
      while (unread.length >= this.#needed && !this.#socket.destroyed) {
        const bytes = unread.subarray(0, this.#needed);
        unread = unread.subarray(this.#needed);
        this.#needed = this.#reader.next(bytes).value;
      }
    } catch (error) {
      return this.#fail((error as Error).message);
    }
    this.#chunks = unread.length ? [unread] : [];
    this.#buffered = unread.length;
    if (this.#bodies >= BODIES_PER_TURN) {
      this.#bodies = 0;
      this.#socket.pause();
      setImmediate(() => this.#socket.resume());
    }
  }

  *#read(): Reader<never> {
    const greeting = yield GREETING_BYTES;
    const mechanism = greeting.toString("latin1", MECHANISM_OFFSET, MECHANISM_END).replaceAll("\0", "");
    if (greeting[0] !== 0xff || greeting[10] < 3 || mechanism !== this.#security.mechanism) {
      throw new Error("the server has another protocol or mechanism");
    }
    const handshake = this.#security.handshake();
    for (let step = handshake.next(); !step.done;) {
      this.#silentMs = 0;
      this.#write({ flags: COMMAND, data: step.value });
      step = handshake.next((yield* this.#readFrame(HANDSHAKE_BYTES_MAX)).data);
    }
    this.#silentMs = 0;
    this.#up = true;
    this.events.up();
    for (;;) {
      const { flags, data } = this.#security.open(yield* this.#readFrame(FRAME_BYTES_MAX));
      if (!(flags & (COMMAND | MORE))) {
        // A value that the program keeps must retain neither its chunk nor a block of Buffer's pool.
        const body = Buffer.allocUnsafeSlow(data.length);
        body.set(data);
        this.#bodies++;
        this.events.body(body);
      } else if (flags & COMMAND && isCommand(data, "PING")) {
        const context = data.subarray(PING.data.length).subarray(0, PING_CONTEXT_BYTES_MAX);
        this.#write(this.#security.seal({ flags: COMMAND, data: command("PONG", context) }));
      }
    }
  }

  *#readFrame(bytesMax: number): Reader<Frame> {
    const [flags] = yield 1;
    const size = flags & LONG ? Number((yield 8).readBigUInt64BE()) : (yield 1)[0];
    if (size > bytesMax) throw new Error("this is not a raftbus node");
    return { flags, data: yield size };
  }
}
