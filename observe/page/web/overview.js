// SPDX-License-Identifier: MPL-2.0
// overview: the view with the cluster's totals, a card for each node, and the charts.

/**
 * Returns the address of a node's web UI, or null if the node has none or serves this page.
 * The address keeps the current view, unless that view needs a login and the node has no TLS for one.
 * @param {string | undefined} page
 */
function linkToPage(page) {
  if (!page || !/^https?:\/\//.test(page) || page.startsWith(`${location.origin}/`)) return null;
  return page + (page.startsWith("http:") && ["keys", "leases"].includes(router.current) ? addressOf("overview") : location.hash);
}

/** @type {(name: string, value: string) => HTMLElement} */
const fact = (name, value) => html("div", {}, html("dt", {}, name), html("dd", {}, value));

/**
 * @param {string} name
 * @param {string} text
 * @param {number} share From 0 to 1.
 */
function gauge(name, text, share) {
  return html("div", { class: `gauge ${share > 0.95 ? "down" : share > 0.85 ? "impaired" : "entries"}` },
    html("div", { class: "row" }, name, html("span", { class: "hint end" }, text)),
    html("div", { class: "bar" }, html("i", { style: `width: ${Math.round(100 * Math.min(share, 1))}%` })));
}

/**
 * @param {NodeState} node
 * @param {number} position
 * @param {Diagnosis} diagnosis
 * @param {boolean} stale
 */
function nodeCard(node, position, diagnosis, stale) {
  const down = node.role === "down", link = linkToPage(node.page);
  const troubles = (diagnosis.findings ?? []).filter(finding => finding.node === node.node && finding.kind !== "dead-node");
  const { memory, memory_budget_bytes: budget, disk_free_bytes: free = 0, disk_size_bytes: size } = node;
  const parts = down ? [html("p", {}, `The node does not respond: ${node.reason}.`)] :
    node.role === "connected" ? [html("p", {}, "The node has no client port, but its peers are connected to it.")] : [
    html("dl", {}, fact("Uptime", durationText(node.uptime_ms ?? 0)), fact("Commit", figure(node.commit)),
      fact("Lag", figure(node.lag)), fact("Clients", figure(node.clients))),
    ...size ? [gauge("Disk", `${sizeText(free)} free of ${sizeText(size)}`, 1 - free / size)] : [],
    ...memory && budget ? [gauge("Memory", `${sizeText(memory)}, budget ${sizeText(budget)}`, memory / budget)] : [],
  ];
  return html("div", { class: `card ${down ? "down" : ""}`, id: `node-${node.node}` },
    html("div", { class: "row" }, html("h2", {}, swatch(position), `n${node.node}`),
      html("span", { class: `tag ${stale ? "" : node.role}` }, stale ? "unknown" : node.role),
      ...stale ? [] : troubles.map(({ kind, text }) => html("span", { class: "tag impaired", title: text }, kind)),
      ...link ? [html("a", { class: "end", href: link, "aria-label": `Web UI of n${node.node}` }, "Web UI")] : []),
    html("p", { class: "hint" }, [node.client.replace("tcp://", ""), node.version && `release ${node.version}`].filter(Boolean).join(" · ")),
    ...parts);
}

/**
 * @param {NodeState[]} nodes
 * @param {boolean} stale
 */
function totalsOf(nodes, stale) {
  const up = nodes.filter(node => node.role !== "down");
  const leader = up.filter(node => node.role === "leader").sort((a, b) => (b.term ?? 0) - (a.term ?? 0))[0], best = leader ?? up[0];
  const rate = up.some(node => node.rate != null) ? up.reduce((sum, node) => sum + (node.rate ?? 0), 0) : null;
  // STATUS estimates the number of keys in a large store.
  const keys = best?.keys ?? 0, hidden = !best || mayHideCounts(best);
  return [fact("Nodes up", stale ? "unknown" : `${up.length} of ${nodes.length}`),
    fact(leader ? `Leader, term ${leader.term}` : "Leader", stale ? "unknown" : leader ? `n${leader.node}` : "none"),
    fact("Requests/s", figure(rate)), fact("Keys", hidden ? "–" : keys > 65_536 ? `≈ ${compactText(Number(keys.toPrecision(3)))}` : figure(keys)),
    fact("Leases", hidden ? "–" : figure(best.leases)), fact("Sessions", figure(best?.sessions))].map(each => fill(each, { class: "card" }, []));
}

/**
 * Returns no card if there is no load.
 * @param {string} title
 * @param {string} column
 * @param {LoadRow[]} rows
 */
function loadCard(title, column, rows) {
  if (!rows.length) return [];
  const cellsOf = (/** @type {LoadRow} */ row) => {
    const name = row.prefix ?? [programText(row), row.user, row.client, row.protocol].filter(Boolean).join(" · ");
    return { cells: [html("span", { class: "mono", title: name }, name), figure(row.requests), sizeText(row.bytes)] };
  };
  return [html("div", { class: "card" }, html("h2", {}, title),
    table([[column], ["Requests/s", "number"], ["Bytes/s", "number"]], rows.map(cellsOf), "records"))];
}

/** @implements {View} */
class Overview {
  #cluster;
  #charts = new Charts();
  /** @type {string | null} */
  #range = null;

  /** @param {ClusterState} cluster */
  constructor(cluster) {
    this.#cluster = cluster;
    cluster.onChange((frames, samples) => {
      this.#charts.add(frames, samples);
      this.#draw();
    });
    addEventListener("resize", () => this.#draw());
  }

  /** @param {URLSearchParams} parameters */
  enter(parameters) {
    this.#range = parameters.get("range");
    this.#draw();
  }

  #draw() {
    const { frame, trouble } = this.#cluster;
    if (router.current !== "overview" || !frame) return;
    drawClusterVerdict(this.#cluster);
    patch($("totals"), ...totalsOf(frame.nodes, !!trouble));
    patch($("nodes"), ...frame.nodes.map((node, position) => nodeCard(node, position, frame.diagnosis, !!trouble)));
    patch($("busiest"), ...loadCard("Busiest prefixes", "Prefix", frame.busiest?.prefixes ?? []),
      ...loadCard("Busiest clients", "Client", frame.busiest?.clients ?? []),
      ...frame.busiest?.caveat && frame.busiest.clients.length ? [html("p", { class: "hint wide" }, frame.busiest.caveat)] : []);
    this.#charts.draw(this.#range);
  }
}
