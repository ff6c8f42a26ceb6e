// SPDX-License-Identifier: MPL-2.0
// native_transport: an encrypted connection through libzmq.
// Owns: its socket. Must not know: the content of a body.

import { Dealer } from "zeromq";
import type { Key } from "./settings.js";
import {
  CONNECT_TIMEOUT_MS, HANDSHAKE_TIMEOUT_MS, HEARTBEAT_INTERVAL_MS, HEARTBEAT_TIMEOUT_MS, type Transport,
  type TransportEvents,
} from "./transport.js";

const SOCKET = {
  // A full queue would hold up heartbeats. Windows and exchanges set the limits instead.
  sendHighWaterMark: 0, receiveHighWaterMark: 0, sendTimeout: 0, linger: 0,
  heartbeatInterval: HEARTBEAT_INTERVAL_MS, heartbeatTimeout: HEARTBEAT_TIMEOUT_MS,
  connectTimeout: CONNECT_TIMEOUT_MS, handshakeInterval: HANDSHAKE_TIMEOUT_MS,
};

export function connectNative(endpoint: string, key: Key, events: TransportEvents): Transport {
  const socket = new Dealer({ ...SOCKET, ...key, ipv6: endpoint.includes("[") });
  socket.events.on("handshake", () => socket.closed || events.up());
  socket.events.on("disconnect", () => socket.closed || events.down());
  socket.events.on("connect:retry", () => {
    if (socket.closed) return;
    if (events.unreachable) events.unreachable("no connection");
    else events.retrying?.();
  });
  async function connectAndRead(): Promise<void> {
    socket.connect(endpoint);
    for await (const [, body] of socket) if (!socket.closed) events.body(body);
  }
  connectAndRead().catch((error) => socket.closed || events.down(error.message));
  return {
    // A send fails only if the connection has just broken, as the monitor will report.
    send: (body) => void socket.send([null, body]).catch(() => {}),
    close: () => socket.close(),
  };
}
