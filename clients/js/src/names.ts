// SPDX-License-Identifier: MPL-2.0
// names: resolves the host names of endpoints. libzmq would try only one address of a name, and
// would block all connections during the lookup. Must not know: connections.

import { lookup } from "node:dns/promises";
import { settled } from "./waiter.js";

const LOOKUP_PATIENCE_MS = 1000; // until the previous answer is used
const NAMED = /^tcp:\/\/(?![\d.]+:)([\w.-]+):(\d+)$/;

export const hasName = (endpoint: string) => NAMED.test(endpoint);

/** The addresses of one endpoint. It keeps its last answer while lookups fail, and runs one lookup at a time. */
export class HostName {
  #known: string[] = [];
  #lookup?: Promise<void>;

  constructor(private endpoint: string) {}

  /** Looks the name up. The list is empty only if no lookup has ever succeeded. */
  async addresses(): Promise<string[]> {
    this.#lookup ??= lookUp(this.endpoint).then((found) => {
      if (found.length) this.#known = found;
      this.#lookup = undefined;
    });
    await (this.#known.length ? settled(this.#lookup, LOOKUP_PATIENCE_MS) : this.#lookup);
    return [...this.#known];
  }
}

/** The numeric endpoints of an endpoint with a host name, IPv4 first; none if the lookup fails. */
async function lookUp(endpoint: string): Promise<string[]> {
  const [, host, port] = NAMED.exec(endpoint)!;
  const found = await lookup(host, { all: true }).catch(() => []);
  found.sort((a, b) => a.family - b.family);
  return [...new Set(found.map(({ address, family }) =>
    `tcp://${family === 6 ? `[${address}]` : address}:${port}`))];
}
