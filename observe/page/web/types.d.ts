// SPDX-License-Identifier: MPL-2.0
// The data that the server sends. observe/page/{feed,trends,listing,locks,key_history}.cpp produce it.

/** Bytes in JSON: a string if they are UTF-8. */
type Bytes = string | { base64: string };
type Child = Node | string;

interface Offer {
  mode: "node" | "locked" | "client" | "login" | "sim";
  writes: boolean;
  faults: boolean;
  /** Empty without a login. */
  user: string;
}

type Measure = "rate" | "p99_ms" | "sync_ms" | "cpu" | "memory" | "data" | "lag" | "clients" | "keys";
type NodeSample = { node: number } & { [name in Measure]?: number };

/** A field is null or absent if the node is down, runs without --trace, or denies the trace. */
interface NodeState extends NodeSample {
  role: string;
  kind: string;
  client: string;
  reason: string;
  page?: string;
  version?: string;
  cluster_name?: string;
  term?: number;
  commit?: number;
  uptime_ms?: number;
  leases?: number;
  sessions?: number;
  watches?: number;
  memory_budget_bytes?: number;
  disk_free_bytes?: number;
  disk_size_bytes?: number;
}

/** `at` is in microseconds. */
interface Sample {
  at: number;
  nodes: NodeSample[];
}

interface Diagnosis {
  state: string;
  sentence: string;
  service?: { text: string } | null;
  findings?: { kind: string; node: number; text: string; advice: string }[];
  recent?: { kind: string; node: number; text: string; advice: string; ago_ms: number }[];
  unknown?: string[];
}

/** A prefix or a client, with its requests and bytes per second. */
interface ClientRow {
  /** The client's address. */
  client?: string | null;
  program?: string | null;
  pid?: number | null;
}

interface WaiterRow extends ClientRow {
  lock: Bytes;
}

interface LoadRow extends ClientRow {
  prefix?: string;
  protocol?: string;
  user?: string | null;
  requests: number;
  bytes: number;
}

interface Frame {
  busiest?: { prefixes: LoadRow[]; clients: LoadRow[]; caveat: string; waiters?: WaiterRow[] | null };
  at: number;
  nodes: NodeState[];
  diagnosis: Diagnosis;
  events: unknown[];
  news: unknown[];
  not_shown: number;
}

interface RaftMessage {
  at: number;
  type: string;
  text: string;
  from: string;
  to: string;
  /** The client request that the message serves, or an empty string. */
  request: string;
  /** It is true for the arrival of a request, for its reply, and for other notes of an actor. */
  mark?: boolean;
  /** The error code of a reply; an empty string after a success. */
  error?: string;
  /** Of the arrival of a request: its reply, once that is known. */
  reply?: RaftMessage;
}

/** `ttl_ms` is null for a permanent key, and absent if the node is too old to report it. */
interface Expiry {
  ttl_ms?: number | null;
  lease?: string | null;
}

interface KeyReply extends Expiry {
  found: boolean;
  value: Bytes | null;
  revision: number;
}

interface KeyRow extends Expiry {
  key: Bytes;
  revision: number;
  size?: number;
  preview?: Bytes;
}

interface FolderRow {
  folder: Bytes;
  count: number;
  exact: boolean;
}

interface Listing<Row = KeyRow | FolderRow> {
  rows: Row[];
  examined: number;
  next: Bytes | null;
}

interface LockRow {
  name: Bytes;
  /** The name is the prefix of the contenders' keys. */
  by_prefix?: boolean;
  holders: KeyRow[];
  /** It is absent for a plain lock without a queue. */
  waiters?: KeyRow[];
  more_holders?: boolean;
  more_waiters?: boolean;
}

interface KeyChange {
  event: string;
  revision: number;
  size: number;
  value: Bytes;
}

interface LeaseRow {
  lease: string;
  ttl_ms: number;
  left_ms: number;
  keys: number;
  owner?: string;
}

/** A part of the page with an address of its own. */
interface View {
  enter(parameters: URLSearchParams): void;
  leave?(): void;
}
