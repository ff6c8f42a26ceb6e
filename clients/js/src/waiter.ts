// SPDX-License-Identifier: MPL-2.0
// waiter: waiting that ends by a call, a time or a signal.
// Owns: its timer and its listener. Must not know: what is waited for.

const TIMER_MS_MAX = 2 ** 31 - 1; // a longer timer would fire at once

/** Milliseconds of a clock that never jumps. */
export const now = () => performance.now();

/** For one wait at a time. */
export class Waiter {
  wake = () => {};

  /** Resolves at `wake`, after `ms`, or when the signal is aborted. */
  wait(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      if (signal?.aborted) return resolve();
      const wake = () => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", wake);
        resolve();
      };
      const timer = setTimeout(wake, Math.min(Math.max(Math.ceil(ms), 0), TIMER_MS_MAX));
      signal?.addEventListener("abort", wake);
      this.wake = wake;
    });
  }
}

/** For any number of waits at a time. */
export class Broadcast {
  #waiters = new Set<Waiter>();

  /** Resolves at `wakeAll`, after `ms`, or when the signal is aborted. */
  async wait(ms: number, signal?: AbortSignal): Promise<void> {
    const waiter = new Waiter();
    this.#waiters.add(waiter);
    await waiter.wait(ms, signal);
    this.#waiters.delete(waiter);
  }

  wakeAll(): void {
    for (const waiter of this.#waiters) waiter.wake();
  }
}

export const sleep = (ms: number, signal?: AbortSignal) => new Waiter().wait(ms, signal);

/** Waits for `ms` at most, or until the promise settles or the signal is aborted. */
export function settled(promise: Promise<unknown>, ms: number, signal?: AbortSignal): Promise<void> {
  const waiter = new Waiter();
  const waiting = waiter.wait(ms, signal);
  promise.then(waiter.wake, waiter.wake);
  return waiting;
}
