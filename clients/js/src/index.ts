// SPDX-License-Identifier: MPL-2.0
// index: the client of raftbus. Owns: which names are public, and the package's version.

/// <reference types="node" preserve="true" />

export const version: string = "3.0.0";

export { Client } from "./client.js";
export type { Election } from "./election.js";
export type { Lease, LeaseOptions } from "./lease.js";
export type { LocalCopy, Snapshot, Update } from "./local_copy.js";
export type { Lock, LockMode, LockOptions } from "./lock.js";
export type { ConnectionState } from "./nodes.js";
export * from "./options.js";
export type { Registration } from "./registration.js";
export { Op, Txn, When, type OpResult, type TxnResult } from "./txn.js";
export { RaftbusError } from "./values.js";
export type {
  Appended, CallOptions, Change, Counted, Data, Deleted, DeletedKeys, DeletedRange, Expiry, Fields, History,
  Incremented, Item, KeyVersion, LeaseInfo, LeaseLike, Lifetime, MachineResult, Member, NodeLike,
  OpenRange, Page, Quota, Range, SetExpiry, Value, Written,
} from "./values.js";
export type { Watch } from "./watch.js";
