// SPDX-License-Identifier: MPL-2.0
// cluster: the newest known state of the cluster, and the marks that show when that state is stale.

/** A live server produces a frame at least this often, even while nodes hang. */
const FRAME_PATIENCE_MS = 10_000;

class ClusterState {
  /** @type {Frame | null} */
  frame = null;
  /** Why the state is stale; empty if it is current. */
  trouble = "";
  /** A simulation ends, and then produces no further frames. */
  simulated = false;
  #receivedAt = Date.now();
  /** @type {Map<number, string>} The last known web UI of each node. */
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
    for (const { node, page } of this.frame?.nodes ?? []) if (page) this.#pages.set(node, page);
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
      ...links.length ? [html("p", { class: "row" }, "Other nodes serve this web UI too:", ...links)] : []];
  }
}

/** @param {ClusterState} cluster */
function drawClusterVerdict({ frame, trouble, simulated }, prefix = "") {
  if (trouble) drawVerdict({ state: "unknown", sentence: "The health of the cluster is unknown." });
  else if (frame) drawVerdict(frame.diagnosis, { nodes: frame.nodes, advises: !simulated, prefix });
}
