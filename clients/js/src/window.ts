// SPDX-License-Identifier: MPL-2.0
// window: the limit on requests in flight.
// Owns: their numbers, and whose turn it is. Must not know: what they are.

import { now, Waiter } from "./waiter.js";

const SPAN = 1024; // a session remembers the outcomes of this many numbers
const BYTES_MAX = 8 << 20;
// The assumed size of a page before one has arrived.
export const FIRST_PAGE_BYTES = BYTES_MAX / 16;
const STANDING_WAIT_MS = 500;
const SHEDDING_LASTS_MS = 2000;

/** One request in a window. */
export interface Place {
  size: number;
  began: number;
  deadline: number;
  number?: number; // It is set once the request is admitted.
  turn?: Waiter; // It is set while the request waits.
}

/**
 * Numbers requests in order, as long as their numbers stay near the oldest unfinished one.
 *
 * A request that has waited too long is refused, and gets no number. Once requests miss their
 * deadlines, a long queue adds only latency, so requests with a similar timeout wait only briefly.
 */
export class Window {
  /** The milliseconds that the last successful request took after its turn. */
  latency = 0;
  #waiting: Place[] = [];
  #firstWaiting = 0; // Array.shift() takes linear time on a long array.
  #unfinished = new Set<number>();
  #oldest = 1;
  #newest = 0;
  #bytes = 0;
  #shedTimeout = 0;
  #shedUntil = 0;

  /** `replyBytes` is the expected size of a reply, which counts with its request. */
  constructor(public replyBytes = 0) {}

  /** Sets the place's number, or else its turn. `leave` has to follow. */
  enter(place: Place): void {
    if (this.#hasRoom()) return this.#admit(place);
    place.turn = new Waiter();
    this.#waiting.push(place);
  }

  leave(place: Place): void {
    place.turn = undefined;
    if (place.number && this.#unfinished.delete(place.number)) this.#bytes -= place.size;
    while (this.#oldest <= this.#newest && !this.#unfinished.has(this.#oldest)) this.#oldest++;
    for (; this.#firstWaiting < this.#waiting.length; this.#firstWaiting++) {
      const first = this.#waiting[this.#firstWaiting]!;
      if (!first.turn) continue;
      if (!this.#hasRoom()) break;
      if (!this.#refuses(first)) this.#admit(first);
      first.turn.wake();
      first.turn = undefined;
    }
    if (2 * this.#firstWaiting <= this.#waiting.length) return;
    this.#waiting = this.#waiting.slice(this.#firstWaiting);
    this.#firstWaiting = 0;
  }

  /** Notes that the backlog was too long for this request. */
  missed(place: Place): void {
    this.#shedTimeout = 1.25 * (place.deadline - place.began);
    this.#shedUntil = now() + SHEDDING_LASTS_MS;
  }

  #refuses(place: Place): boolean {
    const time = now();
    const timeout = place.deadline - place.began;
    const late = place.deadline - time < Math.min(2 * this.latency, timeout / 4);
    const shed = time < this.#shedUntil && timeout <= this.#shedTimeout &&
      time - place.began > STANDING_WAIT_MS;
    if (late || shed) this.missed(place);
    return late || shed;
  }

  #hasRoom(): boolean {
    return this.#newest + 1 - this.#oldest < SPAN && this.#bytes < BYTES_MAX;
  }

  #admit(place: Place): void {
    place.number = ++this.#newest;
    this.#unfinished.add(place.number);
    place.size += this.replyBytes;
    this.#bytes += place.size;
  }
}
