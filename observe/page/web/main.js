// SPDX-License-Identifier: MPL-2.0
// main: which moment is shown, and the connection to the program that serves the page.

const FILTERS = {
  peers: message => crosses(message) && kindOf(message) !== "beats",
  votes: message => kindOf(message) === "votes" || message.type === "Lead",
  all: () => true,
};
// A message takes a fraction of a millisecond, so its flight is drawn much longer.
const FLIGHT_MS = 400;

class Player {
  live = new Timeline();
  simulated = false;
  trouble = null;  // why no frames come
  #file = null;    // a timeline that is shown instead
  #held = [];      // frames that came while the past was shown
  #mode = "follows";  // or "plays", "paused"
  #at = 0;
  #pace = 1;       // of the live timeline's clock, against the real one
  #arrived = 0;
  #ticked = 0;
  #chosen = null;
  #ring = new Ring();

  constructor() {
    $("play").onclick = () => this.#go(this.#mode === "paused" ? "plays" : "paused", this.#shownAt);
    $("now").onclick = () => this.#follow();
    $("back").onclick = () => this.#step(-1);
    $("forward").onclick = () => this.#step(1);
    $("speed").onchange = () => this.#go("plays", this.#at);
    $("slider").oninput = ({ target }) => this.#ready &&
      this.goTo(this.#timeline.begin + (this.#timeline.end - this.#timeline.begin) * target.value / target.max);
    $("filter").onchange = onresize = () => this.draw();
    onkeydown = event => {
      const way = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
      if (way && !event.altKey && !event.target.closest("input, select, textarea, dialog, .scroll")) this.#step(way);
    };
    requestAnimationFrame(this.#tick);
  }

  get #timeline() { return this.#file ?? this.live; }
  get #ready() { return this.#timeline.frames.length > 0; }
  // While it follows, only the flights are a frame behind.
  get #shownAt() { return this.#mode === "follows" && this.#ready ? this.live.end : this.#at; }

  add(frame) {
    this.#held = [...this.#held.slice(-120), frame];
    this.trouble = null;
    if (this.#mode === "follows") {
      this.#at = this.#ready ? this.live.end : frame.at;
      if (this.simulated) this.#pace = (frame.at - this.#at) / 5e5;
      this.#catchUp();
    }
    clearTimeout(this.#arrived);  // many frames may come at once
    this.#arrived = setTimeout(() => this.draw());
  }

  open(timeline) {
    this.#file = timeline;
    document.body.classList.remove("closed");
    this.goTo(timeline.end);
  }

  goTo = (at, message) => at < this.#timeline.begin - 1e6 ? notice("That was more than a minute ago.") : this.#go("paused", at, message);
  #choose = message => this.#go("paused", message.at, message);

  #catchUp() { for (const frame of this.#held.splice(0)) this.live.addFrame(frame); }

  #follow() {
    if (!this.live.frames.length && !this.#held.length) return location.reload();
    this.#file = null;
    this.#catchUp();
    $("speed").value = 1;
    this.#go("follows", this.live.end);
  }

  #go(mode, at, chosen = null) {
    if (!this.#ready) return;
    [this.#mode, this.#at, this.#chosen] = [mode, at, chosen];
    drawCauses(chosen ? this.#timeline.treeOf(chosen) : [], chosen, this.#choose);
    this.draw();
  }

  // Of the messages: how many are not later than what is shown.
  #passed() {
    const { messages } = this.#timeline;
    return messages.indexOf(this.#chosen) + 1 || countUntil(messages, this.#shownAt);
  }

  #step(way) {
    const { messages } = this.#timeline, wanted = FILTERS[$("filter").value];
    let i = this.#passed() - (way > 0 ? 0 : this.#chosen ? 2 : 1);
    while (messages[i] && !wanted(messages[i])) i += way;
    if (messages[i]) this.#choose(messages[i]);
    else notice(`There is no ${way > 0 ? "later" : "earlier"} message of the kind that is shown.`);
  }

  #tick = now => {
    requestAnimationFrame(this.#tick);
    if (now - this.#ticked < 30) return;
    const passed = 1e3 * (now - this.#ticked);
    this.#ticked = now;
    if (!this.#ready || this.#mode === "paused") return;
    this.#at = Math.min(this.#at + passed * this.#speed(), this.#timeline.end);
    if (this.#mode === "follows") return this.#fly();
    if (this.#at < this.#timeline.end) return this.draw();
    if (this.#file) this.goTo(this.#at);
    else if (this.#held.length) this.#catchUp();
    else this.#follow();
  };

  #speed() { return this.#mode === "follows" ? this.#pace : +$("speed").value; }

  #fly() {
    const span = 1e3 * FLIGHT_MS * this.#speed();
    const still = this.#mode === "follows" && (this.trouble || matchMedia("(prefers-reduced-motion)").matches);
    const flights = this.#chosen ? [[this.#chosen, 0.5]] : still ? [] :
      this.#timeline.between(this.#at - span, this.#at).filter(crosses).slice(-80).map(message => [message, (this.#at - message.at) / span]);
    this.#ring.fly(flights, this.#chosen, this.#choose);
  }

  draw() {
    // The sentence on top is always about now.
    const newest = this.#file?.frames[0] ?? this.#held.at(-1) ?? this.live.frames.at(-1);
    if (this.trouble && !this.#file) drawVerdict({ state: "unknown", sentence: this.trouble });
    else if (newest) drawVerdict(newest.diagnosis, { nodes: newest.nodes, advises: !this.simulated, prefix: this.#file || this.#mode === "follows" ? "" : "Now: " });
    if (!this.#ready) return;
    const timeline = this.#timeline, at = this.#shownAt, nodes = timeline.nodesAt(at);
    document.body.classList.toggle("unreal", this.simulated || !!this.#file);
    $("actions").inert = !!this.#file;
    show("play", this.#mode === "paused" ? "Play" : "Pause");
    show("clock", timeText(at));
    $("now").disabled = this.#mode === "follows";
    $("slider").value = $("slider").max * (1 - (timeline.end - at) / (timeline.end - timeline.begin || 1));
    $("slider").ariaValueText = timeText(at);
    this.#ring.draw(nodes, timeline.frameAt(at).diagnosis.findings);
    this.#fly();
    drawLogs(nodes);
    drawMembers(nodes);
    drawCharts(timeline, at);
    drawStory(timeline.story, this.goTo);
    this.#drawMessages();
  }

  #drawMessages() {
    const { messages, frames } = this.#timeline, wanted = FILTERS[$("filter").value], rows = [];
    show("hidden", this.#file ? "" : `${figure(frames.reduce((sum, frame) => sum + frame.not_shown, 0))} not shown`);
    // A list that moves could not be clicked.
    if (this.#mode === "follows" && $("messages").matches(":hover, :focus-within")) return;
    for (let i = this.#passed() - 1; i >= 0 && rows.length < 40; --i)
      if (wanted(messages[i])) rows.unshift(messageRow(messages[i], this.#chosen, this.#choose));
    showNewestLast("messages", rows);
  }
}

// ---- the server

const player = new Player();
const GONE = "The server of this web UI does not respond. If the server is a node, open the web UI of another node.";

async function ask(path, body, secret = sessionStorage.token ?? "") {
  const response = await fetch(`${path}?${secret}`, body && { method: "POST", body: JSON.stringify(body) }).catch(() => null);
  if (!response?.ok) throw new Error(await response?.text() ?? GONE);
  return response.json();
}

async function call(request) {
  const reply = await ask("call", request);
  if (reply.error === "CONDITION_FAILED") throw new Error("Nothing was changed: somebody else has written this key. Open it again.");
  if (!reply.ok) throw new Error(reply.message + (reply.executed === "unknown" ? " (the request may still have been applied)" : ""));
  return reply;
}

// Each answer ends after the new frames, and the browser asks again by itself.
function listen() {
  let source, heard = performance.now();
  const connect = () => {
    source = new EventSource(`events?${sessionStorage.token ?? ""}`);
    source.onopen = () => { heard = performance.now(); };
    source.onmessage = ({ data }) => player.add(JSON.parse(data));
  };
  connect();
  setInterval(() => {
    const trouble = performance.now() - heard > 2_000 ? GONE : null;
    if (trouble && source.readyState === EventSource.CLOSED) connect();  // a proxy has answered with an error
    if (trouble !== player.trouble) Object.assign(player, { trouble }).draw();
  }, 500);
}

function offerActions({ faults }) {
  $("actions").hidden = false;
  $("faults").hidden = !faults;
  $("elect").onclick = guarded(async () => notice(`n${(await call({ op: "ELECT", node: +$("target").value })).leader} leads.`));
  $("snapshot").onclick = guarded(async () => notice(`One node took a snapshot, up to entry ${(await call({ op: "SNAPSHOT" })).index}.`));
  for (const button of $("faults").children)
    button.onclick = guarded(async () => {
      const line = button.value === "heal" ? "heal" : `${button.value} ${$("target").value}`;
      await call({ op: "fault", line });
      notice(`Done: ${line}.`);
    });
}

async function start() {
  const ticket = location.hash.slice(1);
  history.replaceState(null, "", location.pathname);
  if (ticket) sessionStorage.token = await ask("enter", {}, ticket).catch(() => sessionStorage.token ?? "");
  const offer = await ask("offer");
  player.simulated = offer.mode === "sim";
  show("mode", player.simulated ? "simulated" : offer.writes ? "may write" : "read-only");
  if (offer.mode === "locked") throw new Error("This cluster requires authentication, which this port does not support. Run `raftbus page` to use your credential.");
  listen();
  if (offer.writes) offerActions(offer);
  $("no-keys").hidden = offer.mode !== "node";
  if (offer.mode === "client") new KeyBrowser(call, offer.writes).search("").catch(error => show("found", error.message));
}

const openFile = async file => file && player.open(await timelineOfFile(file));
$("file").onchange = guarded(({ target }) => openFile(target.files[0]).finally(() => { target.value = ""; }));
ondrop = guarded(event => openFile(event.dataTransfer.files[0]));
ondragover = event => event.preventDefault();
onhashchange = () => location.reload();
start().catch(error => {
  document.body.classList.add("closed");
  Object.assign(player, { trouble: error.message }).draw();
});
