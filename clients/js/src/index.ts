// SPDX-License-Identifier: MPL-2.0
// index: the client of raftbus. Owns: which names are public.

export * from "./client.js";
export type { Lock, LockOptions } from "./lock.js";
export { Op, Txn, When, type OpResult, type TxnResult } from "./txn.js";
export { RaftbusError } from "./values.js";
export type {
  CallOptions, Change, Data, Deleted, Fields, Item, Member, Page, Range,
} from "./values.js";
