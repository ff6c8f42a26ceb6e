// SPDX-License-Identifier: MPL-2.0
// timeline: which cluster a client uses, and which history of that cluster.
// Owns: the choice of the cluster, and the detection of a restore or recovery. Must not know: links.

import { warn } from "./log.js";
import type { Fields } from "./values.js";
import { now } from "./waiter.js";

const MOVE_AFTER_MS = 2000; // at least, for which a successor answers while the client's cluster does not
const REPORT_GAP_MAX_MS = 5000; // after a longer gap, the client's cluster may have answered unnoticed

/** A node reports the name of its cluster until the cluster has formed, or the node has joined. */
export const hasId = (status: Fields) => status.cluster !== status.cluster_name;

/** At `moment`, the cluster had committed nothing after `revision`. */
export interface Checkpoint { revision: number; moment: number }
export const NO_CHECKPOINT: Checkpoint = { revision: 0, moment: 0 };

/**
 * Follows the statuses of the listed endpoints.
 *
 * Revisions, sessions and locks belong to one value of `number`, which grows when the client moves
 * to another cluster, and when its cluster begins another incarnation. After the first choice, the
 * client moves only to a successor of its cluster, and never to a cluster that it has left.
 */
export class Timeline {
  cluster = ""; // empty until the first choice
  incarnation = 0; // 0 until a node has reported one
  number = 0;
  checkpoint = NO_CHECKPOINT; // the latest one of the cluster
  #applied = 0; // the highest index that a node of the cluster has reported
  #left = new Set<string>();
  #strandedSince?: number; // when a successor first answered alone
  #successorSeen = 0;

  /**
   * Makes the first choice. `reports` has the statuses of those of the `listed` endpoints that have
   * answered, in the order of the list. With `complete`, it waits for no further reports.
   */
  choose(reports: Fields[], listed: number, complete: boolean): void {
    const votes = ({ cluster }: Fields) => reports.filter((report) => report.cluster === cluster).length;
    if (reports.length && !this.cluster) {
      const [best] = reports.toSorted((a, b) => Number(hasId(b)) - Number(hasId(a)) || votes(b) - votes(a));
      if (complete || 2 * votes(best) > listed) this.cluster = best.cluster;
    }
    for (const report of reports) { // A cluster that was chosen before it had formed now has its id.
      if (report.cluster_name === this.cluster) this.cluster = report.cluster;
    }
  }

  isSuccessor({ cluster, predecessors = [] }: Fields): boolean {
    return predecessors.includes(this.cluster) && cluster !== this.cluster && !this.#left.has(cluster);
  }

  /** Moves to the latest successor in `reports`, once the client's cluster has not `served` for a while. */
  follow(reports: Fields[], served: boolean, failoverWaitMs: number): void {
    const [latest] = reports.filter((report) => this.isSuccessor(report))
      .sort((a, b) => b.predecessors.length - a.predecessors.length);
    if (served || now() - this.#successorSeen > REPORT_GAP_MAX_MS) this.#strandedSince = undefined;
    if (served || !latest) return;
    this.#successorSeen = now();
    this.#strandedSince ??= now();
    if (now() - this.#strandedSince < Math.max(MOVE_AFTER_MS, failoverWaitMs)) return;
    warn(`the cluster ${this.cluster} no longer answers, so the client moves to its successor ${latest.cluster}; ` +
      "its locks and watches end");
    this.#left.add(this.cluster);
    this.cluster = latest.cluster;
    this.incarnation = 0;
    this.#applied = 0;
    this.checkpoint = NO_CHECKPOINT;
    this.#strandedSince = undefined;
    this.number++;
  }

  /** Takes the status of a node of the cluster. A node that lags or has no leader proves nothing. */
  noteCommit({ leader, commit }: Fields, askedAt: number): void {
    const { revision, moment } = this.checkpoint;
    if (leader && commit >= revision) this.checkpoint = { revision: commit, moment: Math.max(moment, askedAt) };
  }

  /** Detects a new incarnation. A node that lags may still report the previous one. */
  note({ cluster, applied, incarnation }: Fields): void {
    if (cluster !== this.cluster || applied < this.#applied) return;
    this.#applied = applied;
    if (!incarnation) return;
    if (this.incarnation && this.incarnation !== incarnation) this.number++;
    this.incarnation = incarnation;
  }
}
