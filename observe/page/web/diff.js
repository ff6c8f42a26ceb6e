// SPDX-License-Identifier: MPL-2.0
// diff: the lines in which two values differ.

const DIFF_CELLS_MAX = 1e6, DIFF_ROWS_MAX = 400, DIFF_CONTEXT = 3, DIFF_LINE_MAX = 2000;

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
    if (a[i] === b[j]) lines.push(` ${a[i++]}`), ++j;
    else if (i < a.length && (j === b.length || !compares || common[(i + 1) * width + j] >= common[i * width + j + 1])) lines.push(`-${a[i++]}`);
    else lines.push(`+${b[j++]}`);
  }
  return lines.concat(before.slice(before.length - tail).map(line => ` ${line}`));
}

/**
 * Shows the changed lines and their context. JSON is compared in its indented form, and binary data in hex.
 * @param {Bytes | null} before Null for an absent key.
 * @param {Bytes | null} after
 */
function diffView(before, after) {
  const values = [before, after].flatMap(value => value === null ? [] : [value]), forms = values.map(formOf);
  const linesIn = (/** @type {ValueForm} */ form) => {
    const [a, b] = [before, after].map(value => value === null ? [] : textOf(value, form).split("\n"));
    return diffLines(a, b);
  };
  const changed = (/** @type {string} */ line) => line[0] !== " ";
  const form = forms.includes("Hex") ? "Hex" : forms.includes("Text") ? "Text" : "JSON";
  let lines = linesIn(form);
  if (form === "JSON" && !lines.some(changed)) lines = linesIn("Text");  // Only white space differs.
  if (!lines.some(changed)) return html("p", { class: "hint" }, "The value is unchanged.");

  const rows = [];
  for (let i = 0, skipping = false; i < lines.length; ++i) {
    if (rows.length === DIFF_ROWS_MAX) {
      rows.push(html("div", { class: "hint" }, `  ${plural(lines.length - i, "more line")} not shown`));
      break;
    }
    const near = lines.slice(Math.max(0, i - DIFF_CONTEXT), i + DIFF_CONTEXT + 1).some(changed), sign = lines[i][0];
    if (near) rows.push(html("div", { class: { "+": "added", "-": "removed" }[sign] }, `${sign} ${shortened(lines[i].slice(1), DIFF_LINE_MAX)}`));
    else if (!skipping) rows.push(html("div", { class: "hint" }, "  ⋯"));
    skipping = !near;
  }
  return html("div", { class: "diff mono", tabindex: 0, role: "group", "aria-label": "Differences" }, ...rows);
}
