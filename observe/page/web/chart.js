// SPDX-License-Identifier: MPL-2.0
// chart: one measure over time, with a line for each node. Must not know: where the samples come from.

/**
 * @typedef {object} ChartKind
 * @property {Measure} measure
 * @property {string} title
 * @property {(value: number) => string} text
 * @property {number} least The top of the value axis is at least this high.
 * @property {boolean} [bytes] The axis steps in powers of two.
 *
 * @typedef {object} ChartData Times are in microseconds.
 * @property {Sample[]} samples Oldest first.
 * @property {number[]} nodes
 * @property {number} end
 * @property {number} span
 * @property {number} tick The distance between the labels of the time axis.
 * @property {number} gap A line is interrupted between samples that are further apart.
 */

/** @param {number} position The position of a node among the members. */
const seriesStyle = position => `--series: var(--series${position % 6})`;
/** @param {number} position */
const swatch = position => html("i", { class: "swatch", style: seriesStyle(position) });

/**
 * Returns a round step of which at most four reach `top`.
 * @param {number} top
 * @param {boolean} [binary]
 */
function axisStep(top, binary) {
  if (binary) return 2 ** Math.ceil(Math.log2(top / 4));
  const power = 10 ** Math.floor(Math.log10(top / 4));
  return power * ([1, 2, 5].find(factor => 4 * factor * power >= top) ?? 10);
}

class Chart {
  static #LEFT = 58;
  static #TOP = 8;
  static #BOTTOM = 120;
  #kind;
  #plot;
  #cursor = svg("line", { class: "cursor", y1: Chart.#TOP, y2: Chart.#BOTTOM });
  #lines = svg("g");
  #readout = html("div", { class: "row readout" });
  #width = 0;
  /** @type {ChartData | null} */
  #data = null;

  /**
   * @param {ChartKind} kind
   * @param {(share: number | null) => void} onPoint Receives the pointer's position on the time axis, from 0 to 1.
   */
  constructor(kind, onPoint) {
    this.#kind = kind;
    const point = (/** @type {PointerEvent} */ event) =>
      onPoint(Math.max(0, event.clientX - this.#plot.getBoundingClientRect().left - Chart.#LEFT) / (this.#width - Chart.#LEFT));
    this.#plot = svg("svg", { role: "img", "aria-label": `${kind.title} over time`, onpointermove: point, onpointerdown: point, onpointerleave: () => onPoint(null) },
      this.#lines, this.#cursor);
    this.element = html("div", { class: "card chart", id: `chart-${kind.measure}` }, html("h3", {}, kind.title), this.#readout, this.#plot);
  }

  get plotWidth() { return this.#plot.clientWidth; }

  /**
   * @param {ChartData} data
   * @param {number} width In pixels.
   */
  draw(data, width) {
    [this.#data, this.#width] = [data, width];
    const { samples, nodes, end, span, tick, gap } = data, { text, least, bytes } = this.#kind;
    const series = nodes.map(node => samples.map(sample => this.#valueOf(sample, node)));
    const highest = series.flat().reduce((/** @type {number} */ most, value) => Math.max(most, value ?? 0), least);
    const step = axisStep(highest, bytes), steps = Math.ceil(highest / step);
    const y = (/** @type {number} */ value) => (Chart.#BOTTOM - (Chart.#BOTTOM - Chart.#TOP) * value / (step * steps)).toFixed(1);

    const parts = [];
    for (let i = 0; i <= steps; ++i)
      parts.push(svg("line", { x1: Chart.#LEFT, x2: width, y1: y(i * step), y2: y(i * step) }),
        svg("text", { x: Chart.#LEFT - 6, y: y(i * step), dy: 4, "text-anchor": "end" }, i ? text(i * step) : "0"));
    const zone = 60e6 * new Date(end / 1e3).getTimezoneOffset();  // The labels are round in local time.
    for (let at = Math.ceil((end - span - zone) / tick) * tick + zone; at <= end; at += tick) {
      const x = this.#x(at);
      parts.push(svg("line", { x1: x, x2: x, y1: Chart.#TOP, y2: Chart.#BOTTOM + 4 }));
      if (x < width - 26) parts.push(svg("text", { x, y: Chart.#BOTTOM + 16, "text-anchor": "middle" }, clockText(at / 1e3).slice(0, tick < 60e6 ? 8 : 5)));
    }
    const paths = series.map((values, position) => svg("path", {
      style: seriesStyle(position),
      d: values.map((value, i) => {
        if (value == null) return "";
        const point = `${this.#x(samples[i].at)} ${y(value)}`;
        return values[i - 1] == null || samples[i].at - samples[i - 1].at > gap ? `M${point}h.1` : `L${point}`;
      }).join(""),
    }));
    if (series.flat().every(value => value == null))
      parts.push(svg("text", { x: (width + Chart.#LEFT) / 2, y: 56, "text-anchor": "middle" }, "No measurements in this period"));
    patch(this.#lines, ...paths.length ? [svg("g", {}, ...parts), ...paths] : parts);
  }

  /**
   * Shows the values at a position on the time axis.
   * @param {number | null} share Null selects `newest`.
   * @param {Sample} newest
   */
  point(share, newest) {
    if (!this.#data) return;
    const { samples, nodes, end, span, gap } = this.#data, at = end - span * (1 - (share ?? 1));
    const sample = share === null ? newest : samples[Math.max(countUntil(samples, at) - 1, 0)];
    const near = sample && Math.abs(sample.at - at) <= gap, x = this.#x(near ? sample.at : at);
    fill(this.#cursor, { x1: x, x2: x, visibility: share === null ? "hidden" : "visible" }, []);
    patch(this.#readout, ...nodes.map((node, position) => {
      const value = near ? this.#valueOf(sample, node) : null;
      return html("span", { title: `n${node}` }, swatch(position), value == null ? "–" : this.#kind.text(value));
    }), html("span", { class: "end" }, share === null ? "" : clockText((near ? sample.at : at) / 1e3)));
  }

  /**
   * @param {Sample} sample
   * @param {number} node
   */
  #valueOf(sample, node) { return sample.nodes.find(each => each.node === node)?.[this.#kind.measure]; }

  /** @param {number} at */
  #x(at) {
    const { end, span } = /** @type {ChartData} */ (this.#data);
    return Math.round(10 * (this.#width - 1 - (this.#width - 1 - Chart.#LEFT) * (end - at) / span)) / 10;
  }
}
