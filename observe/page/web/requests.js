// SPDX-License-Identifier: MPL-2.0
// requests: the list of client requests. Each line has a request and its reply.

const REQUEST_LINES_MAX = 100;

/** @param {RaftMessage} request */
const outcomeOf = ({ reply }) => reply ? reply.text.slice("Reply ".length) : "no reply seen";

/**
 * Returns the newest matching requests, oldest first. Requests with the same sender, text and outcome have one line.
 * @param {RaftMessage[]} requests
 * @param {string} search
 */
function requestLines(requests, search) {
  /** @type {Map<string, {message: RaftMessage, count: number}>} */
  const lines = new Map();
  for (let i = requests.length - 1; i >= 0 && lines.size < REQUEST_LINES_MAX; --i) {
    const message = requests[i], text = `${message.text} ${message.request} ${outcomeOf(message)}`;
    if (!text.includes(search)) continue;
    const key = `${message.text} ${outcomeOf(message)}`, line = lines.get(key) ?? { message, count: 0 };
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
  return requestLines(requests, control("request-search").value).map(({ message, count }) =>
    listRow({ onclick: () => choose(message), "aria-current": message === chosen, class: message.reply?.error ? "failed" : undefined },
      html("time", {}, timeText(message.at)), `n${nodeOf(message.from)} `, html("b", {}, message.type),
      message.text.slice(message.type.length), count > 1 ? ` (${figure(count)} times)` : "", " → ", html("b", {}, outcomeOf(message))));
}
