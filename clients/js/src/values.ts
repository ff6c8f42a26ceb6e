// SPDX-License-Identifier: MPL-2.0
// values: what calls take, return and throw.
// Owns: these types, and how they are read from replies. Must not know: how a reply arrives.

/** A key or value. Text is sent as UTF-8. Bytes must stay unchanged until the call has ended. */
export type Data = string | Uint8Array;

/** A value to write. An integer is stored in decimal digits, as increment() stores it. */
export type Value = Data | number | bigint;

/** A lease: its id, a Lease, or an element of leases(). */
export type LeaseLike = number | { id: number } | { lease: number };

/** A node: its id, or an element of members(). */
export type NodeLike = number | { node: number };

/** A request or reply, with the names of docs/reference/protocol.md. */
export type Fields = Record<string, any>;

/** The keys with a prefix, which may stand alone, or from `start` to before `end`. */
export type Range = Data | { prefix: Data } | { start: Data; end: Data };

/** Deleting every key needs `all`, because an empty prefix is refused. */
export type DeletedRange = Range | { all: true };

/** A read may omit one bound. */
export type OpenRange = Range | { start: Data } | { end: Data };

/** What ends a call early: the time for all its attempts, and a signal (ABORTED). */
export interface CallOptions { timeoutMs?: number; signal?: AbortSignal }

/** A key expires after `ttlMs`, or with the `lease`. */
export interface Expiry { ttlMs?: number; lease?: LeaseLike }

/** With `keepTtl`, a key keeps the TTL or lease that it has. */
export interface SetExpiry extends Expiry { keepTtl?: boolean }

/** The time until a key or its lease expires (null: never), and the lease's id or null. */
export interface Lifetime { ttlMs: number | null; lease: number | null }

/** With `withVersion`: the revision of a key's creation, the number of its writes, and its lease or 0. */
export interface KeyVersion { created?: number; version?: number; lease?: number }

/** A key, its value, and the revision of its last write. */
export interface Item extends KeyVersion { key: Buffer; value: Buffer; revision: number }

/** The revision of a delete, and whether the key existed. */
export interface Deleted { revision: number; found: boolean }

/** The revision at which a range was deleted or a lease revoked, and how many keys that were. */
export interface DeletedKeys { revision: number; count: number }

/** The key that was set or deleted, the revision, and what the key held before. */
export interface Written { key: Buffer; revision: number; previous: Item | null }

/** The revision of an increment, and the number after it, which may have 64 bits. */
export interface Incremented { revision: number; value: bigint }

/** The revision of an append, and the bytes of the value after it. */
export interface Appended { revision: number; size: number }

/** The reply of a user's state machine, and the command's index or the last one that a query saw. */
export interface MachineResult { value: Buffer; rejected: boolean; revision: number }

/** Items as of the revision `at` (0 in a transaction), and whether the range has more. */
export interface Page { items: Item[]; more: boolean; at: number }

/** The number of keys in a range as of the revision `at` (0 in a transaction). */
export interface Counted { count: number; at: number }

/** A lease, its whole time and what is left of it, and the number of its keys. */
export interface LeaseInfo { lease: number; ttlMs: number; leftMs: number; keys: number }

/** The limits on the keys with a prefix (0: no limit), and their current number and size. */
export interface Quota {
  prefix: Buffer; keysMax: number; bytesMax: number; keys: number; bytes: number;
}

/** A node of the cluster, with its endpoints for other nodes and for clients. */
export interface Member { node: number; kind: "voter" | "learner"; peer: string; client: string }

/** What a watch reports. `part` is its place in its revision; `more`: another part follows. */
export interface Change extends KeyVersion {
  event: "set" | "delete" | "expire";
  key: Buffer;
  value: Buffer | null;
  revision: number;
  part: number;
  more: boolean;
  /** What the key held before, if the watch has asked for that. */
  previous: Item | null;
}

/**
 * Changes of a key, newest first. `first` is the oldest revision that the node knows of; `more`: it
 * knows further changes.
 */
export interface History { changes: Change[]; first: number; more: boolean }

/** A call has failed. `reply` has all fields of the failure. */
export class RaftbusError extends Error {
  override readonly name = "RaftbusError";
  /** Why, such as CONDITION_FAILED. */
  readonly code: string;
  /** Whether it may have changed something all the same. */
  readonly executed: "no" | "unknown";
  readonly reply: Fields;

  /** A mock can throw `new RaftbusError("NO_LEADER")`. Only the code TIMEOUT then has an unknown outcome. */
  constructor(replyOrCode: Fields | string) {
    const reply = typeof replyOrCode !== "string" ? replyOrCode
      : failure(replyOrCode, "a test has thrown this error", replyOrCode === "TIMEOUT" ? "unknown" : "no");
    super(`${reply.error}: ${reply.message} (executed: ${reply.executed})`);
    this.reply = reply;
    this.code = reply.error;
    this.executed = reply.executed;
  }
}

/** Whether this is a RaftbusError with one of these codes. */
export function is(error: unknown, ...codes: string[]): error is RaftbusError {
  return error instanceof RaftbusError && codes.includes(error.code);
}

/** Escapes the characters with which another client's text could forge a line or command a terminal. */
export function printable(text: string): string {
  return text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, (one) => `\\u{${one.codePointAt(0)!.toString(16)}}`);
}

/** A failure that the client has found, in the form of a node's. */
export function failure(error: string, message: string, executed = "no"): Fields {
  return { ok: false, error, message: printable(message), executed };
}

export const ABORTED = failure("ABORTED", "the call was aborted");

/**
 * Lets a result stand for one of its fields in a comparison, a sum or a text. Otherwise
 * `await client.count(prefix) > 0` would always be false.
 */
function standingFor(primitive: (result: Fields) => unknown): <T>(result: T) => T {
  const conversion = {
    value(this: Fields) {
      return primitive(this);
    },
  };
  return (result) => Object.defineProperty(result, Symbol.toPrimitive, conversion);
}

const asText = standingFor(({ value }) => `${value}`);
const asNumber = standingFor(({ value }) => value);
const asCount = standingFor(({ count }) => count);
const asSize = standingFor(({ size }) => size);
const asTtl = standingFor(({ ttlMs }) => ttlMs);
const asFound = standingFor(({ found }) => found);

function readVersion({ created, version, lease }: Fields): KeyVersion {
  return version === undefined ? {} : { created, version, lease };
}

/** Makes the item stand for the text of its value. */
export const itemOf = (item: Item): Item => asText(item);

export function readItem(key: Data, reply: Fields): Item | null {
  const { found, value, revision } = reply;
  return found ? itemOf({ key: Buffer.from(key), value, revision, ...readVersion(reply) }) : null;
}

export function readLifetime({ found, ttl_ms: ttlMs, lease }: Fields): Lifetime | null {
  return found ? asTtl({ ttlMs, lease }) : null;
}

export function readDeleted({ revision, found }: Fields): Deleted {
  return asFound({ revision, found });
}

export function readDeletedKeys({ revision, deleted }: Fields): DeletedKeys {
  return asCount({ revision, count: deleted });
}

function readPrevious(key: Data, { previous }: Fields): Item | null {
  return previous ? readItem(key, { ...previous, found: true }) : null;
}

export function readWritten(key: Data, reply: Fields): Written {
  const previous = readPrevious(key, reply);
  return { key: reply.key ?? Buffer.from(key), revision: reply.revision, previous };
}

export function readTaken(key: Data, reply: Fields): Written | null {
  return reply.previous ? readWritten(key, reply) : null;
}

export function readIncremented({ revision, value }: Fields): Incremented {
  return asNumber({ revision, value: BigInt(value.toString()) });
}

export function readAppended({ revision, size }: Fields): Appended {
  return asSize({ revision, size });
}

export function readCounted({ count, at = 0 }: Fields): Counted {
  return asCount({ count, at });
}

export function readPage({ items, more, at = 0 }: Fields): Page {
  const read = ([key, value, revision, created, version, lease]: any[]) =>
    ({ key, value, revision, ...readVersion({ created, version, lease }) });
  return { items: items.map(read), more, at };
}

export function readChange(reply: Fields): Change {
  const { event, key, value, revision, part = 0, more = false } = reply;
  const previous = readPrevious(key, reply);
  return { event, key, value, revision, part, more, previous, ...readVersion(reply) };
}

export function readHistory({ events, first, more = false }: Fields): History {
  return { changes: events.map(readChange), first, more };
}

export function readLeases({ leases }: Fields): LeaseInfo[] {
  return leases.map(
    ({ lease, ttl_ms: ttlMs, left_ms: leftMs, keys }: Fields) => ({ lease, ttlMs, leftMs, keys }));
}

export function readQuotas({ quotas }: Fields): Quota[] {
  return quotas.map(({ prefix, keys_max: keysMax, bytes_max: bytesMax, keys, bytes }: Fields) =>
    ({ prefix, keysMax, bytesMax, keys, bytes }));
}
