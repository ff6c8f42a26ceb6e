// SPDX-License-Identifier: MPL-2.0
// lock_state: the modes of a lock, and the rule that decides who may hold it (docs/clients/coordination.md).
// Owns: the form of a mode and of the marker. Must not know: requests.

export const EXCLUSIVE = "exclusive";
export const SHARED = "shared";
const FAIR_MUTEX = "limit=1";
const LIMIT_MAX = 1_000_000;
const MARKER = /^queue (shared|limit=[1-9][0-9]*) ttl_ms=([1-9][0-9]*)$/;

/** How a contender wants to hold a lock. At most `limit` holders of one mode hold it together. */
export interface Mode { name: string; limit: number }

export function chosenMode(limit: number | undefined, shared: unknown = false): Mode {
  if (typeof shared !== "boolean") throw new TypeError(`shared must be true or false, not a ${typeof shared}`);
  if (limit === undefined) return shared ? { name: SHARED, limit: Infinity } : { name: EXCLUSIVE, limit: 1 };
  if (shared) throw new TypeError("shared excludes limit: pass shared for a reader, or limit for a semaphore");
  if (!Number.isInteger(limit) || limit < 1 || limit > LIMIT_MAX) {
    throw new RangeError(`limit must be an integer from 1 to ${LIMIT_MAX}, not ${limit}`);
  }
  return { name: `limit=${limit}`, limit };
}

/** The value with which the holders of a queue occupy the lock's key. */
export interface Marker { mode: string; ttlMs: number }

export function parseMarker(value: Buffer | undefined): Marker | undefined {
  const match = MARKER.exec(value?.toString("latin1") ?? "");
  return match ? { mode: match[1], ttlMs: Number(match[2]) } : undefined;
}

export const markerText = ({ mode, ttlMs }: Marker) => `queue ${mode} ttl_ms=${ttlMs}`;

/** What one contender has read at `revision`. The default, with the revision 0, assumes a lock without keys. */
export class LockState {
  readonly marker?: Marker;

  /**
   * @param value That of the lock's key.
   * @param holders Their number, without the holder of a plain lock.
   * @param predecessor The key of the last waiter before the contender.
   */
  constructor(readonly revision = 0, readonly value?: Buffer, readonly holders = 0, readonly predecessor?: Buffer) {
    this.marker = parseMarker(value);
  }

  get hasQueue(): boolean {
    return Boolean(this.predecessor || this.holders || this.marker);
  }

  /** The mode of the holders, if it must not be used together with `mode`. */
  disagreeingMode({ name }: Mode): string | undefined {
    const held = this.holders ? this.marker?.mode : undefined;
    if (!held || name === EXCLUSIVE || name === held) return undefined;
    return [name, held].every((mode) => mode === SHARED || mode === FAIR_MUTEX) ? undefined : held;
  }

  /** The number of holders that must leave before a contender with `mode` may enter. */
  surplusHolders({ name, limit }: Mode): number {
    return this.marker?.mode === name ? Math.max(this.holders - limit + 1, 0) : this.holders;
  }

  admits(mode: Mode): boolean {
    const hasPlainHolder = this.value !== undefined && !this.marker;
    return !this.predecessor && !hasPlainHolder && this.surplusHolders(mode) === 0;
  }
}
