// SPDX-License-Identifier: MPL-2.0
// client: what programs call.
// Owns: a method for each op of docs/reference/protocol.md. Must not know: sockets, retries.

import { Calls, type Favourite } from "./calls.js";
import { Lease } from "./lease.js";
import { Lock, type LockOptions } from "./lock.js";
import { Nodes } from "./nodes.js";
import { readEndpoints, readKey } from "./settings.js";
import { readTxn, type Txn, type TxnResult } from "./txn.js";
import {
  is, readAppended, readCounted, readDeleted, readDeletedKeys, readHistory, readIncremented,
  readItem, readLeases, readPage, readWritten,
} from "./values.js";
import type {
  Appended, CallOptions, Change, Counted, Data, Deleted, DeletedKeys, Expiry, Fields, History,
  Incremented, Item, LeaseInfo, Member, Page, Range, Written,
} from "./values.js";
import { watch } from "./watch.js";

/** How a cluster is reached. */
export interface ClientOptions {
  /** One node or more. Default: $RAFTBUS_ENDPOINTS, or the local cluster. */
  endpoints?: string | string[];
  /** The path of a key file. Default: $RAFTBUS_KEY, or ~/.config/raftbus/key if it exists. */
  key?: string;
  /** For calls that name no other. Default: 10,000. */
  timeoutMs?: number;
  /** Whether the other members are used, too. Default: true. */
  discover?: boolean;
}

/** `at`: only the node at this endpoint is asked. */
export interface NodeOptions extends CallOptions { at?: string }

/** A read is linearizable unless it says otherwise. */
export interface ReadOptions extends CallOptions {
  consistency?: "linearizable" | "lease" | "local";
  /** Reads as of this revision. COMPACTED is thrown if that is gone. */
  at?: number;
}

/** How a range is read. `timeoutMs` is for each page. */
export interface ScanOptions extends ReadOptions {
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
export interface WatchOptions extends CallOptions {
  after?: number;
  incarnation?: number;
  /** Changes tell what the key held before. */
  prev?: boolean;
  /** Leaves out the other kind. */
  only?: "set" | "delete";
}

/** Conditions: the revision of the key's last write (0: it is absent), and its value. */
export interface WriteOptions extends CallOptions { ifRevision?: number; ifValue?: Data }

/** One cluster, for any number of calls at a time. Calls that fail throw a RaftbusError. */
export class Client {
  #nodes: Nodes;
  #calls: Calls;
  #timeoutMs: number;

  constructor({ endpoints, key, timeoutMs = 10_000, discover = true }: ClientOptions = {}) {
    const given = readEndpoints(endpoints);
    this.#nodes = new Nodes(given, readKey(key, given[0]), discover);
    this.#calls = new Calls(this.#nodes);
    this.#timeoutMs = timeoutMs;
  }

  /** Closes all connections, so that the program can end. What is under way fails with CLOSED. */
  close(): void {
    this.#nodes.close();
  }

  /** Any op but WATCH, with the protocol's fields. */
  async request(op: string, fields: Fields = {}, options: NodeOptions = {}): Promise<Fields> {
    if (op === "WATCH") throw new TypeError("WATCH has many replies: call watch()");
    const { timeoutMs = this.#timeoutMs, at, signal } = options;
    return this.#calls.call({ op, ...fields }, timeoutMs, at && readEndpoints(at)[0], signal);
  }

  // As request(), for ops whose option `at` is a revision.
  #read(op: string, fields: Fields, options: ReadOptions, favourite?: Favourite): Promise<Fields> {
    const { timeoutMs = this.#timeoutMs, at, consistency, signal } = options;
    const request = { op, ...fields, at, consistency };
    return this.#calls.call(request, timeoutMs, undefined, signal, favourite);
  }

  #write(op: string, fields: Fields, options: WriteOptions & Expiry): Promise<Fields> {
    const { ifRevision, ifValue, ttlMs, lease } = options;
    return this.request(
      op, { ...fields, if_revision: ifRevision, if_value: ifValue, ttl_ms: ttlMs, lease }, options);
  }

  // ---- keys

  /** Reads a key; null if it is absent. */
  async get(key: Data, options: ReadOptions = {}): Promise<Item | null> {
    return readItem(key, await this.#read("GET", { key }, options));
  }

  /** The changes of a key that the cluster still knows. */
  async history(key: Data, options: CallOptions & { limit?: number } = {}): Promise<History> {
    return readHistory(await this.request("HISTORY", { key, limit: options.limit }, options));
  }

  /** Writes a key if the conditions hold, and returns the revision. */
  async set(key: Data, value: Data, options: WriteOptions & Expiry = {}): Promise<number> {
    return (await this.#write("SET", { key, value }, options)).revision;
  }

  /** As set(), and tells what the key held. */
  async swap(key: Data, value: Data, options: WriteOptions & Expiry = {}): Promise<Written> {
    return readWritten(key, await this.#write("SET", { key, value, prev: true }, options));
  }

  /** Writes a new key: `prefix`, and the revision in 16 digits. */
  async setSequential(
    prefix: Data, value: Data, options: CallOptions & Expiry = {},
  ): Promise<Written> {
    const fields = { key: prefix, value, sequence: true };
    return readWritten(prefix, await this.#write("SET", fields, options));
  }

  /** Adds to a decimal number. An absent key counts as 0. */
  async increment(key: Data, by = 1, options?: CallOptions): Promise<Incremented> {
    return readIncremented(await this.request("INCREMENT", { key, by }, options));
  }

  /** Adds bytes at the end of a value. An absent key counts as empty. */
  async append(key: Data, value: Data, options?: CallOptions): Promise<Appended> {
    return readAppended(await this.request("APPEND", { key, value }, options));
  }

  /** Deletes a key if the conditions hold. */
  async delete(key: Data, options: WriteOptions = {}): Promise<Deleted> {
    return readDeleted(await this.#write("DELETE", { key }, options));
  }

  /** As delete(), and tells what the key held. */
  async take(key: Data, options: WriteOptions = {}): Promise<Written> {
    return readWritten(key, await this.#write("DELETE", { key, prev: true }, options));
  }

  /** Commits an entry that changes nothing, and returns its revision. */
  async noop(options?: CallOptions): Promise<number> {
    return (await this.request("NO-OP", {}, options)).revision;
  }

  /** Carries out a transaction. */
  async txn(txn: Txn, options?: CallOptions): Promise<TxnResult> {
    return readTxn(txn, await this.request("TXN", txn.fields, options));
  }

  // ---- ranges

  /** Deletes all keys of a range, at one revision. */
  async deleteRange(range: Range, options?: CallOptions): Promise<DeletedKeys> {
    return readDeletedKeys(await this.request("DELETE", range, options));
  }

  /** Counts the keys of a range. */
  async count(range: Range, options: ReadOptions = {}): Promise<Counted> {
    return readCounted(await this.#read("COUNT", range, options));
  }

  /** The keys of a range in order, as one page or more. */
  async *pages(range: Range, options: ScanOptions = {}): AsyncGenerator<Page, void> {
    const { pageSize, keysOnly, reverse, oneRevision = true } = options;
    let { start, end } =
      "prefix" in range ? { start: range.prefix, end: endOf(range.prefix) } : range;
    const favourite = {}; // only that node keeps the revision for the next page
    for (let first = true; ; first = false) {
      const bounds = first ? range : { start, end, no_end: end === undefined || undefined };
      const fields = { ...bounds, limit: pageSize, keys_only: keysOnly, reverse };
      let page: Page;
      try {
        page = readPage(await this.#read("SCAN", fields, options, favourite));
      } catch (error) {
        if (!is(error, "BAD_REQUEST") || first || end !== undefined) throw error;
        const { timeoutMs, signal } = options;
        end = endForOlderNode(await this.status({ timeoutMs, signal }));
        continue;
      }
      const last = page.more && Buffer.from(page.items.at(-1)!.key);
      if (oneRevision) options = { ...options, at: page.at || undefined };
      yield page;
      if (!last) return;
      if (reverse) end = last;
      else start = Buffer.concat([last, Buffer.of(0)]);
    }
  }

  /** The items of pages(), one by one. */
  async *scan(range: Range, options?: ScanOptions): AsyncGenerator<Item, void> {
    for await (const { items } of this.pages(range, options)) yield* items;
  }

  /**
   * Every change of a key or prefix after the revision `after` (of that `incarnation`), or from the
   * first iteration on. Once it has begun within `timeoutMs`, it outlasts any outage.
   */
  watch(
    target: { key: Data } | { prefix: Data }, options: WatchOptions = {},
  ): AsyncGenerator<Change, void> {
    const { after, incarnation, prev, only, timeoutMs = this.#timeoutMs, signal } = options;
    const from = after === undefined ? undefined : after + 1;
    return watch(this.#nodes, { ...target, from, incarnation, prev, only }, timeoutMs, signal);
  }

  // ---- leases and locks

  /**
   * Keeps a new lease alive during `work`, then revokes it, and returns the result. Throws
   * LEASE_EXPIRED then if it was lost. It outlasts a dead program by `ttlMs`; default: 10,000.
   */
  lease<T>(
    work: (lease: Lease) => T | Promise<T>, options: { ttlMs?: number; signal?: AbortSignal } = {},
  ): Promise<T> {
    return new Lease(this, options.ttlMs ?? 10_000).during(work, options.signal);
  }

  /** Returns the id of a new lease, which expires unless it is renewed within `ttlMs`. */
  async grantLease(ttlMs: number, options?: CallOptions): Promise<number> {
    return (await this.request("LEASE", { ttl_ms: ttlMs }, options)).lease;
  }

  /** Gives a lease its whole time again, and returns that. LEASE_EXPIRED: it is gone. */
  async renewLease(lease: number, options?: CallOptions): Promise<number> {
    return (await this.request("RENEW", { lease }, options)).ttl_ms;
  }

  /** Renews many leases with one request, and returns those that are gone. */
  async renewLeases(leases: number[], options?: CallOptions): Promise<number[]> {
    const renewed: Fields[] = (await this.request("RENEW", { leases }, options)).leases;
    return renewed.filter((one) => !one.ttl_ms).map((one) => one.lease);
  }

  /** Ends a lease, and deletes its keys at one revision. */
  async revokeLease(lease: number, options?: CallOptions): Promise<DeletedKeys> {
    return readDeletedKeys(await this.request("REVOKE", { lease }, options));
  }

  /** All leases that are alive. */
  async leases(options?: CallOptions): Promise<LeaseInfo[]> {
    for (let found: LeaseInfo[] = []; ;) {
      const reply = await this.request("LEASES", { after: found.at(-1)?.lease }, options);
      found = found.concat(readLeases(reply));
      if (!reply.more) return found;
    }
  }

  /** Holds a lock during `work`, and returns its result. Throws LOCK_LOST then if it was lost. */
  lock<T>(
    name: string, work: (lock: Lock) => T | Promise<T>, options: LockOptions = {},
  ): Promise<T> {
    return new Lock(this, `lock/${name}`, options.ttlMs ?? 10_000).during(work, options);
  }

  // ---- the cluster

  /** One node's view. */
  status(options?: NodeOptions): Promise<Fields> {
    return this.request("STATUS", {}, options);
  }

  /** Has a majority confirm the leader: `leader`, `term`, `round_trip_us`. */
  heartbeat(options?: CallOptions): Promise<Fields> {
    return this.request("HEARTBEAT", {}, options);
  }

  /** A page of a node's log, from the index `from` on. */
  log(options: NodeOptions & { from?: number; limit?: number } = {}): Promise<Fields> {
    return this.request("LOG", { from: options.from, limit: options.limit }, options);
  }

  /** Has a node campaign, and returns the one that was elected. */
  async elect(node: number, options?: CallOptions): Promise<number> {
    return (await this.request("ELECT", { node }, options)).leader;
  }

  /** Has a node flush its state and compact its log, and returns the index that is on disk. */
  async snapshot(at: string, options?: CallOptions): Promise<number> {
    return (await this.request("SNAPSHOT", {}, { ...options, at })).index;
  }

  /** The pieces of a node's backup, which holds every write that was acknowledged so far. */
  async *backup(at: string, options?: CallOptions): AsyncGenerator<Fields, void> {
    await this.request("SCAN", { prefix: "", limit: 1, keys_only: true }, { ...options, at });
    for (let next: Fields = {}; ;) {
      const piece = await this.request("BACKUP", next, { ...options, at });
      yield piece;
      next = { backup: piece.backup, offset: piece.offset + piece.bytes.length };
      if (next.offset >= piece.size) return;
    }
  }

  /** Begins another incarnation, which ends the sessions and watches of all clients. */
  incarnate(above?: number, options?: CallOptions): Promise<Fields> {
    return this.request("INCARNATE", { above }, options);
  }

  /** The nodes of the cluster. */
  members(options?: CallOptions): Promise<Member[]> {
    return this.#members("MEMBERS", undefined, options);
  }

  /** Adds a node. It votes once it has caught up, unless it is to stay a `learner`. */
  addMember(
    node: number, options: CallOptions & { peer: string; client: string; learner?: boolean },
  ): Promise<Member[]> {
    return this.#members("ADD", node, options);
  }

  /** Removes a node for good. */
  removeMember(node: number, options?: CallOptions): Promise<Member[]> {
    return this.#members("REMOVE", node, options);
  }

  /** Makes a learner a voter. */
  promoteMember(node: number, options?: CallOptions): Promise<Member[]> {
    return this.#members("PROMOTE", node, options);
  }

  /** Makes a voter a learner: until it has caught up, or for good with `learner`. */
  demoteMember(node: number, options?: CallOptions & { learner?: boolean }): Promise<Member[]> {
    return this.#members("DEMOTE", node, options);
  }

  /** Says where a node is reached from now on. */
  updateMember(
    node: number, options: CallOptions & { peer?: string; client?: string },
  ): Promise<Member[]> {
    return this.#members("UPDATE", node, options);
  }

  async #members(op: string, node?: number, options: Fields = {}): Promise<Member[]> {
    const { peer, client, learner } = options;
    return (await this.request(op, { node, peer, client, learner }, options)).members;
  }
}

/** The first bytes after all keys with this prefix; undefined if the range has no end. */
function endOf(prefix: Data): Buffer | undefined {
  const stem = [...Buffer.from(prefix)];
  while (stem.at(-1) === 0xff) stem.pop();
  const last = stem.pop();
  return last === undefined ? undefined : Buffer.from([...stem, last + 1]);
}

/** Nodes that do not know ranges without an end need a bound above their longest key. */
function endForOlderNode({ settings = [] }: Fields): Buffer {
  const limit = settings.find(({ name }: Fields) => name === "key-bytes-max");
  return Buffer.alloc((limit?.value ?? 4096) + 1, 0xff);
}
