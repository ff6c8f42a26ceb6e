// SPDX-License-Identifier: MPL-2.0
// charts: the samples of the last hours, and the charts that show them.

/** @type {ChartKind[]} */
const CHART_KINDS = [
  { measure: "rate", title: "Requests per second", text: compactText, least: 4 },
  { measure: "p99_ms", title: "Request latency, p99", text: ms => `${figure(ms)} ms`, least: 1 },
  { measure: "sync_ms", title: "Disk sync, p99", text: ms => `${figure(ms)} ms`, least: 1 },
  { measure: "cpu", title: "CPU, in percent of one core", text: percent => `${figure(percent)} %`, least: 4 },
  { measure: "memory", title: "Resident memory", text: sizeText, least: 1024, bytes: true },
  { measure: "data", title: "Data on disk", text: sizeText, least: 1024, bytes: true },
  { measure: "lag", title: "Lag, in entries", text: compactText, least: 4 },
  { measure: "clients", title: "Client connections", text: compactText, least: 4 },
  { measure: "keys", title: "Keys", text: compactText, least: 4 },
];

/** @type {Record<string, {span: number, tick: number}>} In microseconds. */
const CHART_RANGES = {
  "1 min": { span: 60e6, tick: 20e6 },
  "5 min": { span: 300e6, tick: 60e6 },
  "15 min": { span: 900e6, tick: 300e6 },
  "1 h": { span: 3600e6, tick: 900e6 },
  "3 h": { span: 10_800e6, tick: 1800e6 },
};

/**
 * Returns the series with further samples, without those that are older than `span`.
 * A sample replaces all samples that are not older, so repeats and a clock that went back do no harm.
 * @param {Sample[]} series
 * @param {Sample[]} fresh
 * @param {number} span
 */
function extended(series, fresh, span) {
  const all = series.filter(sample => !(sample.at >= fresh[0]?.at)).concat(fresh), end = all.at(-1)?.at ?? 0;
  return all.filter(sample => sample.at >= end - span && sample.at <= end);
}

/** @type {(sample: Sample) => Sample} */
const withoutHiddenCounts = ({ at, nodes }) => ({ at, nodes: nodes.map(node => mayHideCounts(node) ? { ...node, keys: undefined } : node) });

class Charts {
  /** @type {Sample[]} Two per second, from the frames. */
  #fine = [];
  /** @type {Sample[]} One every ten seconds, from the server's trends. */
  #coarse = [];
  /** @type {number | null} */
  #pointer = null;
  #drawn = "";  // Identifies what the charts show, so that they are not drawn twice.
  #charts = CHART_KINDS.map(kind => new Chart(kind, share => {
    this.#pointer = share;
    this.#point();
  }));

  constructor() { $("charts").append(...this.#charts.map(chart => chart.element)); }

  /**
   * @param {Frame[]} frames
   * @param {Sample[]} samples
   */
  add(frames, samples) {
    this.#fine = extended(this.#fine, frames.map(withoutHiddenCounts), CHART_RANGES["1 min"].span);
    this.#coarse = extended(this.#coarse, samples.map(withoutHiddenCounts), CHART_RANGES["3 h"].span);
  }

  /** @param {string | null} wanted The name of a range. The default is an hour, or less while there is little data. */
  draw(wanted) {
    const newest = this.#fine.at(-1);
    if (!newest) return;
    const known = newest.at - (this.#coarse[0] ?? newest).at, names = Object.keys(CHART_RANGES);
    const range = names.find(name => name === wanted) ?? names.slice(0, 3).find(name => known <= CHART_RANGES[name].span) ?? "1 h";
    const { span, tick } = CHART_RANGES[range], live = range === "1 min";
    const nodes = newest.nodes.map(({ node }) => node), width = this.#charts[0].plotWidth;
    const state = [range, width, nodes, live ? Math.floor(newest.at / 1e6) : [this.#coarse.at(-1)?.at, Math.floor(newest.at / 1e7)]].join();
    if (state !== this.#drawn) {
      this.#drawn = state;
      // Frames begin only when somebody opens the page, so older samples fill the start of the last minute.
      const all = live ? extended(this.#coarse, this.#fine, span) : this.#coarse;
      const samples = all.filter(sample => sample.at >= newest.at - span);
      for (const chart of this.#charts) chart.draw({ samples, nodes, end: newest.at, span, tick, gap: 25e6 }, width);
      patch($("ranges"), ...segments(names, range, name => router.go(addressOf("overview", { range: name }))));
      patch($("legend"), ...nodes.map((node, position) => html("span", {}, swatch(position), `n${node}`)));
    }
    const measured = this.#fine.some(sample => sample.nodes.some(node => node.memory != null));
    show("charts-note", ...measured ? [] : withCode("Most charts need `--trace` on the nodes, and a role that may trace."));
    this.#point();
  }

  #point() {
    const newest = this.#fine.at(-1);
    if (newest) for (const chart of this.#charts) chart.point(this.#pointer, newest);
  }
}
