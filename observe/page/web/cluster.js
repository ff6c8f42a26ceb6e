// SPDX-License-Identifier: MPL-2.0
// cluster: the newest known state of the cluster, and the marks that show when that state is stale.

/** A live server produces a frame at least this often, even while nodes hang. */
const FRAME_PATIENCE_MS = 10_000;

/**
 * STATUS reports 0 keys and 0 leases to a user who may not trace, so zeros without a trace's figures mean "unknown".
 * @param {NodeSample & {leases?: number}} node
 */
const mayHideCounts = node => !node.keys && !node.leases && node.memory == null;

class ClusterState {
  /** @type {Frame | null} */
  frame = null;
  /** Why the state is stale; empty if it is current. */
  trouble = "";
  /** A simulation ends, and then produces no further frames. */
  simulated = false;
  /** Whether a command such as `raftbus page` serves this page, and not a node. */
  servedByCommand = false;
  #receivedAt = Date.now();
  /** @type {Map<number, string | undefined>} The last known web UI of each member. */
  #pages = new Map();
  /** @type {((frames: Frame[], samples: Sample[]) => void)[]} */
  #listeners = [];

  /** @param {(frames: Frame[], samples: Sample[]) => void} listener */
  onChange(listener) { this.#listeners.push(listener); }

  /**
   * Takes one response of the server.
   * @param {Frame[]} frames
   * @param {Sample[]} samples
   */
  add(frames, samples) {
    if (!frames.length && (this.simulated ? !this.trouble : Date.now() - this.#receivedAt < FRAME_PATIENCE_MS)) return;
    if (!frames.length && !this.simulated) return this.fail("The server of this web UI has no new data from the cluster.");
    this.frame = frames.at(-1) ?? this.frame;
    this.#receivedAt = Date.now();
    this.trouble = "";
    const nodes = this.frame?.nodes ?? [];
    if (nodes.length) this.#pages = new Map(nodes.map(({ node, page }) => [node, page ?? this.#pages.get(node)]));
    this.#announce(frames, samples);
  }

  /** @param {string} reason */
  fail(reason) {
    this.trouble = reason;
    this.#announce([], []);
  }

  /**
   * @param {Frame[]} frames
   * @param {Sample[]} samples
   */
  #announce(frames, samples) {
    const state = this.trouble ? "stale" : this.frame?.diagnosis.state ?? "";
    $("health").className = `tag ${this.trouble ? "down" : state}`;
    show("health", state);
    const name = this.frame?.nodes.find(node => node.cluster_name)?.cluster_name ?? "";
    show("cluster-name", name);
    $("cluster-name").title = `Cluster name: ${name}`;  // The header cuts a long name.
    document.title = `raftbus${name && ` ${name}`}: ${state}`;
    document.body.classList.toggle("stale", !!this.trouble);
    $("stale").hidden = !this.trouble;
    if (this.trouble) patch($("stale"), ...this.#explanation());
    for (const listener of this.#listeners) listener(frames, samples);
  }

  #explanation() {
    const links = [...this.#pages].flatMap(([node, page]) => {
      const href = linkToPage(page);
      return href ? [html("a", { class: "button", href }, `Open n${node}`)] : [];
    });
    return [html("b", {}, ...withCode(this.trouble)),
      this.frame ? ` The data below is from ${clockText(this.#receivedAt)} and may be wrong.` : "",
      this.servedByCommand && this.trouble === SERVER_GONE ?
        html("p", {}, ...withCode("To browse keys again, run `raftbus page` and open the link that it prints.")) : "",
      ...links.length ? [html("p", { class: "row" }, "These nodes serve a web UI too, but show keys only if they have a login:", ...links)] : []];
  }
}

/** @param {ClusterState} cluster */
function drawClusterVerdict({ frame, trouble, simulated }, prefix = "") {
  if (trouble) drawVerdict({ state: "unknown", sentence: "The health of the cluster is unknown." });
  else if (frame) drawVerdict(frame.diagnosis, { nodes: frame.nodes, advises: !simulated, prefix });
}
