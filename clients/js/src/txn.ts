// SPDX-License-Identifier: MPL-2.0
// txn: `new Txn(When.value("a", "1")).andThen(Op.set("a", "2")).otherwise(Op.get("a"))`.
// Owns: the form of transactions in requests and replies. Must not know: how they are sent.

import { readDeleted, readItem, readPage } from "./values.js";
import type { Data, Deleted, Fields, Item, Page, Range } from "./values.js";

/** A condition of a transaction. */
export type When = { key: Data } & ({ value: Data } | { revision: number } | { present: boolean });
export const When = {
  /** The key exists with this value. */
  value: (key: Data, value: Data): When => ({ key, value }),
  /** The key was last written at this revision; 0: it is absent. */
  revision: (key: Data, revision: number): When => ({ key, revision }),
  /** The key exists, or does not. */
  present: (key: Data, present = true): When => ({ key, present }),
};

/** A step of a transaction. */
export type Op = { op: "SET" | "DELETE" | "GET" | "SCAN" } & Fields;
export const Op = {
  /** Writes a key. Its result is the revision. */
  set: (key: Data, value: Data, { ttlMs }: { ttlMs?: number } = {}): Op =>
    ({ op: "SET", key, value, ttl_ms: ttlMs }),
  /** Deletes a key. Its result is a Deleted. */
  delete: (key: Data): Op => ({ op: "DELETE", key }),
  /** Reads a key. Its result is an Item, or null. */
  get: (key: Data): Op => ({ op: "GET", key }),
  /** Reads a range. Its result is a Page. */
  scan: (range: Range, { limit, keysOnly }: { limit?: number; keysOnly?: boolean } = {}): Op =>
    ({ op: "SCAN", ...range, limit, keys_only: keysOnly }),
};

/** What a step has returned. */
export type OpResult = number | Deleted | Item | Page | null;

/** Whether the conditions held, and the result of each step that was carried out. */
export interface TxnResult { succeeded: boolean; revision: number; results: OpResult[] }

/** Conditions, and the steps that are carried out as one write if all hold, or if not. */
export class Txn {
  /** As the protocol has it. */
  readonly fields: { if: When[]; then: Op[]; else: Op[] };

  constructor(...conditions: When[]) {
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

export function readTxn({ fields }: Txn, { succeeded, revision, results }: Fields): TxnResult {
  const ops = succeeded ? fields.then : fields.else;
  const read = (result: Fields, place: number): OpResult => {
    switch (ops[place].op) {
      case "SET": return result.revision;
      case "DELETE": return readDeleted(result);
      case "GET": return readItem(ops[place].key, result);
      case "SCAN": return readPage(result);
    }
  };
  return { succeeded, revision, results: results.map(read) };
}
