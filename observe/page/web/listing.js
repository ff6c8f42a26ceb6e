// SPDX-License-Identifier: MPL-2.0
// listing: the lines of the list of messages: the names of the Raft paper, and repetitions as one line.

/** @type {[RegExp, RegExp, string][]} A type, a field and its new form, as in observe/trace/brief.cpp. */
const PAPER_NAMES = [
  [/Vote$/, / last=(\d+)\/(\d+)/, " lastLogIndex=$1 lastLogTerm=$2"],
  [/VoteReply$/, / granted=/, " voteGranted="],
  [/^SaveHardState$/, / vote=/, " votedFor="],
  [/^App/, / batches=/, " entries="],
  [/^AppendEntries$/, / previous=(\d+)\/(\d+)/, " prevLogIndex=$1 prevLogTerm=$2"],
  [/^(AppendEntries|Heartbeat)$/, / commit=/, " leaderCommit="],
  [/^AppendEntriesReply$/, / outcome=Matched\(index=(\d+)\)/, " success=yes matchIndex=$1"],
  [/^AppendEntriesReply$/, / outcome=/, " success=no$&"],
  [/^InstallSnapshot$/, / snapshot=.*?last=(\d+)\/(\d+)/, " lastIncludedIndex=$1 lastIncludedTerm=$2$&"],
  [/^Applied$/, / index=/, " lastApplied="],
];
// These fields count or measure, and so differ between the repetitions of a message.
const COUNTING_FIELDS = / (round|room|read|fence|number|request)=\S+/g;

/**
 * Returns the message's text without its name.
 * @param {RaftMessage} message
 */
function detailsOf({ type, text, mark, request }) {
  const details = text.slice(type.length);
  if (mark) return `${details} ${request}`;
  return PAPER_NAMES.reduce((all, [types, field, form]) => types.test(type) ? all.replace(field, form) : all, details).slice(0, 240);
}

/**
 * Returns the newest lines, oldest first. A repeated message has one line, at the place of its first occurrence.
 * @param {RaftMessage[]} messages
 * @param {number} most
 * @param {RaftMessage | null} chosen It always has a line of its own.
 */
function foldedLines(messages, most, chosen) {
  /** @type {Map<string | RaftMessage, {message: RaftMessage, count: number}>} */
  const lines = new Map();
  for (let i = messages.length - 1; i >= 0; --i) {
    const message = messages[i], { from, to, text, type, mark, request } = message;
    const single = mark || message === chosen || type === "PeerUp" || type === "PeerLost";
    const key = single ? message : `${from} ${to} ${request} ${text.replace(COUNTING_FIELDS, "")}`;
    const count = (lines.get(key)?.count ?? 0) + 1;
    if (!lines.delete(key) && lines.size === most) break;
    lines.set(key, { message, count });
  }
  return [...lines.values()].reverse();
}
