// SPDX-License-Identifier: MPL-2.0
// watch: a watch that continues from node to node.
// Owns: how far it has come. Must not know: sockets, sessions.

import type { Calls } from "./calls.js";
import { Exchange, SILENCE_MS, type Link } from "./link.js";
import { PASSING } from "./nodes.js";
import { ABORTED, failure, RaftbusError, readChange, type Change, type Fields } from "./values.js";
import { now, sleep } from "./waiter.js";

const RESUME_AFTER_MS = 20;
// With keepalive_ms a node stops sending to a program whose event loop is blocked.
const WATCH = { op: "WATCH", timeout_ms: 2000, progress_ms: 1000, keepalive_ms: 5000 };

/** Each change once, in order. `ms` limits the time until a first node has begun. */
export async function* watch(
  calls: Calls, fields: Fields, ms: number, signal?: AbortSignal,
): AsyncGenerator<Change, void> {
  const request = { ...WATCH, ...fields };
  const compacted = new Set<Link>(); // the others may have longer logs
  let deadline = now() + ms;

  // Yields one node's changes, and returns the failure that ends them.
  async function* follow(link: Link): AsyncGenerator<Change, Fields> {
    const exchange = new Exchange(link, request);
    try {
      for (let seq = 0; ; seq++) {
        const reply = await exchange.take(Math.min(SILENCE_MS, deadline - now()), signal);
        if (!reply.ok || signal?.aborted) return reply;
        if ((reply.seq ?? 0) !== seq) return failure("BUSY", "replies were lost on the way");
        if (seq && compacted.size) compacted.clear();
        deadline = Infinity;
        advance(request, reply);
        if (reply.event) yield readChange(reply);
      }
    } finally {
      exchange.close();
    }
  }

  for (;;) {
    const { nodes } = calls; // using `calls` here keeps the connections of a dropped client open
    const link = nodes.pick({ avoid: compacted }) ?? nodes.pick();
    const end = link ? yield* follow(link) : nodes.whyNone();
    if (signal?.aborted) throw new RaftbusError(ABORTED);
    if (link) nodes.putLast(link);
    if (link && end.error === "COMPACTED" && nodes.pick({ avoid: compacted.add(link) })) continue;
    if (!PASSING.has(end.error) || now() >= deadline) {
      throw new RaftbusError({ ...end, executed: "no" });
    }
    await sleep(RESUME_AFTER_MS, signal);
  }
}

/** Makes `request` ask for what comes after `reply`. */
function advance(request: Fields, reply: Fields): void {
  if (reply.watching) {
    request.incarnation = reply.incarnation;
    request.from ??= reply.revision + 1;
  } else if (reply.revision >= request.from) { // a node that lags reports progress from before it
    request.from = reply.more ? reply.revision : reply.revision + 1;
    request.from_part = reply.more ? reply.part + 1 : 0;
  }
}
