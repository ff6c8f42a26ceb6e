// SPDX-License-Identifier: MPL-2.0
// zmtp_security: the client's side of the mechanisms NULL and CURVE (ZeroMQ RFC 37 and RFC 26).
// Owns: the handshakes, the session key and the nonces. Must not know: the stream.

import nacl from "tweetnacl";
import type { Key } from "./settings.js";

/** Flags of a frame. */
export const MORE = 1, COMMAND = 4;

export interface Frame { flags: number; data: Buffer }

/** All methods throw if the node's data is not valid. */
export interface Security {
  readonly mechanism: string;
  /** Yields each command to send, and receives the node's answer to it. */
  handshake(): Generator<Buffer, void, Buffer>;
  seal(frame: Frame): Frame;
  open(frame: Frame): Frame;
}

const Z85 = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#";
const METADATA = Buffer.from("\x0bSocket-Type\0\0\0\x06DEALER", "latin1");
const SEALED_COMMAND = 2; // COMMAND among the flags inside an encrypted frame
const REFUSED = "the handshake failed: the key may be missing or wrong";

export function command(name: string, ...parts: Uint8Array[]): Buffer {
  return Buffer.concat([Buffer.of(name.length), Buffer.from(name), ...parts]);
}

export function isCommand(data: Buffer, name: string): boolean {
  return data[0] === name.length && data.toString("latin1", 1, 1 + name.length) === name;
}

function contentOf(data: Buffer, name: string): Buffer {
  if (!isCommand(data, name)) throw new Error(REFUSED);
  return data.subarray(1 + name.length);
}

function fromZ85(text: string): Buffer {
  const bytes = Buffer.alloc(text.length / 5 * 4);
  for (let group = 0; group < text.length / 5; group++) {
    const digits = [...text.slice(5 * group, 5 * group + 5)];
    const word = digits.reduce((sum, digit) => sum * 85 + Z85.indexOf(digit), 0);
    bytes.writeUInt32BE(word, 4 * group);
  }
  return bytes;
}

const nonce = (prefix: string, tail: Uint8Array) => Buffer.concat([Buffer.from(prefix), tail]);

function opened(content: Uint8Array | null): Buffer {
  if (!content) throw new Error("the node's data cannot be decrypted");
  return Buffer.from(content.buffer, content.byteOffset, content.length);
}

export const NULL_SECURITY: Security = {
  mechanism: "NULL",
  *handshake() {
    contentOf(yield command("READY", METADATA), "READY");
  },
  seal: (frame) => frame,
  open: (frame) => frame,
};

export class CurveSecurity implements Security {
  readonly mechanism = "CURVE";
  #sessionKey: Uint8Array = new Uint8Array(); // known after WELCOME
  #lastSent = 0n;
  #lastReceived = 0n; // the node's counter must grow, or a frame could be replayed

  constructor(private key: Key) {}

  *handshake(): Generator<Buffer, void, Buffer> {
    const { curveServerKey, curvePublicKey, curveSecretKey } = this.key;
    const [server, own, ownSecret] = [curveServerKey, curvePublicKey, curveSecretKey].map(fromZ85);
    const transient = nacl.box.keyPair();
    const helloKey = nacl.box.before(server, transient.secretKey);
    const hello = command("HELLO", Buffer.of(1, 0), Buffer.alloc(72), transient.publicKey,
      this.#box("CurveZMQHELLO---", Buffer.alloc(64), helloKey));

    const welcome = contentOf(yield hello, "WELCOME");
    const offer = opened(nacl.box.open.after(
      welcome.subarray(16), nonce("WELCOME-", welcome.subarray(0, 16)), helloKey));
    const serverTransient = offer.subarray(0, 32), cookie = offer.subarray(32);
    this.#sessionKey = nacl.box.before(serverTransient, transient.secretKey);

    const vouchNonce = nacl.randomBytes(16);
    const vouch = nacl.box(Buffer.concat([transient.publicKey, server]),
      nonce("VOUCH---", vouchNonce), serverTransient, ownSecret);
    const identity = Buffer.concat([own, vouchNonce, vouch, METADATA]);
    const ready = yield command("INITIATE", cookie, this.#box("CurveZMQINITIATE", identity));
    this.#unbox("CurveZMQREADY---", contentOf(ready, "READY"));
  }

  seal({ flags, data }: Frame): Frame {
    const inner = Buffer.of(flags & MORE | (flags & COMMAND ? SEALED_COMMAND : 0));
    const box = this.#box("CurveZMQMESSAGEC", Buffer.concat([inner, data]));
    return { flags: 0, data: command("MESSAGE", box) };
  }

  open({ data }: Frame): Frame {
    const content = this.#unbox("CurveZMQMESSAGES", contentOf(data, "MESSAGE"));
    const flags = content[0] & MORE | (content[0] & SEALED_COMMAND ? COMMAND : 0);
    return { flags, data: content.subarray(1) };
  }

  /** The next counter, followed by the encrypted content. */
  #box(prefix: string, content: Buffer, key = this.#sessionKey): Buffer {
    const counter = Buffer.alloc(8);
    counter.writeBigUInt64BE(++this.#lastSent);
    return Buffer.concat([counter, nacl.box.after(content, nonce(prefix, counter), key)]);
  }

  #unbox(prefix: string, data: Buffer): Buffer {
    const counter = data.readBigUInt64BE();
    if (counter <= this.#lastReceived) throw new Error("the node's data was replayed");
    this.#lastReceived = counter;
    return opened(
      nacl.box.open.after(data.subarray(8), nonce(prefix, data.subarray(0, 8)), this.#sessionKey));
  }
}
