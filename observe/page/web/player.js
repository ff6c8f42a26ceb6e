// SPDX-License-Identifier: MPL-2.0
// player: the Raft view, and which moment it shows.

/** @type {Record<string, (message: RaftMessage) => boolean>} */
const FILTERS = {
  peers: message => !!message.mark || crosses(message) && kindOf(message) !== "beats",
  votes: message => kindOf(message) === "votes" || message.type === "Lead",
  all: () => true,
};
// A message takes a fraction of a millisecond, so its flight is drawn much longer.
const FLIGHT_MS = 400;

/** @implements {View} */
class Player {
  #cluster;
  #live = new Timeline();
  /** @type {Timeline | null} A recording that is shown instead. */
  #file = null;
  /** @type {Frame[]} Frames that came while the past was shown. */
  #held = [];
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
    $("play").onclick = () => this.#go(this.#mode === "paused" ? "plays" : "paused", this.#shownAt);
    $("now").onclick = () => this.#follow();
    $("back").onclick = () => this.#step(-1);
    $("forward").onclick = () => this.#step(1);
    $("speed").onchange = () => this.#go("plays", this.#at);
    $("slider").oninput = () => this.#ready &&
      this.#goTo(this.#timeline.begin + (this.#timeline.end - this.#timeline.begin) * +control("slider").value / +control("slider").max);
    $("filter").onchange = () => this.#draw();
    addEventListener("resize", () => this.#draw());
    addEventListener("keydown", ({ key, altKey, target }) => {
      const way = { ArrowLeft: -1, ArrowRight: 1 }[key];
      const typing = target instanceof Element && target.closest("input, select, textarea, dialog, .scroll");
      if (way && !altKey && !typing && router.current === "raft") this.#step(way);
    });
  }

  get #timeline() { return this.#file ?? this.#live; }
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
      this.#held = [...this.#held.slice(-120), frame];
      if (this.#mode !== "follows") continue;
      this.#at = this.#ready ? this.#live.end : frame.at;
      if (this.#cluster.simulated) this.#pace = (frame.at - this.#at) / 5e5;
      this.#catchUp();
    }
    this.#draw();
  }

  /** @type {(at: number, message?: RaftMessage) => void} */
  #goTo = (at, message) => at < this.#timeline.begin - 1e6 ? notice("That was more than a minute ago.") : this.#go("paused", at, message);
  /** @param {RaftMessage} message */
  #choose = message => this.#go("paused", message.at, message);

  #catchUp() { for (const frame of this.#held.splice(0)) this.#live.addFrame(frame); }

  #follow() {
    if (!this.#cluster.frame) return location.reload();
    this.#file = null;
    this.#catchUp();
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
    drawCauses(chosen ? this.#timeline.treeOf(chosen) : [], chosen, this.#choose);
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
    if (this.#file) this.#goTo(this.#at);
    else if (this.#held.length) this.#catchUp();
    else this.#follow();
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
    drawStory(timeline.story, this.#goTo);
    this.#drawMessages();
  }

  #drawMessages() {
    const { messages, frames } = this.#timeline, wanted = FILTERS[control("filter").value];
    show("hidden", this.#file ? "" : `${figure(frames.reduce((sum, frame) => sum + frame.not_shown, 0))} not shown`);
    // A list that moves could not be clicked.
    if (this.#mode === "follows" && $("messages").matches(":hover, :focus-within")) return;
    const lines = foldedLines(messages.slice(0, this.#passed()).filter(wanted), 40, this.#chosen);
    showNewestLast("messages", lines.map(({ message, count }) => messageRow(message, this.#chosen, this.#choose, 0, count)));
  }
}
