// SPDX-License-Identifier: MPL-2.0
// transport: what a link needs from one connection to a node.
// Owns: this interface. Must not know: its implementations.

export const CONNECT_TIMEOUT_MS = 2000;
export const HANDSHAKE_TIMEOUT_MS = 5000;
export const HEARTBEAT_INTERVAL_MS = 500;
export const HEARTBEAT_TIMEOUT_MS = 2000;

/** No event is reported before the transport has been returned, or after close(). */
export interface TransportEvents {
  /** The handshake has succeeded. */
  up(): void;
  /** A reply has arrived. An exception is reported through `down`. */
  body(body: Buffer): void;
  /** The connection has ended. Without a reason, the other side has closed it, or the handshake has failed. */
  down(reason?: string): void;
  /** No TCP connection was made. Without this handler, a transport retries or reports `down`. */
  unreachable?(reason: string): void;
  /** No TCP connection was made, and the transport retries by itself. */
  retrying?(): void;
}

export interface Transport {
  /** Sends an empty frame and the body, which must stay unchanged. */
  send(body: Buffer): void;
  close(): void;
}
