// SPDX-License-Identifier: MPL-2.0
// names: resolves the host names of endpoints. libzmq would try only one address of a name, and
// would block all connections during the lookup. Must not know: connections.

import { lookup } from "node:dns/promises";

const NAMED = /^tcp:\/\/(?![\d.]+:)([\w.-]+):(\d+)$/;

export const hasName = (endpoint: string) => NAMED.test(endpoint);

/** The numeric endpoints of an endpoint with a host name, IPv4 first; none if the lookup fails. */
export async function lookUp(endpoint: string): Promise<string[]> {
  const [, host, port] = NAMED.exec(endpoint)!;
  const found = await lookup(host, { all: true }).catch(() => []);
  found.sort((a, b) => a.family - b.family);
  return [...new Set(found.map(({ address, family }) =>
    `tcp://${family === 6 ? `[${address}]` : address}:${port}`))];
}
