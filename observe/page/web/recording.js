// SPDX-License-Identifier: MPL-2.0
// recording: a file *.rbt (observe/trace/format.md) as a timeline. The file never leaves the browser.

// Knows only the types that such a file has. Throws RangeError at any other, or where it breaks off.
function* msgpackValues(buffer) {
  const view = new DataView(buffer), decoder = new TextDecoder();
  let offset = 0;
  const take = size => (offset += size) - size;
  const integer = (sign, power) => Number(view[`get${power === 3 ? "Big" : ""}${sign}${8 << power}`](take(1 << power)));
  const bytes = size => new Uint8Array(buffer, take(size), size);
  const text = size => decoder.decode(bytes(size));
  const list = (length, item) => Array.from({ length }, item);
  function value() {
    const head = integer("Uint", 0);
    if (head < 0x80) return head;
    if (head < 0x90) return Object.fromEntries(list(head & 15, () => [value(), value()]));
    if (head < 0xa0) return list(head & 15, value);
    if (head < 0xc0) return text(head & 31);
    if (head >= 0xc4 && head <= 0xc6) return bytes(integer("Uint", head - 0xc4));
    if (head >= 0xcc && head <= 0xd3) return integer(head < 0xd0 ? "Uint" : "Int", head & 3);
    if (head >= 0xd9 && head <= 0xdb) return text(integer("Uint", head - 0xd9));
    if (head >= 0xe0) return head - 256;
    throw new RangeError("not of a trace");
  }
  while (offset < buffer.byteLength) yield value();
}

// What follows a mark's text, as fact_words() in observe/trace/draw.cpp has it.
function factsText({ protocol, client, user, program, pid, subject, explanation }) {
  return [subject && `to ${subject}`, protocol === "internal" && "from this node", client && `from ${client}`, user && `user=${user}`,
    protocol === "etcd" && "via etcd", program && `by ${programText({ program, pid })}`, explanation && `"${explanation}"`].filter(Boolean).map(word => ` ${word}`).join("");
}

// {events, as in a frame; gaps, as sentences}
function readRecording(buffer) {
  const events = [], gaps = [], values = msgpackValues(buffer);
  try {
    const { format, version, actors } = values.next().value;
    if (format !== "raftbus-trace" || version > 3) return { events, gaps };
    const address = ([node, actor]) => `n${+node}.${actors[actor]}`;
    const name = ([sender, number]) => number ? `${address(sender)}#${number}` : "";
    let facts = {};
    for (const value of values) {
      if (!Array.isArray(value)) continue;  // for raftbus replay
      const [node, sequence, at, , kind, actor, other, type, , id, cause, [origin, number], , , text] = value;
      if (type === "Gap") gaps.push(`n${node}: ${text}.`);
      else if (type !== "MarkKeys") {
        const request = number ? `n${+origin}-${number % 2 ** 32}` : "";
        events.push([+at, kind, address([node, actor]), address(other), name(id), name(cause), text + factsText(facts), request, facts.error]);
        facts = {};
      } else if (sequence === 1) facts = JSON.parse(text);
    }
  } catch {
    gaps.unshift("The file is truncated; the rest cannot be read.");
  }
  return { events, gaps };
}

// Leaves out the polls of monitors and their successful replies, as observe/trace/housekeeping.cpp does for the live view.
function withoutPolls(events) {
  const polls = new Set();
  return events.filter(([, kind, , , , , text, request, error]) => {
    if (kind !== MARK) return true;
    if (!/^(Status|KeepAlive)\b/.test(text)) return !polls.delete(request) || error;
    polls.add(request);
    return false;
  });
}

async function timelineOfFile(file) {
  if (file.size > 64 << 20) throw new Error(`${file.name} is larger than 64 MiB. Create a smaller file with raftbus trace read FILE -n 500000 -w PART.`);
  const { events, gaps } = readRecording(await file.arrayBuffer()), timeline = new Timeline();
  timeline.addEvents(withoutPolls(events));
  const { messages } = timeline;
  if (!messages.length) throw new Error(`${file.name} has no messages that this release can read: raftbus trace record -w FILE makes a recording, and a bundle has one inside.`);
  const ids = new Set(messages.flatMap(message => [nodeOf(message.from), nodeOf(message.to)]));
  const nodes = [...ids].sort((a, b) => a - b).slice(0, 64).map(node => ({ node, role: "unknown" }));
  const diagnosis = {
    state: "recorded", sentence: `${file.name}: ${figure(messages.length)} messages of ${nodes.length} nodes.`, findings: [],
    unknown: ["Each node's state is inferred from its messages, and may be incomplete.", ...gaps.slice(0, 5), ...gaps.length > 5 ? [`${gaps.length - 5} more gaps.`] : []],
  };
  const frame = at => timeline.frames.push({ at, nodes: structuredClone(nodes), diagnosis });
  frame(messages[0].at - 1);
  let since = 0;
  messages.forEach((message, i) => {
    applyMessage(nodes, message);
    if (i + 1 < messages.length && (++since < 500 || messages[i + 1].at === message.at)) return;
    frame(message.at);
    since = 0;
  });
  return timeline;
}
