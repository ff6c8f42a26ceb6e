// SPDX-License-Identifier: MPL-2.0
// nodes: the links to all members.
// Owns: which nodes there are, and which one is asked next. Must not know: what is asked.

import { Link } from "./link.js";
import type { Key } from "./settings.js";
import { failure, type Fields, type Member } from "./values.js";

/** After these failures another node, or a later attempt, may succeed. */
export const PASSING = new Set(["BUSY", "DAMAGED", "NO_LEADER", "TIMEOUT", "UNREACHABLE"]);

const UNIT_MS: Record<string, number> = { s: 1000, ms: 1, us: 0.001 };

/** MAX of the option election-timeout, such as "5110ms-6s"; 0 if the node does not report it. */
function longestElectionMs(status: Fields): number {
  const option = status.options?.find(({ name }: Fields) => name === "election-timeout");
  const found = /-(\d+)(s|ms|us)$/.exec(option?.value ?? "");
  return found ? Number(found[1]) * UNIT_MS[found[2]] : 0;
}

/** Connects at its first use. Prefers the leader, and then the nodes that have not failed. */
export class Nodes {
  #links: Link[] = []; // the best one first
  #cluster = "";
  #closed = false;

  constructor(private seeds: string[], private key: Key | undefined, private discover: boolean) {}

  /** The best link that works, or the one to the endpoint `at` if that works. */
  pick({ at, avoid }: { at?: string; avoid?: Set<Link> } = {}): Link | undefined {
    if (!this.#links.length && !this.#closed) this.#connectTo(this.seeds);
    return this.#linksTo(at).find((link) => this.#works(link) && !avoid?.has(link));
  }

  putLast(link: Link): void {
    this.#links.sort((a, b) => Number(a === link) - Number(b === link));
  }

  /**
   * The time that a call needs to outlast a failover; 0 if no node has reported it. The wait covers
   * two elections, because a vote can be split.
   */
  failoverWaitMs(): number {
    const working = this.#links.filter((link) => this.#works(link));
    const longest = Math.max(0, ...working.map((link) => longestElectionMs(link.status)));
    return longest > 0 ? 2 * longest + 1000 : 0;
  }

  /**
   * Whether a quorum would survive one more crash, without the `lost` nodes (0: an unknown one) and
   * the unreachable ones. False if no node has reported the members.
   */
  canLoseAnother(lost: number[]): boolean {
    const status = this.#links.find((link) => this.#works(link) && link.status.members)?.status;
    const voters: Fields[] = status?.members.filter((one: Fields) => one.kind === "voter") ?? [];
    const unreachable = new Set<number>(status?.unreachable?.map((peer: Fields) => peer.node));
    const down = voters.filter(({ node }) => unreachable.has(node) && !lost.includes(node));
    return 2 * (lost.length + down.length + 1) < voters.length;
  }

  /** The failure that says why `pick` has found nothing. */
  whyNone(at?: string): Fields {
    if (this.#closed) return failure("CLOSED", "the client is closed");
    const why = this.#linksTo(at).map(
      (link) => `${link.endpoint} (${link.up ? "another cluster" : link.trouble})`);
    return failure("UNREACHABLE", `cannot reach ${why.join(", ") || at}`);
  }

  close(): void {
    this.#closed = true;
    this.#connectTo([]);
  }

  #linksTo(at?: string): Link[] {
    return at ? this.#links.filter((link) => link.endpoint === at) : this.#links;
  }

  // From here, as through a tunnel, a member's address may lead to another cluster.
  #works(link: Link): boolean {
    return link.up && (this.seeds.includes(link.endpoint) || link.status.cluster === this.#cluster);
  }

  #onStatus(link: Link): void {
    const { cluster, role, members } = link.status;
    if (this.seeds.includes(link.endpoint)) this.#cluster = cluster;
    if (role === "leader") this.#links.sort((a, b) => Number(b === link) - Number(a === link));
    if (!this.discover || link !== this.pick()) return;
    const named: string[] = members.map((member: Member) => member.client);
    const kept = named.length && named.every(Boolean) ? [] : this.#links;
    this.#connectTo([...this.seeds, ...named.filter(Boolean), ...kept.map((one) => one.endpoint)]);
  }

  #connectTo(endpoints: string[]): void {
    for (const link of this.#links) if (!endpoints.includes(link.endpoint)) link.close();
    this.#links = this.#links.filter((link) => endpoints.includes(link.endpoint));
    for (const endpoint of endpoints) {
      if (this.#linksTo(endpoint).length) continue;
      this.#links.push(new Link(endpoint, this.key, (link) => this.#onStatus(link)));
    }
  }
}
