// SPDX-License-Identifier: MPL-2.0
// requests: the list of client requests. Each line has a request and its reply.

// Each operation has its own limit, so that many reads, such as those of this UI's other views, displace no write.
const LINES_PER_OPERATION_MAX = 50;

/** @param {RaftMessage} request */
const outcomeOf = ({ reply }) => reply ? reply.text.slice("Reply ".length) : "no reply seen";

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
  const search = control("request-search").value, lines = requestLines(requests, search);
  if (!lines.length) return [html("li", { class: "empty" }, search ? "No request matches. The search is case-sensitive." : "There is no request yet.")];
  return lines.map(({ message, count }) =>
    listRow({ onclick: () => choose(message), "aria-current": message === chosen, class: message.reply?.error ? "failed" : undefined },
      html("time", {}, timeText(message.at)), `n${nodeOf(message.from)} `, html("b", {}, message.type),
      message.text.slice(message.type.length), count > 1 ? ` (${figure(count)} times)` : "", " → ", html("b", {}, outcomeOf(message))));
}
