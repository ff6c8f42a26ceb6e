// SPDX-License-Identifier: MPL-2.0
// window: the limit on requests in flight.
// Owns: their numbers, and whose turn it is. Must not know: what they are.

import { Waiter } from "./waiter.js";

const SPAN = 1024; // a session remembers the outcomes of this many numbers
const BYTES_MAX = 8 << 20;

/** Admits requests in order, as long as their numbers stay near the oldest unfinished one. */
export class Window {
  /** The numbers up to this one may be sent. */
  admitted = 0;
  #unfinished = new Map<number, { size: number; turn: Waiter }>();
  #oldest = 1;
  #newest = 0;
  #bytes = 0;

  /** The request's number, and what is woken at its turn. `leave` has to follow. */
  enter(size: number): [number, Waiter] {
    const turn = new Waiter();
    this.#unfinished.set(++this.#newest, { size, turn });
    this.#admit();
    return [this.#newest, turn];
  }

  leave(number: number): void {
    if (number <= this.admitted) this.#bytes -= this.#unfinished.get(number)!.size;
    this.#unfinished.delete(number);
    while (this.#oldest <= this.#newest && !this.#unfinished.has(this.#oldest)) this.#oldest++;
    this.#admit();
  }

  #admit(): void {
    const last = Math.min(this.#newest, this.#oldest + SPAN - 1);
    while (this.admitted < last && this.#bytes < BYTES_MAX) {
      const request = this.#unfinished.get(++this.admitted);
      this.#bytes += request?.size ?? 0;
      request?.turn.wake();
    }
  }
}
