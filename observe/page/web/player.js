// SPDX-License-Identifier: MPL-2.0
// player: the Raft view, and which moment it shows.

/** @type {Record<string, (message: RaftMessage) => boolean>} */
const FILTERS = {
  peers: message => crosses(message) && kindOf(message) !== "beats",
  votes: message => kindOf(message) === "votes" || message.type === "Lead",
  all: () => true,
};
// A message takes a fraction of a millisecond, so its flight is drawn much longer.
const FLIGHT_MS = 400;
const LATE_EVENTS_US = 10e6;
const TIME_GONE = "That time is gone, because the web UI keeps only the last minute.";

/** @implements {View} */
class Player {
  #cluster;
  #live = new Timeline();
  /** @type {Timeline | null} A recording that is shown instead. */
  #file = null;
  /** @type {Timeline | null} While the past is shown: a copy of the live timeline, which goes on meanwhile. */
  #past = null;
  /** @type {"follows" | "plays" | "paused"} */
  #mode = "follows";
  #at = 0;
  #pace = 1;  // The speed of the live timeline's clock, relative to the real one.
  #ticked = 0;
  #animation = 0;
  /** @type {RaftMessage | null} */
  #chosen = null;
  #ring = new Ring();

  /** @param {ClusterState} cluster */
  constructor(cluster) {
    this.#cluster = cluster;
    cluster.onChange(frames => this.#add(frames));
    $("play").onclick = () => {
      const rewinds = this.#file && this.#at >= this.#file.end;
      this.#go(this.#mode === "paused" ? "plays" : "paused", rewinds ? this.#timeline.begin : this.#shownAt);
    };
    $("now").onclick = () => this.#follow();
    $("back").onclick = () => this.#step(-1);
    $("forward").onclick = () => this.#step(1);
    $("speed").onchange = () => this.#mode === "paused" || this.#go("plays", this.#at);
    $("slider").oninput = () => this.#ready &&
      this.#goTo(this.#timeline.begin + (this.#timeline.end - this.#timeline.begin) * +control("slider").value / +control("slider").max);
    $("filter").onchange = $("request-search").oninput = () => this.#draw();
    addEventListener("resize", () => this.#draw());
    addEventListener("keydown", ({ key, altKey, target }) => {
      const way = { ArrowLeft: -1, ArrowRight: 1 }[key];
      const typing = target instanceof Element && target.closest("input, select, textarea, dialog, .scroll");
      if (way && !altKey && !typing && router.current === "raft") this.#step(way);
    });
  }

  get #timeline() { return this.#file ?? this.#past ?? this.#live; }
  get #ready() { return this.#timeline.frames.length > 0; }
  // While the view follows the cluster, only the flights are a frame behind.
  get #shownAt() { return this.#mode === "follows" && this.#ready ? this.#live.end : this.#at; }

  enter() {
    this.leave();
    this.#animation = requestAnimationFrame(this.#tick);
    this.#ticked = performance.now();
    this.#draw();
  }

  leave() { cancelAnimationFrame(this.#animation); }

  /** @param {Timeline} timeline */
  open(timeline) {
    this.#file = timeline;
    this.#goTo(timeline.end);
  }

  /** @param {Frame[]} frames */
  #add(frames) {
    for (const frame of frames) {
      if (this.#mode === "follows") {
        this.#at = this.#ready ? this.#live.end : frame.at;
        if (this.#cluster.simulated) this.#pace = (frame.at - this.#at) / 5e5;
      }
      this.#live.addFrame(frame);
    }
    // The nodes' events arrive separately, so some effects of a recent message may have been missing.
    if (frames.length && this.#chosen && !this.#file && this.#live.end - this.#at < LATE_EVENTS_US) {
      this.#past = this.#live.copy();
      drawCauses(this.#past, this.#chosen, this.#choose);
    }
    this.#draw();
  }

  /** @type {(at: number, message?: RaftMessage) => void} */
  #goTo = (at, message) => {
    const kept = at >= (at > this.#timeline.end && !this.#file ? this.#live : this.#timeline).begin - 1e6;
    if (kept) this.#go("paused", at, message);
    else notice(TIME_GONE);
  };
  /** @param {RaftMessage} message */
  #choose = message => this.#go("paused", message.at, message);

  #follow() {
    if (!this.#cluster.frame) return location.reload();
    this.#file = this.#past = null;
    control("speed").value = "1";
    this.#go("follows", this.#live.end);
  }

  /**
   * @param {"follows" | "plays" | "paused"} mode
   * @param {number} at
   * @param {RaftMessage | null} chosen
   */
  #go(mode, at, chosen = null) {
    if (!this.#ready) return;
    [this.#mode, this.#at, this.#chosen] = [mode, at, chosen];
    if (mode !== "follows" && !this.#file && (!this.#past || at > this.#past.end)) this.#past = this.#live.copy();
    drawCauses(this.#timeline, chosen, this.#choose);
    scrollToChosenCause();
    this.#draw();
  }

  // Of the messages: how many are not later than what is shown.
  #passed() {
    const { messages } = this.#timeline;
    return messages.indexOf(this.#chosen) + 1 || countUntil(messages, this.#shownAt);
  }

  /** @param {number} way 1 or -1. */
  #step(way) {
    const { messages } = this.#timeline, wanted = FILTERS[control("filter").value];
    let i = this.#passed() - (way > 0 ? 0 : this.#chosen ? 2 : 1);
    while (messages[i] && !wanted(messages[i])) i += way;
    if (messages[i]) this.#choose(messages[i]);
    else notice(`There is no ${way > 0 ? "later" : "earlier"} message of the kind that is shown.`);
  }

  /** @param {number} now */
  #tick = now => {
    this.#animation = requestAnimationFrame(this.#tick);
    if (now - this.#ticked < 30) return;
    const passed = 1e3 * (now - this.#ticked);
    this.#ticked = now;
    if (!this.#ready || this.#mode === "paused") return;
    this.#at = Math.min(this.#at + passed * this.#speed(), this.#timeline.end);
    if (this.#mode === "follows") return this.#fly();
    if (this.#at < this.#timeline.end) return this.#draw();
    if (this.#file) return this.#goTo(this.#at);
    if (this.#at < this.#live.begin) notice(`${TIME_GONE} The view continues at the present.`);
    if (this.#at < this.#live.begin || this.#at >= this.#live.end) this.#follow();
    else this.#past = this.#live.copy();
  };

  #speed() { return this.#mode === "follows" ? this.#pace : +control("speed").value; }

  #fly() {
    const span = 1e3 * FLIGHT_MS * this.#speed();
    const still = this.#mode === "follows" && (this.#cluster.trouble || matchMedia("(prefers-reduced-motion)").matches);
    const flights = this.#chosen ? [[this.#chosen, 0.5]] : still ? [] :
      this.#timeline.between(this.#at - span, this.#at).filter(crosses).slice(-80).map(message => [message, (this.#at - message.at) / span]);
    this.#ring.fly(flights, this.#chosen, this.#choose);
  }

  #draw() {
    if (router.current !== "raft") return;
    // The sentence on top is always about now.
    if (this.#file) drawVerdict(this.#file.frames[0].diagnosis);
    else drawClusterVerdict(this.#cluster, this.#mode === "follows" ? "" : "Now: ");
    $("raft").classList.toggle("recorded", !!this.#file);
    $("actions").hidden = !!this.#file;
    if (!this.#ready) return;
    const timeline = this.#timeline, at = this.#shownAt, nodes = timeline.nodesAt(at);
    if (this.#cluster.trouble && this.#mode === "follows") for (const node of nodes) node.role = "unknown";
    show("play", this.#mode === "paused" ? "Play" : "Pause");
    show("clock", timeText(at));
    control("now").disabled = this.#mode === "follows";
    control("slider").valueAsNumber = +control("slider").max * (1 - (timeline.end - at) / (timeline.end - timeline.begin || 1));
    $("slider").ariaValueText = timeText(at);
    this.#ring.draw(nodes, timeline.frameAt(at).diagnosis.findings);
    this.#fly();
    drawLogs(nodes);
    drawMembers(nodes);
    drawStory((this.#file ?? this.#live).story, this.#goTo);
    this.#drawMessages();
  }

  #drawMessages() {
    const { messages, requests, frames } = this.#timeline, wanted = FILTERS[control("filter").value];
    const lost = frames.reduce((sum, frame) => sum + (frame.not_shown ?? 0), 0);
    show("hidden", ...lost ? [`${plural(lost, "event")} exceeded the rate limit, so some lines are missing.`] : []);
    show("requests-note", this.#file ? "The recording's requests." : this.#past ? "The list is paused. Press Now to see new requests." :
      "The requests of the last minute. A busy node reports only some of its requests.");
    this.#drawList("requests", () => requestRows(requests, this.#chosen, this.#choose));
    this.#drawList("messages", () => foldedLines(messages.slice(0, this.#passed()).filter(wanted), 40, this.#chosen)
      .map(({ message, count }) => messageRow(message, this.#chosen, this.#choose, 0, count)));
  }

  /**
   * A list that scrolls could not be clicked, so a full list is not updated while the user points at it.
   * @param {string} id
   * @param {() => HTMLElement[]} rows
   */
  #drawList(id, rows) {
    const list = $(id), held = this.#mode === "follows" && list.matches(":hover, :focus-within") && list.scrollHeight > list.clientHeight;
    $(`${id}-held`).style.visibility = held ? "visible" : "";
    if (!held) showNewestLast(id, rows());
  }
}
