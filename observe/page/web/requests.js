// SPDX-License-Identifier: MPL-2.0
// requests: the list of client requests. Each line has a request and its reply.

// Each operation has its own limit, so that many reads, such as those of this UI's other views, displace no write.
const LINES_PER_OPERATION_MAX = 50;

/**
 * A failure repeats the request and its sender. They are left out if the request's own text has them.
 * @param {RaftMessage} request
 */
function outcomeOf({ text, reply }) {
  if (!reply) return "no reply seen";
  const outcome = reply.text.slice("Reply ".length), sender = text.match(/.*( from .*)/)?.[1];
  const start = outcome.indexOf(" to "), end = sender ? outcome.indexOf(sender, start) : -1;
  return sender && start >= 0 && end >= 0 ? outcome.slice(0, start) + outcome.slice(end + sender.length) : outcome;
}

/**
 * A trace escapes the backslashes and the invisible characters of a key, but the text of a search is literal.
 * @param {string} text
 */
const withoutTraceEscapes = text => text.replace(/(?:\\x[0-9a-f]{2})+|\\u([0-9a-f]{4})/g, (escapes, code) => code ? String.fromCharCode(parseInt(code, 16)) :
  new TextDecoder().decode(Uint8Array.from(escapes.split("\\x").slice(1), digits => parseInt(String(digits), 16))));

/**
 * Returns the newest matching requests, oldest first. Requests with the same sender, text and outcome have one line.
 * @param {RaftMessage[]} requests
 * @param {string} search
 */
function requestLines(requests, search) {
  /** @type {Map<string, {message: RaftMessage, count: number}>} */
  const lines = new Map();
  /** @type {Map<string, number>} Failures count separately. */
  const linesByOperation = new Map();
  for (const message of [...requests].reverse()) {
    const operation = message.reply?.error ? `${message.type} failed` : message.type, used = linesByOperation.get(operation) ?? 0;
    if (used === LINES_PER_OPERATION_MAX) continue;
    const shown = `${message.text} ${message.request} ${outcomeOf(message)}`;
    if (!shown.includes(search) && !withoutTraceEscapes(shown).includes(search)) continue;
    const key = `${message.text} ${outcomeOf(message)}`, line = lines.get(key) ?? { message, count: 0 };
    if (!line.count) linesByOperation.set(operation, used + 1);
    ++line.count;
    lines.set(key, line);
  }
  return [...lines.values()].reverse();
}

/**
 * @param {RaftMessage[]} requests
 * @param {RaftMessage | null} chosen
 * @param {(message: RaftMessage) => void} choose
 */
function requestRows(requests, chosen, choose) {
  const search = control("request-search").value, matches = requestLines(requests, search);
  const lines = matches.length ? matches : requestLines(requests.filter(({ type, reply }) => type === "Session" && reply?.error), "");
  const note = !search ? "There is no request yet." : !lines.length ? "No request matches. The search is case-sensitive." :
    "No request matches. A client sends a write and its key only after it has opened a session, and these attempts have failed.";
  const rows = lines.map(({ message, count }) =>
    listRow({ onclick: () => choose(message), "aria-current": message === chosen, class: message.reply?.error ? "failed" : undefined },
      html("time", {}, timeText(message.at)), `n${nodeOf(message.from)} `, html("b", {}, message.type),
      message.text.slice(message.type.length), count > 1 ? ` (${figure(count)} times)` : "", " → ", html("b", {}, outcomeOf(message))));
  return matches.length ? rows : [html("li", { class: "empty" }, note), ...rows];
}
