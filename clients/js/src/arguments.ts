// SPDX-License-Identifier: MPL-2.0
// arguments: the checks that keep a misspelt or misplaced argument from being ignored.
// Owns: the forms that arguments may take, and their conversion to the protocol's types.
// Must not know: how a request is sent.

import { inspect } from "node:util";
import type { Data, Fields, LeaseLike, NodeLike, Value } from "./values.js";

/** The options that every call takes. */
export const CALL = ["timeoutMs", "signal"];

/** Lies between the key of a lock and the rest of a key in its queue. */
export const QUEUE_SEPARATOR = "\0queue/";

const DURATIONS = new Set(["timeoutMs", "ttlMs", "waitMs", "expiresMs", "graceMs"]);
const NUMBERS = new Set(["after", "ifRevision", "limit"]);
const CONDITIONS = ["ifRevision", "ifValue", "ifAbsent"];
const FLAGS = new Set(["discover", "oneRevision", "ifAbsent"]); // the node checks all others
const HINTS = new Map([["nx", "ifAbsent"], ["hosts", "endpoints"], ["host", "endpoints"],
  ["url", "endpoints"], ["keyfile", "key"]]);

/** Returns a copy of the options in their plain form. Throws for a name that is not `known`. */
export function checked<T extends object>(call: string, options: T | undefined, known: string[]): T {
  if (options == null) return {} as T;
  if (typeof options !== "object" || Array.isArray(options) || ArrayBuffer.isView(options)
    || options instanceof AbortSignal) {
    throw new TypeError(`${call}() takes an object with ${known.join(", ")}, not ${shown(options)}`);
  }
  const given: Fields = options;
  for (const name of Object.keys(given)) {
    if (!known.includes(name) && given[name] !== undefined) {
      throw new TypeError(`${call}() does not take "${name}". ${advice(name, known)}`);
    }
  }
  checkConditions(given, CONDITIONS);
  const plain: Fields = {};
  for (const name of known) if (given[name] != null) plain[name] = converted(name, given[name]);
  return plain as T;
}

/** Refuses `{ ifRevision: item?.revision }` for an absent item. */
export function checkConditions(given: Fields, names: string[]): void {
  for (const name of names) {
    if (name in given && given[name] == null) {
      throw new TypeError(`${name} is ${given[name]}, so the write would have no condition: pass a value, ` +
        "or the revision 0 for a key that must be absent");
    }
  }
}

function converted(name: string, value: any): unknown {
  if (DURATIONS.has(name)) return toMs(name, value);
  if (NUMBERS.has(name)) return toNumber(name, value);
  if (name === "ifValue") return toValue(value);
  if (name === "lease") return leaseId(value);
  if (FLAGS.has(name) && typeof value === "string") {
    throw new TypeError(`${name} must be true or false, not ${shown(value)}`);
  }
  if (name === "signal" && typeof value.addEventListener !== "function") {
    throw new TypeError("signal must be an AbortSignal, such as controller.signal");
  }
  return value;
}

function advice(name: string, known: string[]): string {
  const plain = name.toLowerCase().replaceAll("_", "");
  const hint = HINTS.get(plain);
  const meant = hint && known.includes(hint) ? hint
    : known.find((other) => [plain, `${plain}ms`].includes(other.toLowerCase()));
  return meant ? `Did you mean ${meant}?` : `It takes ${known.join(", ")}.`;
}

const shown = (value: unknown) => inspect(value, { depth: 0, maxStringLength: 40 });

/** Accepts a bigint, and digits such as those of an environment variable. */
export function toNumber(name: string, value: unknown): number {
  if (typeof value === "number" && !Number.isNaN(value)) return value;
  if (typeof value !== "bigint" && !(typeof value === "string" && /^-?\d+$/.test(value))) {
    throw new TypeError(`${name} must be a number, not ${shown(value)}`);
  }
  if (Number.isSafeInteger(Number(value))) return Number(value);
  throw new RangeError(`${name} must lie between -(2^53) and 2^53, unlike ${value}`);
}

export const toMs = (name: string, value: unknown) => Math.ceil(toNumber(name, value));

/** An integer is stored in decimal digits, as increment() stores it. */
export function toValue(value: Value): Data {
  return typeof value === "bigint" || Number.isSafeInteger(value) ? `${value}` : value as Data;
}

export function leaseId(lease: LeaseLike): number {
  if (typeof lease !== "object") return lease;
  const id = "id" in lease ? lease.id : lease.lease;
  if (!id) throw new TypeError(`a lease must be a granted lease or its id, not ${shown(lease)}`);
  return id;
}

export function nodeId(node: NodeLike): number {
  return toNumber("node", typeof node === "object" ? node?.node : node);
}

/** The key of a lock. Names such as numbers and URLs are used in their text form. */
export function lockKey(name: unknown): Data {
  const isBytes = name instanceof Uint8Array;
  if (name == null || typeof name === "function"
    || (!isBytes && typeof name === "object" && `${name}`.startsWith("[object "))) {
    throw new TypeError(`the name of a lock must be a string or bytes, not ${shown(name)}`);
  }
  const key = isBytes ? Buffer.concat([Buffer.from("lock/"), name]) : `lock/${name}`;
  if (key.includes(QUEUE_SEPARATOR)) {
    throw new RangeError(`the name of a lock must not contain ${shown(QUEUE_SEPARATOR)}, ` +
      "which begins the keys of a queue");
  }
  return key;
}

const isData = (value: unknown): value is Data => typeof value === "string" || value instanceof Uint8Array;

/** Checks a range, for which a string or bytes are the prefix. `more` names the op's further fields. */
export function checkedRange(call: string, range: Data | object, ...more: string[]): Fields {
  return isData(range) ? { prefix: range } : checked(call, range, ["prefix", "start", "end", ...more]);
}

/** As checkedRange, for a deletion. */
export function deletedRange(call: string, range: Data | object, ...more: string[]): Fields {
  const { all, ...fields } = checkedRange(call, range, "all", ...more);
  if (all === undefined || all === false) return fields;
  if (all !== true || ["prefix", "start", "end"].some((name) => name in fields)) {
    throw new TypeError("all must be true or false, and excludes prefix, start and end");
  }
  return { ...fields, start: "", no_end: true };
}

/** Refuses an empty prefix, which an unset variable usually causes, also in the steps of a transaction. */
export function checkDeletions(request: Fields): void {
  if (request?.op === "DELETE" && request.prefix?.length === 0) {
    throw new TypeError("an empty prefix would delete every key: to do that, use deleteRange({ all: true })");
  }
  if (request?.op !== "TXN") return;
  for (const steps of [request.then, request.else]) if (Array.isArray(steps)) steps.forEach(checkDeletions);
}

/** Checks a selection of keys, for which a string or bytes are one key. */
export function checkedKeys(call: string, keys: Data | object, known: string[]): Fields {
  return isData(keys) ? { key: keys } : checked(call, keys, known);
}
