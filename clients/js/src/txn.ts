// SPDX-License-Identifier: MPL-2.0
// txn: `new Txn(When.value("a", "1")).andThen(Op.set("a", "2")).otherwise(Op.get("a"))`.
// Owns: the form of transactions in requests and replies. Must not know: how they are sent.

import { checked, checkedKeys, checkedRange, deletedRange, leaseId, toNumber, toValue } from "./arguments.js";
import {
  readAppended, readCounted, readDeleted, readDeletedKeys, readIncremented, readItem,
  readLifetime, readPage, readTaken, readWritten,
} from "./values.js";
import type {
  Appended, Counted, Data, Deleted, DeletedKeys, DeletedRange, Expiry, Fields, Incremented, Item, LeaseLike,
  Lifetime, Page, Range, SetExpiry, Value, Written,
} from "./values.js";

/** A condition of a transaction. */
export type When =
  | { key: Data } & ({ value: Data } | { revision: number } | { present: boolean })
  | { prefix: Data } & ({ unchanged_since: number } | { count: number })
  | { lease: number }
  | Compared & { no_end?: boolean; compare: Property; is: Relation; to: Value };
type Compared = { key: Data } | { start: Data; end?: Data };
type Property = "value" | "revision" | "lease" | "created" | "version";
type Relation = "=" | "!=" | "<" | ">";
export const When = {
  /** The key exists with this value. */
  value: (key: Data, value: Value): When => ({ key, value: toValue(value) }),
  /** The key was last written at this revision; 0: it is absent. */
  revision: (key: Data, revision: number): When => ({ key, revision }),
  /** The key exists, or does not. */
  present: (key: Data, present = true): When => ({ key, present }),
  /** No key with this prefix was set or deleted after the revision `since`. */
  unchanged: (prefix: Data, since: number): When => ({ prefix, unchanged_since: since }),
  /** Exactly `count` keys have this prefix. */
  count: (prefix: Data, count: number): When => ({ prefix, count }),
  /** The lease has neither expired nor been revoked. */
  alive: (lease: LeaseLike): When => ({ lease: leaseId(lease) }),
  /**
   * The property of the key, or of every key in the range, has this relation to the operand. An
   * absent key has no value, and its numbers are 0. Values are ordered as bytes, so "<" and ">" refuse
   * a number for a value.
   */
  compare: (keys: Data | Compared, compare: Property, is: Relation, operand: Value): When => {
    const given = checkedKeys("When.compare", keys, ["key", "start", "end"]) as Compared & Fields;
    if (compare === "value" && ["<", ">"].includes(is) && ["number", "bigint"].includes(typeof operand)) {
      throw new TypeError(`values are ordered as text, in which 9 comes after 10, so "${is}" takes no number: ` +
        "read the key, compare in your program, and write with When.revision");
    }
    const to = compare === "value" ? toValue(operand) : toNumber("the operand", operand);
    return { ...given, no_end: "start" in given && !given.end, compare, is, to };
  },
};

/** A step of a transaction. */
export type Op =
  { op: "SET" | "INCREMENT" | "APPEND" | "DELETE" | "GET" | "SCAN" | "COUNT" | "TXN" } & Fields;
export const Op = {
  /** Writes a key. Its result is the revision. */
  set: (key: Data, value: Value, expiry?: SetExpiry): Op => {
    const { ttlMs, lease, keepTtl } = checked("Op.set", expiry, ["ttlMs", "lease", "keepTtl"]);
    return { op: "SET", key, value: toValue(value), ttl_ms: ttlMs, lease, keep_ttl: keepTtl };
  },
  /** As set. Its result is a Written, with what the key held. */
  swap: (key: Data, value: Value, expiry?: SetExpiry): Op =>
    ({ ...Op.set(key, value, expiry), prev: true }),
  /** Writes the key of `prefix` and the revision in 16 digits. Its result is a Written. */
  setSequential: (prefix: Data, value: Value, expiry?: Expiry): Op =>
    ({ ...Op.set(prefix, value, expiry), sequence: true }),
  /** Adds to a decimal number. Its result is an Incremented. */
  increment: (key: Data, by: number | bigint = 1, ...rest: unknown[]): Op =>
    plain({ op: "INCREMENT", key, by: toNumber("by", by) }, rest),
  /** Adds bytes at the end of a value. Its result is an Appended. */
  append: (key: Data, value: Data, ...rest: unknown[]): Op =>
    plain({ op: "APPEND", key, value }, rest),
  /** Deletes a key. Its result is a Deleted. */
  delete: (key: Data, ...rest: unknown[]): Op => plain({ op: "DELETE", key }, rest),
  /** As delete. Its result is a Written, with what the key held, or null if the key was absent. */
  take: (key: Data, ...rest: unknown[]): Op => plain({ op: "DELETE", key, prev: true }, rest),
  /** Deletes all keys of a range. Its result is a DeletedKeys. */
  deleteRange: (range: DeletedRange, ...rest: unknown[]): Op =>
    plain({ op: "DELETE", ...deletedRange("Op.deleteRange", range) }, rest),
  /** Reads a key. Its result is an Item, or null. */
  get: (key: Data, ...rest: unknown[]): Op => plain({ op: "GET", key }, rest),
  /** Reads the remaining time and the lease of a key. Its result is a Lifetime, or null. */
  ttl: (key: Data, ...rest: unknown[]): Op =>
    ({ ...plain({ op: "GET", key }, rest), with_ttl: true }),
  /** Reads a range. Its result is a Page. */
  scan: (range: Range, options?: { limit?: number; keysOnly?: boolean; reverse?: boolean }): Op => {
    const { limit, keysOnly, reverse } =
      checked("Op.scan", isIndex(options) ? {} : options, ["limit", "keysOnly", "reverse"]);
    return { op: "SCAN", ...checkedRange("Op.scan", range), limit, keys_only: keysOnly, reverse };
  },
  /** Runs a nested transaction. Its result is a TxnResult. */
  txn: (txn: Txn, ...rest: unknown[]): Op => plain({ op: "TXN", ...txn.fields }, rest),
  /** Counts the keys of a range. Its result is a Counted. */
  count: (range: Range, ...rest: unknown[]): Op =>
    plain({ op: "COUNT", ...checkedRange("Op.count", range) }, rest),
};

// `keys.map(Op.get)` passes an index and the array, which are not options.
const isIndex = (argument: unknown) => typeof argument === "number";

/** Returns a step that takes no options, unless some were given. */
function plain(step: Op, [options]: unknown[]): Op {
  if (options == null || isIndex(options)) return step;
  throw new TypeError(`a ${step.op} step takes no options: put conditions into new Txn(When...)`);
}

/** What a step has returned. */
export type OpResult =
  number | Written | Incremented | Appended | Deleted | DeletedKeys | Item | Page | Counted
  | Lifetime | TxnResult | null;

/** Whether the conditions held, and the result of each step that was carried out. */
export interface TxnResult { succeeded: boolean; revision: number; results: OpResult[] }

const CONDITION_FIELDS = ["key", "value", "revision", "present", "prefix", "unchanged_since", "count",
  "lease", "start", "end", "no_end", "compare", "is", "to"];

/** Conditions, and the steps that are carried out as one write if all hold, or if not. */
export class Txn {
  /** As the protocol has it. */
  readonly fields: { if: When[]; then: Op[]; else: Op[] };

  constructor(...conditions: When[]) {
    // A node would read a step in this place as a test of the key's value.
    for (const condition of conditions) checked("new Txn", condition, CONDITION_FIELDS);
    this.fields = { if: conditions, then: [], else: [] };
  }

  /** Adds steps for the case that all conditions hold. (`await` would call a method `then`.) */
  andThen(...ops: Op[]): this {
    this.fields.then = [...this.fields.then, ...ops];
    return this;
  }

  /** Adds steps for the case that a condition does not hold. */
  otherwise(...ops: Op[]): this {
    this.fields.else = [...this.fields.else, ...ops];
    return this;
  }
}

export function readTxn({ fields }: { fields: Fields }, reply: Fields): TxnResult {
  const { succeeded, revision, results } = reply;
  const ops: Op[] = succeeded ? fields.then : fields.else;
  const read = (result: Fields, place: number): OpResult => {
    const { op, key, prev, sequence, with_ttl: withTtl } = ops[place];
    if (prev && op === "DELETE") return readTaken(key, result);
    if (prev || sequence) return readWritten(key, result);
    switch (op) {
      case "SET": return result.revision;
      case "INCREMENT": return readIncremented(result);
      case "APPEND": return readAppended(result);
      case "DELETE": return key === undefined ? readDeletedKeys(result) : readDeleted(result);
      case "GET": return withTtl ? readLifetime(result) : readItem(key, result);
      case "SCAN": return readPage(result);
      case "TXN": return readTxn({ fields: ops[place] }, result);
      case "COUNT": return readCounted(result);
    }
  };
  return { succeeded, revision, results: results.map(read) };
}
