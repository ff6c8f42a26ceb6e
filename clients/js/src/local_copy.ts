// SPDX-License-Identifier: MPL-2.0
// local_copy: a local copy of a range of keys.
// Owns: the items, the loop that keeps them current, and what each reader has not seen yet.
// Must not know: nodes, retries of single requests.

import { CALL, checked, toNumber } from "./arguments.js";
import { DEFAULT_TIMEOUT_MS } from "./calls.js";
import { PASSING } from "./nodes.js";
import type { Operations } from "./operations.js";
import { NO_CHECKPOINT } from "./timeline.js";
import {
  ABORTED, failure, is, itemOf, printable, RaftbusError, type CallOptions, type Data, type Fields, type Item,
} from "./values.js";
import { Broadcast, now, sleep } from "./waiter.js";
import { HISTORY_GONE } from "./watch.js";

const RELOAD_AFTER_MS = 100;
const RELOAD_AFTER_REFUSAL_MS = 1000;

/** Items by the name of their key. Null stands for an absent key. */
type Changes = Map<string, Item | null>;

/** Names sort as their keys do. */
function nameOf(key: Data): string {
  if (typeof key !== "string" && !(key instanceof Uint8Array)) {
    throw new TypeError(`a key must be a string or bytes, not ${typeof key}`);
  }
  return Buffer.from(key).toString("latin1");
}

/** A copy cannot know whether a key outside its prefix is absent. */
function nameWithin(prefix: Data, key: Data): string {
  const name = nameOf(key);
  if (name.startsWith(nameOf(prefix))) return name;
  throw new RangeError(printable(`the key "${Buffer.from(key)}" is outside the prefix "${Buffer.from(prefix)}" ` +
    "of this local copy: pass the whole key"));
}

function isSame(a: Item | null, b: Item | null): boolean {
  return a && b ? a.revision === b.revision && a.value.equals(b.value) : a === b;
}

/** The items of a local copy at one `revision`. It never changes, and yields its items in key order. */
export class Snapshot implements Iterable<Item> {
  #items: Map<string, Item>;
  #prefix: Data;
  readonly revision: number;

  /** @internal */
  constructor(items: Map<string, Item>, revision: number, prefix: Data) {
    this.#items = items;
    this.#prefix = prefix;
    this.revision = revision;
  }

  get size(): number {
    return this.#items.size;
  }

  /** Null if the key is absent. */
  get(key: Data): Item | null {
    return this.#items.get(nameWithin(this.#prefix, key)) ?? null;
  }

  *[Symbol.iterator](): Generator<Item, void> {
    for (const name of [...this.#items.keys()].sort()) yield this.#items.get(name)!;
  }
}

/**
 * How a local copy at `revision` differs from the previous update: the items that are new or were
 * written, and the items that are gone, as last reported. Both lists are in key order.
 */
export interface Update { revision: number; changed: Item[]; deleted: Item[] }

interface Reader {
  known: Changes; // for each key that differs from the reader's last update, the item that the reader knows
}

/**
 * The keys of a range, kept current in the background until close() or the end of the scope of `using`.
 *
 * The items always equal the store's range at `revision`, because the changes of a revision, or the
 * result of a new scan, are applied at once. During an outage the copy stays at its last revision.
 * While the cluster refuses the copy, as after a lost permission, each read throws that error.
 */
export class LocalCopy {
  #client: Operations;
  #keys: { prefix: Data } | { start: Data; end: Data };
  #prefix: Data;
  #items = new Map<string, Item>();
  #revision = 0;
  #snapshot?: Snapshot; // of the current revision, once it was requested
  #timeline?: number; // the number of the timeline of the last scan
  #readers = new Set<Reader>();
  #completeTo = 0; // the items have all changes up to this revision; at least #revision
  #confirmedAt = 0; // the items have all changes that were committed before this moment
  #awaited = NO_CHECKPOINT; // It stays until it is reached, so that a copy with a steady lag advances.
  #advanced = new Broadcast();
  #failure?: unknown; // why the copy is not kept current; only CLOSED is final
  #closing = new AbortController();

  /** @internal */
  constructor(client: Operations, keys: { prefix: Data } | { start: Data; end: Data }) {
    this.#client = client;
    this.#keys = keys;
    this.#prefix = "prefix" in keys ? keys.prefix : "";
  }

  /** @internal The options apply to the first scan. */
  async open(options: CallOptions): Promise<this> {
    await this.#load(options);
    this.#keepCurrent().catch((error) => this.#fail(error));
    return this;
  }

  /** A revision at which the store had exactly these items. */
  get revision(): number {
    return this.#revision;
  }

  /** The time since the copy was last known to have all changes. The client checks that once a second. */
  get ageMs(): number {
    return now() - this.#currentAt();
  }

  /** Resolves once the copy has all changes up to that revision, such as the program's own write. */
  async waitFor(revision: number, options?: CallOptions): Promise<void> {
    const wanted = toNumber("revision", revision);
    const { timeoutMs = this.#client.timeoutMs, signal } = checked("waitFor", options, CALL);
    const deadline = now() + (timeoutMs ?? Math.max(DEFAULT_TIMEOUT_MS, this.#client.nodes.failoverWaitMs()));
    for (;;) {
      if (this.#failure) throw this.#failure;
      if (this.#completeTo >= wanted) return;
      if (signal?.aborted) throw new RaftbusError(ABORTED);
      if (now() >= deadline) {
        throw new RaftbusError(failure("TIMEOUT",
          `the local copy has reached only revision ${this.#completeTo}, and not ${wanted}`));
      }
      await this.#advanced.wait(deadline - now(), signal);
    }
  }

  /** Reads a key from memory; null if it is absent. The copy changes only while the program awaits. */
  get(key: Data): Item | null {
    if (this.#failure) throw this.#failure;
    return this.#items.get(nameWithin(this.#prefix, key)) ?? null;
  }

  /** All items at the current revision. The first call after a change copies them. */
  snapshot(): Snapshot {
    if (this.#failure) throw this.#failure;
    this.#snapshot ??= new Snapshot(new Map(this.#items), this.#revision, this.#prefix);
    return this.#snapshot;
  }

  /**
   * Yields all current items as changed, and then each difference, until the copy is closed. A slow
   * reader gets several revisions as one update, and never a part of a revision.
   */
  async *updates(options?: { signal?: AbortSignal }): AsyncGenerator<Update, void> {
    const { signal } = checked("updates", options, ["signal"]);
    const reader: Reader = { known: this.#allAbsent() };
    this.#readers.add(reader);
    try {
      while (!this.#closing.signal.aborted) {
        if (signal?.aborted) throw new RaftbusError(ABORTED);
        if (this.#failure) throw this.#failure;
        yield this.#takeUpdate(reader);
        while (!reader.known.size && !this.#failure && !signal?.aborted) await this.#advanced.wait(Infinity, signal);
      }
    } finally {
      this.#readers.delete(reader);
    }
  }

  /** Stops following the store, and ends the loops over updates(). */
  close(): void {
    this.#closing.abort();
    this.#fail(new RaftbusError(failure("CLOSED", "the local copy is closed")));
  }

  /** Calls close() at the end of the scope of `using`. */
  [Symbol.dispose](): void {
    this.close();
  }

  #allAbsent(): Changes {
    return new Map(this.#items.keys().map((name) => [name, null]));
  }

  #takeUpdate({ known }: Reader): Update {
    const update: Update = { revision: this.#revision, changed: [], deleted: [] };
    for (const name of [...known.keys()].sort()) {
      const item = this.#items.get(name);
      if (item) update.changed.push(item);
      else update.deleted.push(known.get(name)!);
    }
    known.clear();
    return update;
  }

  #fail(error: unknown): void {
    if (!is(this.#failure, "CLOSED")) this.#failure = error;
    this.#advanced.wakeAll();
  }

  async #keepCurrent(): Promise<never> {
    const { signal } = this.#closing;
    for (let loaded = true; ; loaded = false) {
      try {
        if (!loaded) await this.#load({ signal });
        if (!signal.aborted) this.#failure = undefined;
        await this.#follow(signal);
      } catch (error) {
        if (!(error instanceof RaftbusError) || is(error, "CLOSED", "ABORTED")) throw error;
        if (!is(error, ...HISTORY_GONE, ...PASSING)) this.#fail(error);
      }
      await sleep(this.#failure ? RELOAD_AFTER_REFUSAL_MS : RELOAD_AFTER_MS, signal);
    }
  }

  /** Scans until it has all pages of one revision, in the client's current timeline. */
  async #load(options: CallOptions): Promise<void> {
    const { timeline } = this.#client.nodes;
    for (;;) {
      const { number } = timeline;
      const began = now();
      try {
        const pages = await Array.fromAsync(this.#client.pages(this.#keys, options));
        if (number === timeline.number) {
          const changes = this.#allAbsent();
          for (const item of pages.flatMap((page) => page.items)) changes.set(nameOf(item.key), itemOf(item));
          this.#timeline = number;
          this.#confirmedAt = began;
          this.#awaited = NO_CHECKPOINT;
          return this.#apply(changes, pages[0].at);
        }
      } catch (error) {
        if (!is(error, ...HISTORY_GONE)) throw error;
      }
      await sleep(RELOAD_AFTER_MS, options.signal);
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    if (this.#timeline !== this.#client.nodes.timeline.number) return;
    const changes: Changes = new Map();
    const watch = this.#client.watch(this.#keys, { after: this.#revision, signal });
    watch.listener.onProgress = (reply) => this.#onProgress(reply);
    for await (const { key, value, revision, more } of watch) {
      changes.set(nameOf(key), value && itemOf({ key, value, revision }));
      if (more) continue;
      this.#apply(changes, revision);
      changes.clear();
    }
  }

  #onProgress({ revision }: Fields): void {
    if (revision >= this.#completeTo) this.#complete(revision); // otherwise the node lags
  }

  #complete(revision: number): void {
    this.#completeTo = revision;
    this.#confirmedAt = this.#currentAt();
    if (revision >= this.#awaited.revision) this.#awaited = this.#client.nodes.timeline.checkpoint;
    this.#advanced.wakeAll();
  }

  /** The arrival of a change or of a progress notification proves nothing, because it may have waited. */
  #currentAt(): number {
    const { number, checkpoint } = this.#client.nodes.timeline;
    const checkpoints = number === this.#timeline ? [this.#awaited, checkpoint] : [];
    const reached = checkpoints.filter(({ revision }) => revision <= this.#completeTo);
    return Math.max(this.#confirmedAt, ...reached.map(({ moment }) => moment));
  }

  #apply(changes: Changes, revision: number): void {
    for (const [name, item] of changes) {
      for (const { known } of this.#readers) {
        if (!known.has(name)) known.set(name, this.#items.get(name) ?? null);
        if (isSame(known.get(name)!, item)) known.delete(name);
      }
      if (item) this.#items.set(name, item);
      else this.#items.delete(name);
    }
    this.#revision = revision;
    this.#snapshot = undefined;
    this.#complete(revision);
  }
}
