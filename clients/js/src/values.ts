// SPDX-License-Identifier: MPL-2.0
// values: what calls take, return and throw.
// Owns: these types, and how they are read from replies. Must not know: how a reply arrives.

/** A key or value. Text is sent as UTF-8. Bytes must stay unchanged until the call has ended. */
export type Data = string | Uint8Array;

/** A request or reply, with the names of docs/protocol.md. */
export type Fields = Record<string, any>;

/** The keys with a prefix, or from `start` to before `end`. */
export type Range = { prefix: Data } | { start: Data; end: Data };

/** What ends a call early: the time for all its attempts, and a signal (ABORTED). */
export interface CallOptions { timeoutMs?: number; signal?: AbortSignal }

/** A key, its value, and the revision of its last write. */
export interface Item { key: Buffer; value: Buffer; revision: number }

/** The revision of a delete, and whether the key existed. */
export interface Deleted { revision: number; found: boolean }

/** Items of one moment, and whether the range has more. */
export interface Page { items: Item[]; more: boolean }

/** A node of the cluster, with its endpoints for other nodes and for clients. */
export interface Member { node: number; kind: "voter" | "learner"; peer: string; client: string }

/** What a watch reports. `part` is its place in its revision; `more`: another part follows. */
export interface Change {
  event: "set" | "delete" | "expire";
  key: Buffer;
  value: Buffer | null;
  revision: number;
  part: number;
  more: boolean;
}

/** A call has failed. `reply` has all fields of the failure. */
export class RaftbusError extends Error {
  override readonly name = "RaftbusError";
  /** Why, such as CONDITION_FAILED. */
  readonly code: string;
  /** Whether it may have changed something all the same. */
  readonly executed: "no" | "unknown";

  constructor(readonly reply: Fields) {
    super(`${reply.error}: ${reply.message} (executed: ${reply.executed})`);
    this.code = reply.error;
    this.executed = reply.executed;
  }
}

/** A failure that the client has found, in the form of a node's. */
export function failure(error: string, message: string, executed = "no"): Fields {
  return { ok: false, error, message, executed };
}

export const ABORTED = failure("ABORTED", "the call was aborted");

export function readItem(key: Data, { found, value, revision }: Fields): Item | null {
  return found ? { key: Buffer.from(key), value, revision } : null;
}

export function readDeleted({ revision, found }: Fields): Deleted {
  return { revision, found };
}

export function readPage({ items, more }: Fields): Page {
  return { items: items.map(([key, value, revision]: any[]) => ({ key, value, revision })), more };
}

export function readChange({ event, key, value, revision, part, more = false }: Fields): Change {
  return { event, key, value, revision, part, more };
}
