// SPDX-License-Identifier: MPL-2.0
// panels: the parts of the page that are sentences, lists and tables.

/**
 * @param {Diagnosis} diagnosis
 * @param {{prefix?: string, advises?: boolean, nodes?: NodeState[]}} options
 */
function drawVerdict({ state, sentence, service, findings = [], recent = [], unknown = [] }, { prefix = "", advises = true, nodes = [] } = {}) {
  // Without an address, a command might reach another cluster.
  const address = (nodes.find(node => node.role === "leader") ?? nodes.find(node => node.role !== "down"))?.client?.replace("tcp://", "");
  const addressed = text => address ? text.replace(/`raftbus (?!re)[^`]*/g, command => `${command} -e ${address}`) : text;
  $("verdict").className = state;
  show("service", service?.text ?? "");
  show("sentence", ...withCode(prefix + sentence));
  show("findings",
    ...findings.map(({ kind, text, advice }) => html("li", { "data-kind": kind }, html("b", {}, text), " ", ...advises ? withCode(addressed(advice)) : [])),
    ...unknown.map(text => html("li", { class: "hint" }, text)));
  show("recent", ...[...recent].sort((a, b) => a.ago_ms - b.ago_ms).map(({ kind, text, advice, ago_ms: ago }) =>
    html("li", { "data-kind": kind }, `${durationText(ago)} ago: ${text} `, ...withCode(addressed(advice)))));
}

// Stays at the list's end, unless the reader has scrolled away from there.
function showNewestLast(id, rows) {
  const list = $(id), atEnd = list.scrollHeight - list.scrollTop - list.clientHeight < 30;
  show(id, ...rows);
  if (atEnd) list.scrollTop = list.scrollHeight;
}

function drawStory(story, goTo) {
  showNewestLast("story", story.slice(-300).map(line => listRow({ onclick: () => goTo(line.at, line.message) },
    html("time", {}, timeText(line.at)), html(line.message && line.message.type !== "Lead" ? "span" : "b", {}, line.text))));
}

function messageRow(message, chosen, choose, depth = 0, count = 1) {
  const route = message.mark ? message.from :
    crosses(message) ? `n${nodeOf(message.from)} → n${nodeOf(message.to)}` : `${message.from} → ${message.to.split(".")[1]}`;
  return listRow({ onclick: () => choose(message), "aria-current": message === chosen, "data-id": message.id,
    title: message.type + detailsOf(message), class: message.error ? "failed" : undefined, style: `padding-left: ${4 + 12 * depth}px` },
    html("time", {}, timeText(message.at)), `${route} `, html("b", {}, message.type), count > 1 ? ` (${figure(count)} times)` : "", detailsOf(message));
}

function explanationOf(timeline, tree, isPath) {
  const first = tree[0].message;
  if (!isPath)
    return "Each message caused the one below it; effects are indented. " +
      (first.cause ? "The cause of the first one is not shown." : "A timer, a client or a connection triggered the first message.");
  const traced = tree.some(({ message }) => !message.mark);
  if (traced && timeline.isWhole(tree))
    return "This is the path of the request, in the order of time. The lines after the reply did not delay it.";
  return (traced ? "This path may be incomplete. " : "No message of this request was traced. ") +
    "The nodes are traced only while the web UI is in use, and a busy node reports only some of its messages. " +
    `\`raftbus trace around ${first.request}\` shows the messages that they remember.`;
}

function drawCauses(timeline, chosen, choose) {
  const path = chosen?.mark ? timeline.pathOf(chosen) : [], tree = path.length || !chosen ? path : timeline.treeOf(chosen);
  show("cause-hint", ...withCode(chosen ? explanationOf(timeline, tree, path.length > 0) : "Choose a request or a message."));
  show("causes", ...tree.map(({ message, depth }) => messageRow(message, chosen, choose, depth)));
}

function scrollToChosenCause() {
  const row = $("causes").querySelector("[aria-current=true]");
  if (row) $("causes").scrollTop = row.offsetTop - $("causes").offsetTop - 200;
}

function drawMembers(nodes) {
  const columns = Object.entries({
    node: node => `n${node.node}`, role: node => node.role, kind: node => node.kind || null, term: node => node.term,
    commit: node => node.commit, lag: node => lagOf(node, nodes), "waits for its disk": diskAgeOf, clients: node => node.clients,
    watches: node => node.watches, address: node => node.client || null, release: node => node.version,
  }).filter(([, of]) => nodes.some(node => of(node) != null));
  const cell = value => typeof value === "string" ? value : figure(value);
  show("members", table(columns.map(([name]) => [name]), nodes.map(node => ({ cells: columns.map(([, of]) => cell(of(node))) }))));
}
