// SPDX-License-Identifier: MPL-2.0
// operations: the operations of the protocol.
// Owns: a method for each op of docs/reference/protocol.md, and the options that each one takes.
// Must not know: sockets, retries, locks.

import {
  CALL, checkConditions, checkDeletions, checked, checkedKeys, checkedRange, deletedRange, leaseId, nodeId,
  toMs, toNumber, toValue,
} from "./arguments.js";
import { Calls, DEFAULT_TIMEOUT_MS, type Favourite } from "./calls.js";
import { KeyFile } from "./key_file.js";
import { Nodes } from "./nodes.js";
import type {
  AuditOptions, ClientOptions, KeyChange, NodeOptions, QuotaOptions, ReadOptions, ScanOptions,
  SetOptions, VersionOptions, WatchOptions, WriteOptions,
} from "./options.js";
import { findKeyFile, readEndpoint, readEndpoints, readName } from "./settings.js";
import { readTxn, type Txn, type TxnResult } from "./txn.js";
import {
  readAppended, readCounted, readDeleted, readDeletedKeys, readHistory, readIncremented,
  readItem, readLeases, readLifetime, readPage, readQuotas, readTaken, readWritten,
} from "./values.js";
import type {
  Appended, CallOptions, Counted, Data, Deleted, DeletedKeys, DeletedRange, Expiry, Fields, History,
  Incremented, Item, LeaseInfo, LeaseLike, Lifetime, MachineResult, Member, NodeLike, OpenRange, Page,
  Quota, Value, Written,
} from "./values.js";
import { Watch } from "./watch.js";

const CLIENT = ["key", "timeoutMs", "discover", "name"];
const NODE = [...CALL, "at"];
const READ = [...CALL, "at", "consistency"];
const SCAN = [...READ, "limit", "pageSize", "keysOnly", "reverse", "oneRevision", "withVersion"];
const WATCH = [...CALL, "after", "incarnation", "prev", "only", "withVersion"];
const DELETE = [...CALL, "ifRevision", "ifValue"];
const SET = [...DELETE, "ifAbsent", "ttlMs", "lease", "keepTtl"];
const KEY_CHANGE = ["action", "name", "publicKey", "role", "read", "write", "rate",
  "bytesPerSecond", "expiresMs", "graceMs"];
const PAGE_SIZE = 1000; // the nodes' default

/** The base of Client, on which locks and leases are built. */
export class Operations {
  #calls: Calls;
  #timeoutMs?: number;

  constructor(options?: ClientOptions);
  constructor(endpoints: string | string[] | undefined, options?: Omit<ClientOptions, "endpoints">);
  constructor(first?: ClientOptions | string | string[], second?: ClientOptions) {
    const positional = typeof first === "string" || Array.isArray(first) || second !== undefined;
    const { endpoints, key, timeoutMs, discover = true, name }: ClientOptions = positional
      ? { ...checked("new Client", second, CLIENT), endpoints: first as string }
      : checked("new Client", first, ["endpoints", ...CLIENT]);
    const given = readEndpoints(endpoints);
    const path = findKeyFile(key, given[0]);
    this.#calls = new Calls(new Nodes(given, path ? new KeyFile(path) : undefined, readName(name), discover));
    this.#timeoutMs = timeoutMs;
  }

  /** Closes all connections, so that the program can end. What is under way fails with CLOSED. */
  close(): void {
    this.#calls.nodes.close();
  }

  /** Calls close() at the end of the scope of `using`. */
  [Symbol.dispose](): void {
    this.close();
  }

  /** Any op but WATCH, with the protocol's fields. */
  async request(op: string, fields: Fields = {}, options?: NodeOptions): Promise<Fields> {
    if ((fields.op ?? op) === "WATCH") throw new TypeError("WATCH has many replies: call watch()");
    checkConditions(fields, ["if_revision", "if_value"]);
    return this.#send(op, fields, checked("request", options, NODE));
  }

  /** @internal */
  get nodes(): Nodes {
    return this.#calls.nodes;
  }

  /** @internal */
  get timeoutMs(): number | undefined {
    return this.#timeoutMs;
  }

  /** @internal Extends the life of an unchanged key. The request passes waiting writes, here and in the node. */
  async renewKey(key: Data, value: Data, ttlMs: number, signal?: AbortSignal): Promise<number> {
    const request = { op: "SET", key, value, if_value: value, ttl_ms: ttlMs };
    return (await this.#calls.call(request, { timeoutMs: this.#timeoutMs, signal, renewal: true })).revision;
  }

  // The next three methods take options that have been checked.
  #send(op: string, fields: Fields, options: NodeOptions): Promise<Fields> {
    const { timeoutMs = this.#timeoutMs, at, signal } = options;
    const request = { op, ...fields };
    checkDeletions(request);
    return this.#calls.call(request, { timeoutMs, at: at && readEndpoint(at), signal });
  }

  // As #send(), for ops whose option `at` is a revision.
  #read(op: string, fields: Fields, options: ReadOptions, favourite?: Favourite): Promise<Fields> {
    const { timeoutMs = this.#timeoutMs, at, consistency, signal } = options;
    const request = { op, ...fields, at, consistency };
    return this.#calls.call(request, { timeoutMs, signal, favourite });
  }

  #write(op: string, fields: Fields, options: SetOptions): Promise<Fields> {
    const { ifRevision, ifValue, ifAbsent, ttlMs, lease, keepTtl } = options;
    if (ifAbsent && (ifRevision !== undefined || ifValue !== undefined)) {
      throw new TypeError("ifAbsent excludes ifRevision and ifValue: pass only one condition");
    }
    return this.#send(op, { ...fields, if_revision: ifAbsent ? 0 : ifRevision, if_value: ifValue,
      ttl_ms: ttlMs, lease, keep_ttl: keepTtl }, options);
  }

  /** Sends an op whose method takes only the options of every call. */
  #plain(method: string, op: string, fields: Fields, options?: CallOptions): Promise<Fields> {
    return this.#send(op, fields, checked(method, options, CALL));
  }

  // ---- keys

  /** Reads a key; null if it is absent. */
  async get(key: Data, options?: ReadOptions & VersionOptions): Promise<Item | null> {
    const given = checked("get", options, [...READ, "withVersion"]);
    return readItem(key, await this.#read("GET", { key, ...versionFields(given) }, given));
  }

  /** Reads the remaining time and the lease of a key; null if the key is absent. */
  async ttl(key: Data, options?: Omit<ReadOptions, "at">): Promise<Lifetime | null> {
    const given = checked("ttl", options, [...CALL, "consistency"]);
    return readLifetime(await this.#read("GET", { key, with_ttl: true }, given));
  }

  /** The changes of a key that the cluster still knows. */
  async history(key: Data, options?: ReadOptions & { limit?: number }): Promise<History> {
    const given = checked("history", options, [...READ, "limit"]);
    return readHistory(await this.#read("HISTORY", { key, limit: given.limit }, given));
  }

  /** Writes a key if the conditions hold, and returns the revision. */
  async set(key: Data, value: Value, options?: SetOptions): Promise<number> {
    const fields = { key, value: toValue(value) };
    return (await this.#write("SET", fields, checked("set", options, SET))).revision;
  }

  /** As set(), and tells what the key held. */
  async swap(key: Data, value: Value, options?: SetOptions): Promise<Written> {
    const fields = { key, value: toValue(value), prev: true };
    return readWritten(key, await this.#write("SET", fields, checked("swap", options, SET)));
  }

  /** Writes a new key: `prefix`, and the revision in 16 digits. */
  async setSequential(prefix: Data, value: Value, options?: CallOptions & Expiry): Promise<Written> {
    const fields = { key: prefix, value: toValue(value), sequence: true };
    const given = checked("setSequential", options, [...CALL, "ttlMs", "lease"]);
    return readWritten(prefix, await this.#write("SET", fields, given));
  }

  /** Adds to a decimal number. An absent key counts as 0. */
  async increment(key: Data, by: number | bigint = 1, options?: CallOptions): Promise<Incremented> {
    const fields = { key, by: toNumber("by", by ?? 1) };
    return readIncremented(await this.#plain("increment", "INCREMENT", fields, options));
  }

  /** Adds bytes at the end of a value. An absent key counts as empty. */
  async append(key: Data, value: Data, options?: CallOptions): Promise<Appended> {
    return readAppended(await this.#plain("append", "APPEND", { key, value }, options));
  }

  /** Sends a command to the user's state machine, which executes it at most once. */
  async apply(command: Data, options?: CallOptions): Promise<MachineResult> {
    const reply = await this.#plain("apply", "APPLY", { value: command }, options);
    return { value: reply.value, rejected: reply.rejected, revision: reply.revision };
  }

  /** Asks the user's state machine a question. */
  async query(question: Data, options?: Omit<ReadOptions, "at">): Promise<MachineResult> {
    const given = checked("query", options, [...CALL, "consistency"]);
    const reply = await this.#read("QUERY", { value: question }, given);
    return { value: reply.value, rejected: reply.rejected, revision: reply.at };
  }

  /** Deletes a key if the conditions hold. Its result is an object: test `found`. */
  async delete(key: Data, options?: WriteOptions): Promise<Deleted> {
    return readDeleted(await this.#write("DELETE", { key }, checked("delete", options, DELETE)));
  }

  /** As delete(), and tells what the key held; null if the key was absent. */
  async take(key: Data, options?: WriteOptions): Promise<Written | null> {
    const given = checked("take", options, DELETE);
    return readTaken(key, await this.#write("DELETE", { key, prev: true }, given));
  }

  /** Commits an entry that changes nothing, and returns its revision. */
  async noop(options?: CallOptions): Promise<number> {
    return (await this.#plain("noop", "NO-OP", {}, options)).revision;
  }

  /** Discards the history before `revision`, and returns the revision of this request. */
  async compact(revision: number, options?: CallOptions): Promise<number> {
    const fields = { revision: toNumber("revision", revision) };
    return (await this.#plain("compact", "COMPACT", fields, options)).revision;
  }

  /** Carries out a transaction. Its result is an object: test `succeeded`. */
  async txn(txn: Txn, options?: CallOptions): Promise<TxnResult> {
    if (!txn?.fields) throw new TypeError("txn() takes new Txn(When...).andThen(Op...)");
    return readTxn(txn, await this.#plain("txn", "TXN", txn.fields, options));
  }

  // ---- ranges

  /** Deletes all keys of a range, at one revision. Deleting every key needs `{ all: true }`. */
  async deleteRange(range: DeletedRange, options?: CallOptions): Promise<DeletedKeys> {
    const fields = deletedRange("deleteRange", range, "limit");
    return readDeletedKeys(await this.#plain("deleteRange", "DELETE", fields, options));
  }

  /** Counts the keys of a range. */
  async count(range: OpenRange, options?: ReadOptions): Promise<Counted> {
    const fields = withBounds(checkedRange("count", range, "min_revision", "max_revision"));
    return readCounted(await this.#read("COUNT", fields, checked("count", options, READ)));
  }

  /** Returns up to 1,000 keys of a range, without values, in the order of the property `by`. */
  async sortedKeys(range: OpenRange, by: "revision" | "created" | "version",
    options?: ReadOptions & { limit?: number; reverse?: boolean }): Promise<Page> {
    options = checked("sortedKeys", options, [...READ, "limit", "reverse"]);
    const fields = { ...withBounds(checkedRange("sortedKeys", range)), sort: by, keys_only: true,
      limit: options.limit, reverse: options.reverse, with_version: by !== "revision" };
    return readPage(await this.#read("SCAN", fields, options));
  }

  /** The keys of a range in order, as one page or more. */
  async *pages(range: OpenRange, options?: ScanOptions): AsyncGenerator<Page, void> {
    const keys = withBounds(checkedRange("scan", range));
    options = checked("scan", options, SCAN);
    const { limit = Infinity, pageSize = PAGE_SIZE, keysOnly, reverse, oneRevision = true } = options;
    if (limit < 1) throw new RangeError(`limit must be at least 1, not ${limit}: omit it to read all keys`);
    let left = limit;
    let { start, end } = "prefix" in keys ? { start: keys.prefix, end: endOf(keys.prefix) } : keys;
    const favourite = {}; // only that node keeps the revision for the next page
    for (let first = true; ; first = false) {
      const bounds = first ? keys : { start, end, no_end: end === undefined || undefined };
      const fields = { ...bounds, limit: Math.min(pageSize, left), keys_only: keysOnly, reverse,
        ...versionFields(options) };
      const page = readPage(await this.#read("SCAN", fields, options, favourite));
      left -= page.items.length;
      const last = page.more && left > 0 && Buffer.from(page.items.at(-1)!.key);
      if (oneRevision) options.at = page.at || undefined;
      yield page;
      if (!last) return;
      if (reverse) end = last;
      else start = Buffer.concat([last, Buffer.of(0)]);
    }
  }

  /** The items of pages(), one by one. */
  async *scan(range: OpenRange, options?: ScanOptions): AsyncGenerator<Item, void> {
    for await (const { items } of this.pages(range, options)) yield* items;
  }

  /**
   * Every change of a key, prefix or range after the revision `after` (of that `incarnation`), or
   * from this call on: the client's later writes wait until the watch has begun. Once it has begun
   * within `timeoutMs`, it outlasts any outage. A range without `end` includes the last key.
   */
  watch(
    target: Data | { key: Data } | { prefix: Data } | { start: Data; end?: Data }, options?: WatchOptions,
  ): Watch {
    const given = checked("watch", options, WATCH);
    const { after, incarnation, prev, only, timeoutMs = this.#timeoutMs, signal } = given;
    const from = after === undefined ? undefined : after + 1;
    const keys = withBounds(checkedKeys("watch", target, ["key", "prefix", "start", "end"]));
    const fields = { ...keys, from, incarnation, prev, only, ...versionFields(given) };
    return new Watch(this.#calls, fields, timeoutMs ?? DEFAULT_TIMEOUT_MS, signal);
  }

  // ---- leases

  /**
   * Returns the id of a new lease, which expires unless it is renewed within `ttlMs`. The call fails
   * with CONDITION_FAILED if a chosen `id` is in use.
   */
  async grantLease(ttlMs: number, options?: CallOptions & { id?: number }): Promise<number> {
    const { id, ...call } = checked("grantLease", options, [...CALL, "id"]);
    const chosen = id === undefined ? {} : { lease_id: toNumber("id", id) };
    return (await this.#send("LEASE", { ttl_ms: toMs("ttlMs", ttlMs), ...chosen }, call)).lease;
  }

  /** Returns the keys of a lease that have the `prefix`. A lease that has ended has none. */
  async leaseKeys(lease: LeaseLike, options?: CallOptions & { prefix?: Data }): Promise<Buffer[]> {
    const { prefix = "", ...call } = checked("leaseKeys", options, [...CALL, "prefix"]);
    const end = endOf(prefix);
    const fields = { lease: leaseId(lease), end, no_end: !end };
    for (let keys: Buffer[] = []; ;) {
      const start = keys.length ? Buffer.concat([keys.at(-1)!, Buffer.of(0)]) : prefix;
      const reply = await this.#send("LEASES", { ...fields, start }, call);
      keys = keys.concat(reply.keys ?? []);
      if (!reply.more) return keys;
    }
  }

  /** Gives a lease its whole time again, and returns that. LEASE_EXPIRED: it is gone. */
  async renewLease(lease: LeaseLike, options?: CallOptions): Promise<number> {
    return (await this.#plain("renewLease", "RENEW", { lease: leaseId(lease) }, options)).ttl_ms;
  }

  /** Renews many leases with one request, and returns those that are gone. */
  async renewLeases(leases: LeaseLike[], options?: CallOptions): Promise<number[]> {
    const fields = { leases: [...leases].map(leaseId) };
    const renewed: Fields[] = (await this.#plain("renewLeases", "RENEW", fields, options)).leases;
    return renewed.filter((one) => !one.ttl_ms).map((one) => one.lease);
  }

  /** Ends a lease, and deletes its keys at one revision. */
  async revokeLease(lease: LeaseLike, options?: CallOptions): Promise<DeletedKeys> {
    const fields = { lease: leaseId(lease) };
    return readDeletedKeys(await this.#plain("revokeLease", "REVOKE", fields, options));
  }

  /** All leases that are alive. */
  async leases(options?: CallOptions): Promise<LeaseInfo[]> {
    for (let found: LeaseInfo[] = []; ;) {
      const reply = await this.#plain("leases", "LEASES", { after: found.at(-1)?.lease }, options);
      found = found.concat(readLeases(reply));
      if (!reply.more) return found;
    }
  }

  // ---- quotas, settings and credentials

  /** Limits the keys with a prefix, and returns the revision. */
  async setQuota(prefix: Data, options: QuotaOptions): Promise<number> {
    const given = checked("setQuota", options, [...CALL, "keysMax", "bytesMax"]);
    const fields = { prefix, keys_max: given.keysMax, bytes_max: given.bytesMax };
    return (await this.#send("QUOTA", fields, given)).revision;
  }

  /** All quotas, with their current usage. */
  async quotas(options?: CallOptions): Promise<Quota[]> {
    return readQuotas(await this.#plain("quotas", "QUOTAS", {}, options));
  }

  /**
   * Changes a setting on all nodes, and returns the revision. `value` is a count, bytes or
   * milliseconds. status() lists the settings.
   */
  async setConfig(name: string, value: number, options?: CallOptions): Promise<number> {
    const fields = { name, value: toNumber("value", value) };
    return (await this.#plain("setConfig", "CONFIG", fields, options)).revision;
  }

  /** Reverts each node to its local value of a setting, and returns the revision. */
  async unsetConfig(name: string, options?: CallOptions): Promise<number> {
    return (await this.#plain("unsetConfig", "CONFIG", { name }, options)).revision;
  }

  /** The credentials of a secured cluster: `names` and `nodes`. scan() lists stored keys. */
  async keys(options?: CallOptions): Promise<Fields> {
    return this.#plain("keys", "KEYS", {}, options);
  }

  /** Changes a user's credential or permissions, and returns the revision. */
  async changeKey(change: KeyChange, options?: CallOptions): Promise<number> {
    const { publicKey, bytesPerSecond, expiresMs, graceMs, ...others } =
      checked("changeKey", change, KEY_CHANGE);
    const fields = { ...others, public_key: publicKey, bytes_per_second: bytesPerSecond,
      expires_ms: expiresMs, grace_ms: graceMs };
    return (await this.#plain("changeKey", "CHANGE-KEY", fields, options)).revision;
  }

  /** A page of a node's audit `records`. Continue from `next` until that is above `applied`. */
  async audit(options?: AuditOptions): Promise<Fields> {
    const { from, offset, key, by, ...call } =
      checked("audit", options, [...NODE, "from", "offset", "key", "by"]);
    return this.#send("AUDIT", { from, offset, key, by }, call);
  }

  // ---- the cluster

  /** One node's view. */
  async status(options?: NodeOptions): Promise<Fields> {
    return this.#send("STATUS", {}, checked("status", options, NODE));
  }

  /** Has a majority confirm the leader: `leader`, `term`, `round_trip_us`. */
  async heartbeat(options?: CallOptions): Promise<Fields> {
    return this.#plain("heartbeat", "HEARTBEAT", {}, options);
  }

  /** A page of a node's log, from the index `from` on. */
  async log(options?: NodeOptions & { from?: number; limit?: number }): Promise<Fields> {
    const { from, limit, ...call } = checked("log", options, [...NODE, "from", "limit"]);
    return this.#send("LOG", { from, limit }, call);
  }

  /** Has a node campaign, and returns the one that was elected. */
  async elect(node: NodeLike, options?: CallOptions): Promise<number> {
    const fields = { node: node === undefined ? undefined : nodeId(node) };
    return (await this.#plain("elect", "ELECT", fields, options)).leader;
  }

  /** Has a node flush its state and compact its log, and returns the index that is on disk. */
  async snapshot(at: string, options?: CallOptions): Promise<number> {
    return (await this.#send("SNAPSHOT", {}, { ...checked("snapshot", options, CALL), at })).index;
  }

  /** The pieces of a node's backup, which holds every write that was acknowledged so far. */
  async *backup(at: string, options?: CallOptions): AsyncGenerator<Fields, void> {
    const call = { ...checked("backup", options, CALL), at };
    await this.#send("SCAN", { prefix: "", limit: 1, keys_only: true }, call);
    for (let next: Fields = {}; ;) {
      const piece = await this.#send("BACKUP", next, call);
      yield piece;
      next = { backup: piece.backup, offset: piece.offset + piece.bytes.length };
      if (next.offset >= piece.size) return;
    }
  }

  /** Begins another incarnation, which ends the sessions and watches of all clients. */
  async incarnate(above?: number, options?: CallOptions): Promise<Fields> {
    return this.#plain("incarnate", "INCARNATE", { above }, options);
  }

  /** The nodes of the cluster. */
  async members(options?: CallOptions): Promise<Member[]> {
    return (await this.#plain("members", "MEMBERS", {}, options)).members;
  }

  /** Adds a node. It votes once it has caught up, unless it is to stay a `learner`. */
  addMember(
    node: number, options: CallOptions & { peer: string; client: string; learner?: boolean },
  ): Promise<Member[]> {
    return this.#changeMember("ADD", node, options, "peer", "client", "learner");
  }

  /** Removes a node for good. */
  removeMember(node: NodeLike, options?: CallOptions): Promise<Member[]> {
    return this.#changeMember("REMOVE", node, options);
  }

  /** Makes a learner a voter. */
  promoteMember(node: NodeLike, options?: CallOptions): Promise<Member[]> {
    return this.#changeMember("PROMOTE", node, options);
  }

  /** Makes a voter a learner: until it has caught up, or for good with `learner`. */
  demoteMember(node: NodeLike, options?: CallOptions & { learner?: boolean }): Promise<Member[]> {
    return this.#changeMember("DEMOTE", node, options, "learner");
  }

  /** Says where a node is reached from now on. */
  updateMember(
    node: NodeLike, options: CallOptions & { peer?: string; client?: string },
  ): Promise<Member[]> {
    return this.#changeMember("UPDATE", node, options, "peer", "client");
  }

  async #changeMember(
    op: string, node: NodeLike, options: Fields | undefined, ...known: string[]
  ): Promise<Member[]> {
    const { peer, client, learner, ...call } =
      checked(`${op.toLowerCase()}Member`, options, [...CALL, ...known]);
    return (await this.#send(op, { node: nodeId(node), peer, client, learner }, call)).members;
  }
}

function versionFields({ withVersion }: VersionOptions): Fields {
  return withVersion ? { with_version: withVersion } : {};
}

/** One bound alone selects the keys up to the last one, or from the first one. */
function withBounds(keys: Fields): Fields {
  if ("end" in keys) return { start: "", ...keys };
  return "start" in keys ? { ...keys, no_end: true } : keys;
}

/** The first bytes after all keys with this prefix; undefined if the range has no end. */
function endOf(prefix: Data): Buffer | undefined {
  const stem = [...Buffer.from(prefix)];
  while (stem.at(-1) === 0xff) stem.pop();
  const last = stem.pop();
  return last === undefined ? undefined : Buffer.from([...stem, last + 1]);
}
