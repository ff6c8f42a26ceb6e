// SPDX-License-Identifier: MPL-2.0
// nodes: the links to all members.
// Owns: which nodes there are, and which one is asked next. Must not know: what is asked.

import type { KeyFile } from "./key_file.js";
import { KeyRotation } from "./key_rotation.js";
import { Link } from "./link.js";
import { hasId, Timeline } from "./timeline.js";
import { ABORTED, failure, RaftbusError, type Fields, type Member } from "./values.js";
import { Broadcast } from "./waiter.js";

/** After these failures another node, or a later attempt, may succeed. */
export const PASSING = new Set(["BUSY", "DAMAGED", "NO_LEADER", "TIMEOUT", "UNREACHABLE"]);

export type ConnectionState = "connected" | "no_leader" | "unreachable";

const CHOICE_WAIT_MS = 200; // for further reports after the first, unless a majority agrees
const CUT_OFF_REPORTS = 2; // After an election, one report without a leader can be out of date.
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
  readonly timeline = new Timeline();
  #seeds: string[];
  #links: Link[] = []; // the best one first
  #loneReports = new WeakMap<Link, number>(); // how many statuses in a row had no leader, while another node had one
  #choiceTimer?: NodeJS.Timeout;
  #rotation?: KeyRotation;
  #closed = false;
  #state?: ConnectionState; // undefined until the first attempts to connect have ended
  #stateChanged = new Broadcast();

  constructor(seeds: string[], private keyFile: KeyFile | undefined, private name: string, private discover: boolean) {
    this.#seeds = [...new Set(seeds)];
  }

  /**
   * The best link that works, or the one to the endpoint `at` if that works. A caller may also select
   * a node that belongs to no cluster yet.
   */
  pick({ at, avoid }: { at?: string; avoid?: Set<Link> } = {}): Link | undefined {
    if (!this.#links.length && !this.#closed) this.#start();
    return this.#linksTo(at).find((link) =>
      !avoid?.has(link) && (this.#works(link) || (at && link.status.cluster && !hasId(link.status))));
  }

  /** Yields the state as soon as it is known, and then each change, until close(). */
  async *states(signal?: AbortSignal): AsyncGenerator<ConnectionState, void> {
    this.pick();
    let reported: ConnectionState | undefined;
    while (!this.#closed) {
      if (signal?.aborted) throw new RaftbusError(ABORTED);
      if (this.#state && this.#state !== reported) yield reported = this.#state;
      else await this.#stateChanged.wait(Infinity, signal);
    }
  }

  putLast(link: Link): void {
    this.#links.sort((a, b) => Number(a === link) - Number(b === link));
  }

  /** Whether the node stays without a leader although another node has one. */
  isCutOff(link: Link): boolean {
    return (this.#loneReports.get(link) ?? 0) >= CUT_OFF_REPORTS;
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

  /** Whether a node has refused the credential, and the key file already has another one. */
  expectsNewKey(refusal: Fields): boolean {
    return refusal.needs === "valid key" && Boolean(this.#rotation?.check());
  }

  /** The failure that says why `pick` has found nothing. */
  whyNone(at?: string): Fields {
    if (this.#closed) return failure("CLOSED", "the client is closed");
    const links = this.#linksTo(at);
    const refusal = links.find((link) => this.#isRefused(link))?.refusal;
    if (refusal && links.every((link) => link.tried)) return refusal;
    const why = links.map((link) => `${link.endpoint} (${this.#troubleOf(link)})`);
    return failure("UNREACHABLE", `cannot reach ${why.join(", ") || at}`);
  }

  close(): void {
    this.#closed = true;
    this.#stateChanged.wakeAll();
    clearTimeout(this.#choiceTimer);
    this.#rotation?.close();
    this.#connectTo([]);
  }

  #start(): void {
    this.#connectTo(this.#seeds);
    this.#rotation = this.keyFile && new KeyRotation(this.keyFile, this.name, {
      endpoints: () => this.#links.map((link) => link.endpoint),
      isTrusted: (status) => ["", status.cluster].includes(this.timeline.cluster) ||
        (this.timeline.isSuccessor(status) && !this.#isServed()),
      useKey: (key) => this.#links.forEach((link) => link.reconnectWith(key)),
    });
  }

  /** As for a revoked key. A node that does not know a key that has worked is a stranger. */
  #isRefused({ status, refusal }: Link): boolean {
    if (!refusal || PASSING.has(refusal.error)) return false;
    return !(this.timeline.cluster && !status.cluster && refusal.reason === "key-unknown");
  }

  #isServed(): boolean {
    return this.#links.some((link) => this.#works(link) && link.status.leader);
  }

  #linksTo(at?: string): Link[] {
    return at ? this.#links.filter((link) => link.endpoint === at) : this.#links;
  }

  #works(link: Link): boolean {
    return link.status.cluster === this.timeline.cluster;
  }

  #troubleOf({ up, tried, trouble, status, refusal }: Link): string {
    const { cluster } = this.timeline;
    if (!up) return trouble;
    // A link with a stale name keeps reconnecting, so a call can end between two statuses.
    if (tried && !status.cluster && !refusal) return `the node has not reported its status; before that: ${trouble}`;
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
    this.timeline.choose(reports, listed.length, waited || listed.every((link) => link.tried));
    this.timeline.follow(reports, this.#isServed(), this.failoverWaitMs());
    if (this.timeline.cluster !== previous) {
      for (const link of listed) if (this.#works(link)) this.#onStatus(link);
    } else if (waited) {
      this.#choiceTimer = undefined;
    } else if (reports.length && !previous) {
      this.#choiceTimer ??= setTimeout(() => this.#chooseCluster(true), CHOICE_WAIT_MS);
    }
    this.#noteState();
  }

  #noteState(): void {
    const isChoosing = !this.timeline.cluster && this.#links.some((link) => link.status.cluster);
    const isKnown = this.#state || (this.#links.every((link) => link.tried) && !isChoosing);
    if (this.#isServed()) this.#state = "connected";
    else if (isKnown) this.#state = this.#links.some((link) => this.#works(link)) ? "no_leader" : "unreachable";
    this.#stateChanged.wakeAll();
  }

  #onStatus(link: Link): void {
    const { role, members, user } = link.status;
    if (this.keyFile && user) this.keyFile.user = user;
    this.timeline.note(link.status);
    this.timeline.noteCommit(link.status, link.statusAskedAt);
    const isAlone = !link.status.leader && this.#isServed();
    this.#loneReports.set(link, isAlone ? (this.#loneReports.get(link) ?? 0) + 1 : 0);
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
      this.#links.push(new Link(endpoint, this.keyFile?.key, this.name,
        (link) => this.#onNews(link), (link) => this.#works(link)));
    }
  }
}
