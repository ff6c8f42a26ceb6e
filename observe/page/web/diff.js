// SPDX-License-Identifier: MPL-2.0
// diff: the lines in which two values differ.

/** The number of added lines that are shown. Removed and unchanged lines each have the same limit. */
const DIFF_ROWS_MAX = 200;
const DIFF_CELLS_MAX = 1e6, DIFF_CONTEXT = 3, DIFF_LINE_MAX = 2000;
/** The number of characters that are shown on each side of a change within a line. */
const DIFF_LINE_CONTEXT = 120;
/** In binary data, a string of this many characters begins a line, and a line has at most this many escaped bytes. */
const DIFF_STRING_MIN = 3, DIFF_LINE_ESCAPES = 16;

/**
 * Returns all lines, each after "-", "+" or " ". If the changed parts are too long to compare, they are replaced as a whole.
 * @param {string[]} before
 * @param {string[]} after
 */
function diffLines(before, after) {
  const shorter = Math.min(before.length, after.length);
  let head = 0, tail = 0;
  while (head < shorter && before[head] === after[head]) ++head;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) ++tail;
  const a = before.slice(head, before.length - tail), b = after.slice(head, after.length - tail);

  // common[i * width + j] is the length of the longest common subsequence of a[i..] and b[j..].
  const width = b.length + 1, compares = a.length * b.length <= DIFF_CELLS_MAX;
  const common = new Uint16Array(compares ? (a.length + 1) * width : 0);
  for (let i = a.length - 1; compares && i >= 0; --i)
    for (let j = b.length - 1; j >= 0; --j)
      common[i * width + j] = a[i] === b[j] ? common[(i + 1) * width + j + 1] + 1 : Math.max(common[(i + 1) * width + j], common[i * width + j + 1]);

  const lines = before.slice(0, head).map(line => ` ${line}`);
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    if (a[i] === b[j]) {
      lines.push(` ${a[i++]}`);
      ++j;
    } else if (i < a.length && (j === b.length || !compares || common[(i + 1) * width + j] >= common[i * width + j + 1])) {
      lines.push(`-${a[i++]}`);
    } else {
      lines.push(`+${b[j++]}`);
    }
  }
  return lines.concat(before.slice(before.length - tail).map(line => ` ${line}`));
}

/**
 * Splits a line into the start that it shares with another line, the part that differs, and the shared end.
 * @param {string} line
 * @param {string} other
 */
function splitAtChange(line, other) {
  const shorter = Math.min(line.length, other.length);
  let head = 0, tail = 0;
  while (head < shorter && line[head] === other[head]) ++head;
  if (/[\ud800-\udbff]/.test(line.charAt(head - 1))) --head;  // A surrogate pair stays whole.
  while (head + tail < shorter && line.at(-1 - tail) === other.at(-1 - tail)) ++tail;
  if (/[\udc00-\udfff]/.test(line.charAt(line.length - tail))) --tail;
  return [line.slice(0, head), line.slice(head, line.length - tail), line.slice(line.length - tail)];
}

/**
 * Pairs the removed lines of each run with the added lines that follow. Returns each line's partner, by index.
 * @param {string[]} lines The result of diffLines().
 */
function partnersOf(lines) {
  /** @type {Map<number, string>} */
  const partners = new Map();
  for (const { index = 0, 1: removed, 2: added = "" } of lines.map(line => line[0]).join("").matchAll(/(-+)(\++)?/g))
    for (let i = index; i < index + Math.min(removed.length, added.length, DIFF_ROWS_MAX); ++i)
      partners.set(i, lines[i + removed.length]).set(i + removed.length, lines[i]);
  return partners;
}

/**
 * @param {string} line An element of the result of diffLines().
 * @param {string | undefined} partner The line that replaces this line, or that this line replaces.
 */
function diffRow(line, partner) {
  const sign = line[0], row = html("div", { class: { "+": "added", "-": "removed" }[sign] }, `${sign} `);
  if (partner === undefined) return fill(row, {}, [shortened(line.slice(1), DIFF_LINE_MAX)]);
  const [head, change, tail] = splitAtChange(line.slice(1), partner.slice(1)), half = DIFF_LINE_MAX / 2;
  const marked = change.length <= DIFF_LINE_MAX ? change :
    `${change.slice(0, half)}… ${plural(change.length - DIFF_LINE_MAX, "character")} not shown …${change.slice(-half)}`;
  return fill(row, {}, [head.length > DIFF_LINE_CONTEXT ? `…${head.slice(-DIFF_LINE_CONTEXT)}` : head,
    marked && html("mark", {}, marked), shortened(tail, DIFF_LINE_CONTEXT)]);
}

/**
 * Splits the label of binary data into lines, which begin with the readable strings. An insertion therefore changes only its own lines.
 * @param {Bytes} data
 */
function binaryLines(data) {
  const lines = [""];
  let escapes = 0;
  // The parts alternate between visible text, which may be empty, and one escape.
  escapedOf(data).split(/(‹[0-9a-f]{2}›)/).forEach((part, i) => {
    const isEscape = i % 2 === 1;
    if (isEscape ? escapes === DIFF_LINE_ESCAPES : escapes > 0 && part.length >= DIFF_STRING_MIN) {
      lines.push("");
      escapes = 0;
    }
    lines[lines.length - 1] += part;
    if (isEscape) ++escapes;
  });
  return lines;
}

/**
 * Returns the lines of two values in a form that hides no difference.
 * Binary data is text with escapes if it contains words, and otherwise hex.
 * @param {Bytes | null} before Null for an absent key.
 * @param {Bytes | null} after
 */
function comparableLines(before, after) {
  const values = [before, after].flatMap(value => value === null ? [] : [value]);
  const has = (/** @type {string} */ character) => values.some(value => String(value).includes(character));
  const binary = !values.every(isText) || has("\r") && has("␍");
  if (binary && values.some(hasWords)) return [before, after].map(value => value === null ? [] : binaryLines(value));
  return [before, after].map(value => value === null ? [] :
    (binary ? textOf(value, "Hex") : String(value)).replaceAll("\r", "␍").split("\n"));
}

/**
 * Shows the changed lines and their context.
 * @param {Bytes | null} before Null for an absent key.
 * @param {Bytes | null} after
 * @param {string} [ifEqual] The text for equal arguments. A caller that passes only the start of a value must replace it.
 */
function diffView(before, after, ifEqual = "The value is unchanged.") {
  if (JSON.stringify(before) === JSON.stringify(after)) return html("p", { class: "hint" }, ifEqual);
  const [a, b] = comparableLines(before, after), lines = diffLines(a, b), partners = partnersOf(lines);
  const changed = (/** @type {string} */ line) => line[0] !== " ";
  const rows = [];
  /** @type {Record<string, number>} The number of lines with each sign that should be shown. */
  const counts = { "-": 0, "+": 0, " ": 0 };
  for (let i = 0, skipping = false; i < lines.length; ++i) {
    const near = lines.slice(Math.max(0, i - DIFF_CONTEXT), i + DIFF_CONTEXT + 1).some(changed);
    const shown = near && ++counts[lines[i][0]] <= DIFF_ROWS_MAX;
    if (shown) rows.push(diffRow(lines[i], partners.get(i)));
    else if (!skipping) rows.push(html("div", { class: "hint" }, "  ⋯"));
    skipping = !shown;
  }
  for (const [sign, noun] of [["-", "more removed line"], ["+", "more added line"]])
    if (counts[sign] > DIFF_ROWS_MAX) rows.push(html("div", { class: "hint" }, `  ${plural(counts[sign] - DIFF_ROWS_MAX, noun)} not shown`));
  if (typeof before === "string" && typeof after === "string" && before.endsWith("\n") !== after.endsWith("\n"))
    rows.push(html("div", { class: "hint" }, `  The final newline is ${after.endsWith("\n") ? "added" : "removed"}.`));
  return html("div", { class: "diff mono", tabindex: 0, role: "group", "aria-label": "Differences" }, ...rows);
}
