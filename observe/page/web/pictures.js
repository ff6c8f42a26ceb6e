// SPDX-License-Identifier: MPL-2.0
// pictures: the ring and the logs. Must not know: where the states come from.

const lagOf = (node, nodes) => node.applied == null ? null : Math.max(node.applied, ...nodes.map(each => each.commit ?? 0)) - node.applied;
const diskAgeOf = node => node.disk_age == null ? null : `${figure(node.disk_age * 1e3)} ms`;
const isGone = node => node.role === "down" || node.role === "silent";

class Ring {
  #places = new Map();  // node: [x, y]
  #radius = 58;

  draw(nodes, findings) {
    const count = nodes.length, scale = Math.min(1, 6 / count), reach = count === 1 ? 0 : count === 3 ? 165 : 128;
    this.#radius = 58 * scale;
    this.#places = new Map(nodes.map(({ node }, i) =>
      [node, [210 + reach * Math.sin(2 * Math.PI * i / count), (count === 3 ? 230 : 190) - reach * Math.cos(2 * Math.PI * i / count)]]));
    const has = (node, kind) => findings.some(each => each.kind === kind && each.node === node.node);
    const alone = node => isGone(node) || has(node, "isolated");
    show("chords", ...nodes.flatMap((a, i) => nodes.slice(0, i).map(b => {
      const [x1, y1] = this.#places.get(a.node), [x2, y2] = this.#places.get(b.node);
      return svg("line", { x1, y1, x2, y2, class: has(a, "cut-link") !== has(b, "cut-link") || alone(a) || alone(b) ? "down" : "" });
    })));
    show("circles", ...nodes.map(node => {
      const facts = isGone(node) ? [] : Object.entries({ term: node.term, commit: node.commit, lag: lagOf(node, nodes), syncing: node.disk_age > 0.02 ? diskAgeOf(node) : null })
        .filter(([, value]) => value != null);
      const top = 4 - 6 * facts.length;
      return svg("g", { class: isGone(node) ? "down" : node.role, transform: `translate(${this.#places.get(node.node)}) scale(${scale})` },
        svg("circle", { r: 58 }), svg("text", { y: top, class: "name" }, `n${node.node} ${node.role}`),
        ...facts.map(([name, value], i) => svg("text", { y: top + 16 + 14 * i }, `${name} ${value > 1e7 ? "…" + String(value).slice(-6) : figure(value)}`)));
    }));
  }

  // flights: [[message, how far it is, from 0 to 1]]. Each direction has its own side of the line.
  fly(flights, chosen, choose) {
    $("flights").replaceChildren(...flights.flatMap(([message, share]) => {
      const from = this.#places.get(nodeOf(message.from)), to = this.#places.get(nodeOf(message.to));
      if (!from || !to || from === to) return [];
      const length = Math.hypot(to[0] - from[0], to[1] - from[1]), dx = (to[0] - from[0]) / length, dy = (to[1] - from[1]) / length;
      const way = this.#radius + share * (length - 2 * this.#radius), cx = from[0] + dx * way - dy * 8, cy = from[1] + dy * way + dx * 8;
      const dot = svg("circle", {
        cx, cy, r: message === chosen ? 9 : kindOf(message) === "beats" ? 2 : 6, onpointerdown: () => choose(message),
        class: `flight ${kindOf(message)} ${message.type.endsWith("Reply") ? "reply" : ""}`,
      });
      return message === chosen ? [dot, svg("text", { x: cx, y: cy - 16 }, `${message.type} → n${nodeOf(message.to)}`)] : [dot];
    }));
  }
}

// The same entries are below each other, as far as the logs are near each other.
function drawLogs(nodes) {
  const length = Math.max(4, Math.min(32, Math.floor(($("logs").clientWidth - 150) / 28)));
  const newest = Math.max(length, ...nodes.map(node => node.last ?? 0));
  show("logs", ...nodes.map(node => {
    const end = node.last > newest - length ? newest : Math.max(node.last, length);
    const cells = node.last == null ? [] : Array.from({ length }, (_, i) => {
      const index = end - length + 1 + i, term = node.terms?.[node.last - index];
      if (index > node.last) return html("i", { class: "cell" });
      const stage = index <= node.applied ? "applied" : index <= node.commit ? "committed" : index <= node.durable ? "durable" : "received";
      return html("i", { class: `cell ${stage}`, style: `--hue: ${[45, 215, 290, 180][(term ?? 0) % 4]}`, title: `entry ${index}: ${stage}` }, term ?? "");
    });
    return html("div", { class: "log" }, html("b", {}, `n${node.node}`), ...cells,
      html("span", { class: "hint" }, node.last == null ? "not known" : `ends at ${figure(node.last)}`));
  }));
}
