// SPDX-License-Identifier: MPL-2.0
// election: the holder of a lock leads, and publishes a value in the lock's key.
// Owns: the form of that value. Must not know: how a lock is renewed, or how a key is followed.

import { CALL, checked, lockKey, toValue } from "./arguments.js";
import { LocalCopy } from "./local_copy.js";
import { Lock, LOCK, type LockOptions } from "./lock.js";
import type { Operations } from "./operations.js";
import type { CallOptions, Data, Value } from "./values.js";

const SEPARATOR = Buffer.from(" value="); // between the lock's unique holder and the candidate's value
const VALUE_BYTES_MAX = 1024; // only a small renewal passes waiting writes

/** The holder of a plain lock has no value, and is represented by its description. */
function valueOf(holder: Buffer | undefined): Buffer | null {
  if (!holder) return null;
  const place = holder.indexOf(SEPARATOR);
  return place < 0 ? holder : holder.subarray(place + SEPARATOR.length);
}

/** The election that uses one lock. It has no state, so any number of candidates may share it. */
export class Election {
  #client: Operations;
  #name: Data;
  #key: Buffer;

  /** @internal */
  constructor(client: Operations, name: Data) {
    this.#client = client;
    this.#name = name;
    this.#key = Buffer.from(lockKey(name));
  }

  /** Waits until this candidate leads, and returns the lock that it then holds. */
  async campaign(value: Value, options?: LockOptions): Promise<Lock> {
    const data: unknown = toValue(value);
    if (typeof data !== "string" && !(data instanceof Uint8Array)) {
      throw new TypeError("a candidate's value must be a string, bytes or an integer");
    }
    const bytes = Buffer.from(data);
    if (bytes.length > VALUE_BYTES_MAX) {
      throw new RangeError(`a candidate's value has ${bytes.length} bytes, and the limit is ${VALUE_BYTES_MAX}: ` +
        "store larger data in another key");
    }
    const given = checked("campaign", options, LOCK);
    return new Lock(this.#client, this.#name, given, Buffer.concat([SEPARATOR, bytes])).acquire();
  }

  /** The value of the current leader; null if nobody leads. */
  async leader(options?: CallOptions): Promise<Buffer | null> {
    return valueOf((await this.#client.get(this.#key, checked("leader", options, CALL)))?.value);
  }

  /**
   * Yields leader() at once, and again whenever a leadership begins or ends. It outlasts outages,
   * compactions and restores. A slow reader gets only the latest leader.
   */
  async *observe(options?: CallOptions): AsyncGenerator<Buffer | null, void> {
    const given = checked("observe", options, CALL);
    const keys = { start: this.#key, end: Buffer.concat([this.#key, Buffer.of(0)]) };
    using copy = await new LocalCopy(this.#client, keys).open(given);
    let known: string | null | undefined;
    for await (const { changed } of copy.updates({ signal: given.signal })) {
      const holder = changed.at(0)?.value;
      const text = holder?.toString("latin1") ?? null;
      if (text === known) continue; // a renewal changes only the revision
      known = text;
      yield valueOf(holder);
    }
  }
}
