// SPDX-License-Identifier: MPL-2.0
// timeline: which cluster a client uses, and which history of that cluster.
// Owns: the choice of the cluster, and the detection of a restore or recovery. Must not know: links.

import type { Fields } from "./values.js";

/** A node reports the name of its cluster until the cluster has formed, or the node has joined. */
export const hasId = (status: Fields) => status.cluster !== status.cluster_name;

/**
 * Follows the statuses of the listed endpoints.
 *
 * Revisions, sessions and locks belong to one value of `number`, which grows when the client changes
 * to another cluster, and when its cluster begins another incarnation. After the first choice, only
 * more than half of the listed endpoints can change the cluster.
 */
export class Timeline {
  cluster = ""; // empty until the first choice
  incarnation = 0; // 0 until a node has reported one
  number = 0;
  #applied = 0; // the highest index that a node of the cluster has reported

  /** `listed` is the number of listed endpoints, reachable or not. */
  constructor(private listed: number) {}

  /**
   * `reports` has the statuses of the listed endpoints that have answered, in the order of the list.
   * `complete` means that the first choice must not wait for further reports.
   */
  choose(reports: Fields[], complete: boolean): void {
    const votes = ({ cluster }: Fields) => reports.filter((report) => report.cluster === cluster).length;
    const majority = reports.find((report) => 2 * votes(report) > this.listed);
    if (this.cluster) {
      this.#adoptId(reports);
      if (majority && hasId(majority) && majority.cluster !== this.cluster) {
        this.cluster = majority.cluster;
        this.incarnation = 0;
        this.#applied = 0;
        this.number++;
      }
    } else if (majority || (reports.length && complete)) {
      const ranked = reports.toSorted((a, b) => Number(hasId(b)) - Number(hasId(a)) || votes(b) - votes(a));
      this.cluster = (majority ?? ranked[0]).cluster;
      this.#adoptId(reports);
    }
  }

  /** Detects a new incarnation. A node that lags may still report the previous one. */
  note({ cluster, applied, incarnation }: Fields): void {
    if (cluster !== this.cluster || applied < this.#applied) return;
    this.#applied = applied;
    if (!incarnation) return;
    if (this.incarnation && this.incarnation !== incarnation) this.number++;
    this.incarnation = incarnation;
  }

  /** A cluster that was chosen before it had formed remains the same cluster with its id. */
  #adoptId(reports: Fields[]): void {
    for (const report of reports) {
      if (report.cluster_name === this.cluster) this.cluster = report.cluster;
    }
  }
}
