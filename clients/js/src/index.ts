// SPDX-License-Identifier: MPL-2.0
// index: the client of raftbus. Owns: which names are public.

export * from "./client.js";
export type { Lease } from "./lease.js";
export type { Lock, LockOptions } from "./lock.js";
export { Op, Txn, When, type OpResult, type TxnResult } from "./txn.js";
export { RaftbusError } from "./values.js";
export type {
  Appended, CallOptions, Change, Counted, Data, Deleted, DeletedKeys, Expiry, Fields, History,
  Incremented, Item, LeaseInfo, Member, Page, Range, Written,
} from "./values.js";
