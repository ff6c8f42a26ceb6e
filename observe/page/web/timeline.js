// SPDX-License-Identifier: MPL-2.0
// timeline: what is known of a cluster over time, in microseconds. Must not know: how it is drawn.
//
// A frame has the nodes' states. Between two frames, the messages say how those changed.

const SENT = 0, MARK = 2, MINUTE = 60e6;

const nodeOf = address => parseInt(address.slice(1));
const fieldOf = (message, name) => message.text.match(`\\b${name}=(?:n(?=\\d))?(\\w+)`)?.[1];
const crosses = message => nodeOf(message.from) !== nodeOf(message.to);
const kindOf = ({ type }) => /Vote|TimeoutNow/.test(type) ? "votes" : /^(Heartbeat|CompareDigest|Introduction)/.test(type) ? "beats" : "entries";

// How many of the sorted items are not later than `at`.
function countUntil(items, at) {
  let low = 0, high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (items[middle].at <= at) low = middle + 1;
    else high = middle;
  }
  return low;
}

// Changes the sender's state by what the message says about it.
function applyMessage(nodes, message) {
  const node = nodes.find(each => each.node === nodeOf(message.from));
  if (!node || message.mark) return;
  const term = +fieldOf(message, "term");
  const raise = (name, to) => { if (to > (node[name] ?? 0)) node[name] = to; };
  const become = role => { if (term >= (node.term ?? 0)) Object.assign(node, { role, term }); };
  const batches = () => [...message.text.matchAll(/(\d+)(?:\.\.(\d+))?\/(\d+) /g)].map(
    ([, first, last, of]) => ({ first: +first, last: +(last ?? first), term: +of }));
  switch (message.type) {
    case "RequestVote": return become("candidate");
    case "Lead": case "Heartbeat": case "AppendEntries":
      for (const other of nodes) if (other.role === "leader" && other.term < term) other.role = "deposed";
      return become(nodes.some(other => other.role === "leader" && other.term > term) ? "deposed" : "leader");
    case "RequestVoteReply": return fieldOf(message, "granted") === "yes" && become("follower");
    case "HeartbeatReply": case "AppendEntriesReply": case "QuorumLost":
      return become(node.kind === "learner" ? "learner" : "follower");
    case "Apply": return raise("commit", batches().at(-1)?.last);
    case "Applied": return ["applied", "commit"].forEach(name => raise(name, +fieldOf(message, "index")));
    case "Appended": return raise("durable", node.writing?.[fieldOf(message, "request")]);
    case "Reconfigured": {
      const removed = message.text.match(/ removed=\[(.*?)\]/)?.[1].split(", ") ?? [];
      return nodes.splice(0, nodes.length, ...nodes.filter(each => !removed.includes(`n${each.node}`)));
    }
    case "PeerLost": {
      const peer = nodes.find(each => each.node === +fieldOf(message, "peer"));
      if (peer && peer.role !== "down") peer.role = "silent";
      return;
    }
    case "Append":
      if (+fieldOf(message, "truncate_from")) node.durable = fieldOf(message, "truncate_from") - 1;
      for (const { first, last, term } of batches()) {
        const older = node.last + 1 >= first ? node.terms?.slice(node.last + 1 - first) ?? [] : [];
        node.terms = [...Array.from({ length: Math.min(last - first + 1, 32) }, () => term), ...older].slice(0, 32);
        node.last = last;
      }
      node.writing = Object.fromEntries([...Object.entries(node.writing ?? {}).slice(-8), [fieldOf(message, "request"), node.last]]);
  }
}

// The keys are the names of VoteRefusal in messages/raft/raft.hpp.
const VOTE_REFUSALS = {
  "stale-term": "the candidate's term is out of date",
  "has-leader": "the cluster still has a leader",
  "already-voted": "it has voted for another node",
  "stale-log": "the candidate's log is behind",
  "leader-lease": "a leader's lease has not ended",
  "rebuilding": "its own data is new or was lost",
};

// A sentence for those who do not know Raft; undefined if the message is no news.
function sentenceOf(message) {
  const from = `n${nodeOf(message.from)}`, to = `n${nodeOf(message.to)}`;
  const term = () => fieldOf(message, "term"), peer = () => fieldOf(message, "peer") ? `n${fieldOf(message, "peer")}` : "a node";
  const because = () => {
    const reason = VOTE_REFUSALS[message.text.match(/ why=(\S+)/)?.[1]];
    return reason ? `, because ${reason}` : "";
  };
  switch (message.type) {
    case "PeerLost": return `${from} loses its connection to ${peer()}.`;
    case "PeerUp": return `${from} connects to ${peer()}.`;
    case "QuorumLost": return `${from} has lost contact with a quorum, and steps down.`;
    case "TimeoutNow": return `${from} transfers leadership to ${to}.`;
    case "PreVote": return `${from} has no contact with a leader. To avoid disrupting one, it first asks whether the other nodes would elect it for term ${term()}.`;
    case "RequestVote": return `${from} starts the election for term ${term()}, and votes for itself.`;
    case "PreVoteReply": return because() ? `${from} would not vote for ${to} in term ${term()}${because()}.` : undefined;
    case "RequestVoteReply":
      return `${from} ${{ yes: "votes for", no: "does not vote for" }[fieldOf(message, "granted")] ?? "answers"} ${to} in term ${term()}${because()}.`;
    case "Lead": return `${from} has a majority of the votes, and is the leader of term ${term()}. It has every acknowledged write, and accepts new ones.`;
  }
}

class Timeline {
  frames = [];
  messages = [];  // {at, id, from, to, cause, type, text}, oldest first
  requests = [];  // the marks with which requests begin, oldest first
  story = [];     // {at, text, message}
  #byId = new Map();
  #byRequest = new Map();
  #told = new Map();  // when each sentence was last true

  get begin() { return this.frames[0].at; }
  get end() { return this.frames.at(-1).at; }

  // The copy stays as it is when this timeline forgets its beginning.
  copy() {
    const { frames, messages, requests, story } = this;
    return Object.assign(new Timeline(), { frames: [...frames], messages: [...messages], requests: [...requests], story: [...story] });
  }

  // Keeps a minute.
  addFrame({ events, news, ...frame }) {
    if (this.frames.length && frame.at <= this.end) this.#keep(each => each.at < frame.at);  // a clock went back
    this.addEvents(events);
    const before = this.frames.at(-1)?.diagnosis;
    for (const { kind, node, text } of frame.diagnosis.findings)
      if (!before?.findings.some(old => old.kind === kind && old.node === node)) this.#tell(frame.at, text);
    if (frame.diagnosis.state === "healthy" && before?.state !== "healthy") this.#tell(frame.at, frame.diagnosis.sentence);
    for (const [at, text] of news) this.#tell(at, text);
    this.frames.push(frame);
    const from = Math.max(frame.at - MINUTE, this.frames.at(-1200)?.at ?? 0);
    if (this.begin < from) this.#keep(each => each.at >= from);
    this.story = this.story.slice(-300);
  }

  // A message is sent, and then handled; either event may be missing. A restarted node reuses ids.
  addEvents(events) {
    const fresh = [];
    for (const [at, kind, actor, other, id, cause, text, request = "", error = ""] of events) {
      if (kind === MARK) {
        fresh.push({ at, id: `${request}@${at}`, from: actor, to: actor, cause, text, request, error, type: text.split(" ", 1)[0], mark: true });
        this.#addToRequest(fresh.at(-1));
        continue;
      }
      const known = this.#byId.get(id);
      if (known?.awaits === kind && known.text === text) {
        Object.assign(known, { awaits: null }, kind === SENT && { at });
        continue;
      }
      const [from, to] = kind === SENT ? [actor, other] : [other, actor];
      fresh.push({ at, id, from, to, cause, text, request, type: text.split(" ", 1)[0], awaits: 1 - kind });
      this.#byId.set(id, fresh.at(-1));
    }
    const byTime = (a, b) => a.at - b.at;
    this.messages = this.messages.concat(fresh.sort(byTime)).sort(byTime);
    this.requests.sort(byTime);
    for (const message of fresh) {
      const text = sentenceOf(message);
      if (!text) continue;
      if (!(message.at - this.#told.get(text) < 2e6)) this.#tell(message.at, text, message);
      this.#told.set(text, message.at);
    }
  }

  // A failure is listed even if the arrival of its request is missing, because the reply names that request.
  #addToRequest(mark) {
    if (!mark.request || !mark.from.endsWith(".gateway")) return;
    const begun = this.#byRequest.get(mark.request);
    if (mark.type !== "Reply") {
      this.#byRequest.set(mark.request, mark);
      this.requests.push(mark);
    } else if (begun) begun.reply = mark;
    else if (mark.error) this.requests.push({ ...mark, type: "Request", text: "Request", reply: mark });
  }

  frameAt(at) { return this.frames[Math.max(countUntil(this.frames, at) - 1, 0)]; }
  between(from, to) { return this.messages.slice(countUntil(this.messages, from), countUntil(this.messages, to)); }

  nodesAt(at) {
    const frame = this.frameAt(at), nodes = structuredClone(frame.nodes);
    // A request that a node has remembered can be older than the first frame.
    if (at < this.begin - 1e6) return nodes.map(({ node }) => ({ node, role: "unknown" }));
    for (const message of this.between(frame.at, at)) applyMessage(nodes, message);
    // Asking takes time, so a frame may know of a victory that is still to come.
    for (const { from, text } of this.between(at, at + 2e6))
      for (const node of nodes) if (node.node === nodeOf(from) && text === `Lead term=${node.term}`) node.role = "candidate";
    return nodes;
  }

  // Returns the messages around a time, and a function that finds the cause of one of them.
  #around(from, to) {
    const near = this.messages.slice(Math.max(countUntil(this.messages, from) - 20_000, 0), countUntil(this.messages, to) + 20_000);
    return { near, causeOf: ({ cause, at }) => near.findLast(each => each.id === cause && each.at < at + 1e5) };
  }

  // The messages of the request that a mark belongs to, in order: [{message, depth}]. Empty if that request is unknown.
  // A batch has the name of only one of its requests, so the path also includes the causes of the reply.
  pathOf(mark) {
    const begun = this.requests.findLast(each => each.request === mark.request && each.at <= mark.at);
    if (!begun) return [];
    const { near, causeOf } = this.#around(begun.at, begun.reply?.at ?? begun.at);
    const path = new Set(near.filter(each => each.request === begun.request && each.at >= begun.at - 1e6).slice(0, 200));
    for (let step = begun.reply, steps = 0; step?.at >= begun.at && steps < 30; step = causeOf(step), ++steps) path.add(step);
    path.delete(begun);
    return [begun, ...[...path].sort((a, b) => a.at - b.at)].map(message => ({ message, depth: message.mark ? 0 : 1 }));
  }

  // Whether a result of pathOf() lacks nothing: a write has its acknowledgement, the causes of the reply lead back to the request,
  // and no node has dropped events meanwhile. A node reports its drops up to two seconds later.
  isWhole(path) {
    const begun = path[0].message, { reply } = begun, has = type => path.some(({ message }) => message.type === type);
    const voters = this.frameAt(begun.at).nodes.filter(node => node.kind !== "learner").length;
    if (voters > 1 && has("Apply") && !has("AppendEntriesReply")) return false;
    if (!reply || this.frames.some(({ at, not_shown }) => not_shown > 0 && at > begun.at - 1e6 && at < reply.at + 2e6)) return false;
    const { causeOf } = this.#around(begun.at, reply.at);
    for (let step = reply, steps = 0; step && steps < 30; step = causeOf(step), ++steps)
      if (step.at < begun.at || !step.cause || step.cause === begun.cause) return true;
    return false;
  }

  // Its causes, the first one first; it; and its effects: [{message, depth}].
  treeOf(chosen) {
    const { near, causeOf } = this.#around(chosen.at, chosen.at), chain = [chosen];
    for (let cause; chain.length < 30 && (cause = causeOf(chain[0]));) chain.unshift(cause);
    const tree = chain.map(message => ({ message, depth: 0 }));
    const descend = (cause, depth) => {
      for (const message of near.filter(each => each.cause === cause.id && causeOf(each) === cause))
        if (tree.length < 100 && tree.push({ message, depth }) && depth < 10) descend(message, depth + 1);
    };
    descend(chosen, 1);
    return tree;
  }

  #tell(at, text, message) { this.story.splice(countUntil(this.story, at), 0, { at, text, message }); }

  #keep(wanted) {
    this.frames = this.frames.filter(wanted);
    this.messages = this.messages.filter(wanted);
    this.requests = this.requests.filter(wanted);
    for (const index of [this.#byId, this.#byRequest]) for (const [id, message] of index) if (!wanted(message)) index.delete(id);
    for (const [text, at] of this.#told) if (!wanted({ at })) this.#told.delete(text);
  }
}
