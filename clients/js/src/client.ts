// SPDX-License-Identifier: MPL-2.0
// client: what programs call.
// Owns: a method for each op of docs/protocol.md. Must not know: sockets, retries.

import { Calls } from "./calls.js";
import { Lock, type LockOptions } from "./lock.js";
import { Nodes } from "./nodes.js";
import { readEndpoints, readKey } from "./settings.js";
import { readTxn, type Txn, type TxnResult } from "./txn.js";
import { readDeleted, readItem, readPage } from "./values.js";
import type { CallOptions, Change, Data, Deleted, Fields, Item, Member, Range } from "./values.js";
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

  // ---- keys

  /** Reads a key; null if it is absent. */
  async get(key: Data, options: ReadOptions = {}): Promise<Item | null> {
    const { consistency } = options;
    return readItem(key, await this.request("GET", { key, consistency }, options));
  }

  /** Writes a key if the conditions hold, and returns the revision. It expires after `ttlMs`. */
  async set(
    key: Data, value: Data, options: WriteOptions & { ttlMs?: number } = {},
  ): Promise<number> {
    const { ifRevision, ifValue, ttlMs } = options;
    const fields = { key, value, if_revision: ifRevision, if_value: ifValue, ttl_ms: ttlMs };
    return (await this.request("SET", fields, options)).revision;
  }

  /** Deletes a key if the conditions hold. */
  async delete(key: Data, options: WriteOptions = {}): Promise<Deleted> {
    const fields = { key, if_revision: options.ifRevision, if_value: options.ifValue };
    return readDeleted(await this.request("DELETE", fields, options));
  }

  /** Commits an entry that changes nothing, and returns its revision. */
  async noop(options?: CallOptions): Promise<number> {
    return (await this.request("NO-OP", {}, options)).revision;
  }

  /** Carries out a transaction. */
  async txn(txn: Txn, options?: CallOptions): Promise<TxnResult> {
    return readTxn(txn, await this.request("TXN", txn.fields, options));
  }

  /** The keys of a range, in order. Each page is of one moment, and has `timeoutMs` to itself. */
  async *scan(
    range: Range, options: ReadOptions & { pageSize?: number; keysOnly?: boolean } = {},
  ): AsyncGenerator<Item, void> {
    const { pageSize, keysOnly, consistency } = options;
    const end = "prefix" in range ? endOf(range.prefix) : range.end;
    for (;;) {
      const fields = { ...range, limit: pageSize, keys_only: keysOnly, consistency };
      const { items, more } = readPage(await this.request("SCAN", fields, options));
      yield* items;
      if (!more) return;
      range = { start: Buffer.concat([items.at(-1)!.key, Buffer.of(0)]), end };
    }
  }

  /**
   * Every change of a key or prefix after the revision `after` (of that `incarnation`), or from the
   * first iteration on. Once it has begun within `timeoutMs`, it outlasts any outage.
   */
  watch(
    target: { key: Data } | { prefix: Data },
    options: CallOptions & { after?: number; incarnation?: number } = {},
  ): AsyncGenerator<Change, void> {
    const { after, incarnation, timeoutMs = this.#timeoutMs, signal } = options;
    const from = after === undefined ? undefined : after + 1;
    return watch(this.#nodes, { ...target, from, incarnation }, timeoutMs, signal);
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

/** The first bytes after all keys with this prefix. */
function endOf(prefix: Data): Buffer {
  const stem = [...Buffer.from(prefix)];
  while (stem.at(-1) === 0xff) stem.pop();
  const last = stem.pop();
  return last === undefined ? Buffer.alloc(4097, 0xff) : Buffer.from([...stem, last + 1]);
}
