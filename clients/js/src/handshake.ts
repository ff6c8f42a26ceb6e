// SPDX-License-Identifier: MPL-2.0
// handshake: explains a failed handshake. A node closes the connection on a key that it cannot use,
// and so does a server of another kind. Only the server's greeting distinguishes them.
// Owns: the connection that reads the greeting. Must not know: links.

import { connect } from "node:net";

const GREETING = Buffer.of(0xff, 0, 0, 0, 0, 0, 0, 0, 1, 0x7f, 3, 1); // ZMTP 3.1, up to the mechanism's name
const MECHANISM_END = GREETING.length + 20;
const GREETING_TIMEOUT_MS = 1000;

export const WRONG_PORT = "the address is not a node's client port";

/** `address` is a numeric endpoint. */
export async function explainFailedHandshake(address: string, hasKey: boolean): Promise<string> {
  const [, host, port] = /^tcp:\/\/\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  if (!host) return WRONG_PORT; // other transports use no key
  const signal = AbortSignal.timeout(GREETING_TIMEOUT_MS);
  const socket = connect({ host, port: Number(port), signal });
  socket.write(GREETING);
  let greeting = Buffer.alloc(0);
  try {
    for await (const chunk of socket) {
      greeting = Buffer.concat([greeting, chunk]);
      if (greeting.length >= MECHANISM_END) break;
    }
  } catch (error) {
    if (signal.aborted) return `no ZeroMQ handshake: the node is stalled, or ${WRONG_PORT}`;
    if ((error as NodeJS.ErrnoException).syscall === "connect") return "no connection";
  }
  const mechanism = greeting.toString("latin1", GREETING.length, MECHANISM_END).replaceAll("\0", "");
  if (mechanism === "CURVE") return `the handshake failed: the key may be missing or wrong, or ${WRONG_PORT}`;
  if (mechanism === "NULL" && hasKey) return "the server runs without authentication, but this client has a key file";
  return WRONG_PORT;
}
