// SPDX-License-Identifier: MPL-2.0
// options: the options of the client and of its calls.
// Owns: their types. Must not know: how they are checked or sent.

import type { CallOptions, Data, SetExpiry, Value } from "./values.js";

/** How a cluster is reached. */
export interface ClientOptions {
  /** One node or more. Default: $RAFTBUS_ENDPOINTS, or the local cluster. */
  endpoints?: string | string[];
  /** The path of a key file. Default: $RAFTBUS_KEY, or ~/.config/raftbus/key if it exists. */
  key?: string;
  /** For calls that name no other. Default: 10,000, or more if a failover takes longer. */
  timeoutMs?: number;
  /** Whether the other members are used, too. Default: true. */
  discover?: boolean;
  /** The client's name in traces and in `raftbus top`. Default: the name of the script. */
  name?: string;
}

/** `at`: only the node at this endpoint is asked. */
export interface NodeOptions extends CallOptions { at?: string }

/** A read is linearizable unless it says otherwise. */
export interface ReadOptions extends CallOptions {
  consistency?: "linearizable" | "lease" | "local";
  /** Reads as of this revision. COMPACTED is thrown if that is gone. */
  at?: number;
}

/** With `withVersion`, keys have the fields of KeyVersion. The setting key-versions must be on. */
export interface VersionOptions { withVersion?: boolean }

/** How a range is read. `timeoutMs` is for each page. */
export interface ScanOptions extends ReadOptions, VersionOptions {
  /** The maximum number of keys in all pages together. Default: all. */
  limit?: number;
  pageSize?: number;
  keysOnly?: boolean;
  reverse?: boolean;
  /**
   * Default: true; all pages are as of the first one's revision. Without it each page is of its own
   * moment, and the reader may be slow.
   */
  oneRevision?: boolean;
}

/** Which changes a watch reports. */
export interface WatchOptions extends CallOptions, VersionOptions {
  after?: number;
  incarnation?: number;
  /** Changes tell what the key held before. */
  prev?: boolean;
  /** Leaves out the other kind. */
  only?: "set" | "delete";
}

/**
 * Conditions: the revision of the key's last write (0: it is absent), and its value. A condition that
 * is present, but undefined or null, throws.
 */
export interface WriteOptions extends CallOptions { ifRevision?: number; ifValue?: Value }

/** With `ifAbsent`, the key must not exist. */
export interface SetOptions extends WriteOptions, SetExpiry { ifAbsent?: boolean }

/** The limits of a quota. 0 means no limit, and two of them remove the quota. */
export interface QuotaOptions extends CallOptions { keysMax?: number; bytesMax?: number }

/** A change to a user's credential or permissions. */
export interface KeyChange {
  action: "add" | "grant" | "rotate" | "revoke" | "suspend" | "resume";
  name?: string;
  /** In Z85. */
  publicKey?: string;
  role?: "watcher" | "app" | "operator" | "admin";
  /** The prefixes that the user may read. */
  read?: Data[];
  /** The prefixes that the user may write. */
  write?: Data[];
  rate?: number;
  bytesPerSecond?: number;
  expiresMs?: number;
  graceMs?: number;
}

/** Selects audit records by their first revision, their key, and the user who caused them. */
export interface AuditOptions extends NodeOptions {
  from?: number;
  /** Pass 0, and then each reply's `offset`, to read a very large revision in several pages. */
  offset?: number;
  key?: Data;
  by?: string;
}
