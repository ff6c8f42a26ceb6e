// SPDX-License-Identifier: MPL-2.0
// nodes: the links to all members.
// Owns: which nodes there are, and which one is asked next. Must not know: what is asked.

import { Link } from "./link.js";
import type { Key } from "./settings.js";
import { hasId, Timeline } from "./timeline.js";
import { failure, type Fields, type Member } from "./values.js";

/** After these failures another node, or a later attempt, may succeed. */
export const PASSING = new Set(["BUSY", "DAMAGED", "NO_LEADER", "TIMEOUT", "UNREACHABLE"]);

const CHOICE_WAIT_MS = 200; // for further reports after the first, unless a majority agrees
const UNIT_MS: Record<string, number> = { s: 1000, ms: 1, us: 0.001 };

/** MAX of the option election-timeout, such as "5110ms-6s"; 0 if the node does not report it. */
function longestElectionMs(status: Fields): number {
  const option = status.options?.find(({ name }: Fields) => name === "election-timeout");
  const found = /-(\d+)(s|ms|us)$/.exec(option?.value ?? "");
  return found ? Number(found[1]) * UNIT_MS[found[2]] : 0;
}

/**
 * Connects at its first use. Prefers the leader, and then the nodes that have not failed.
 *
 * A link works only while its status reports the timeline's cluster. Any address may lead to another
 * cluster, as through a tunnel or after a mistake in the list.
 */
export class Nodes {
  readonly timeline: Timeline;
  #seeds: string[];
  #links: Link[] = []; // the best one first
  #choiceTimer?: NodeJS.Timeout;
  #closed = false;

  constructor(seeds: string[], private key: Key | undefined, private name: string, private discover: boolean) {
    this.#seeds = [...new Set(seeds)];
    this.timeline = new Timeline(this.#seeds.length);
  }

  /**
   * The best link that works, or the one to the endpoint `at` if that works. A caller may also select
   * a node that belongs to no cluster yet.
   */
  pick({ at, avoid }: { at?: string; avoid?: Set<Link> } = {}): Link | undefined {
    if (!this.#links.length && !this.#closed) this.#connectTo(this.#seeds);
    return this.#linksTo(at).find((link) =>
      !avoid?.has(link) && (this.#works(link) || (at && link.status.cluster && !hasId(link.status))));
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
    const status = this.#links.find((link) => this.#works(link))?.status;
    const voters: Fields[] = status?.members.filter((one: Fields) => one.kind === "voter") ?? [];
    const unreachable = new Set<number>(status?.unreachable?.map((peer: Fields) => peer.node));
    const down = voters.filter(({ node }) => unreachable.has(node) && !lost.includes(node));
    return 2 * (lost.length + down.length + 1) < voters.length;
  }

  /** The failure that says why `pick` has found nothing. */
  whyNone(at?: string): Fields {
    if (this.#closed) return failure("CLOSED", "the client is closed");
    const links = this.#linksTo(at);
    const refusal = links.find(({ refusal }) => refusal && !PASSING.has(refusal.error))?.refusal;
    if (refusal && links.every((link) => link.tried)) return refusal; // as for a revoked key
    const why = links.map((link) => `${link.endpoint} (${this.#troubleOf(link)})`);
    return failure("UNREACHABLE", `cannot reach ${why.join(", ") || at}`);
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#choiceTimer);
    this.#connectTo([]);
  }

  #linksTo(at?: string): Link[] {
    return at ? this.#links.filter((link) => link.endpoint === at) : this.#links;
  }

  #works(link: Link): boolean {
    return link.status.cluster === this.timeline.cluster;
  }

  #troubleOf({ up, trouble, status, refusal }: Link): string {
    const { cluster } = this.timeline;
    if (!up) return trouble;
    if (!status.cluster || !cluster) return refusal?.message ?? "waiting for the nodes' status";
    if (!hasId(status)) return "it has not joined a cluster yet";
    return `it belongs to another cluster, ${status.cluster}, and this client uses ${cluster}`;
  }

  #onNews(link: Link): void {
    this.#chooseCluster();
    if (this.#works(link)) this.#onStatus(link);
  }

  #chooseCluster(waited = false): void {
    const listed = this.#seeds.flatMap((seed) => this.#linksTo(seed));
    const reports = listed.map((link) => link.status).filter((status) => status.cluster);
    const previous = this.timeline.cluster;
    this.timeline.choose(reports, waited || listed.every((link) => link.tried));
    if (this.timeline.cluster !== previous) {
      for (const link of listed) if (this.#works(link)) this.#onStatus(link);
    } else if (waited) {
      this.#choiceTimer = undefined;
    } else if (reports.length && !previous) {
      this.#choiceTimer ??= setTimeout(() => this.#chooseCluster(true), CHOICE_WAIT_MS);
    }
  }

  #onStatus(link: Link): void {
    const { role, members } = link.status;
    this.timeline.note(link.status);
    if (role === "leader") this.#links.sort((a, b) => Number(b === link) - Number(a === link));
    if (!this.discover || link !== this.pick()) return;
    const named: string[] = members.map((member: Member) => member.client);
    const kept = named.length && named.every(Boolean) ? [] : this.#links;
    this.#connectTo([...this.#seeds, ...named.filter(Boolean), ...kept.map((one) => one.endpoint)]);
  }

  #connectTo(endpoints: string[]): void {
    for (const link of this.#links) if (!endpoints.includes(link.endpoint)) link.close();
    this.#links = this.#links.filter((link) => endpoints.includes(link.endpoint));
    for (const endpoint of endpoints) {
      if (this.#linksTo(endpoint).length) continue;
      this.#links.push(new Link(endpoint, this.key, this.name, (link) => this.#onNews(link)));
    }
  }
}
