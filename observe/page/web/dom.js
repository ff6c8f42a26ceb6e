// SPDX-License-Identifier: MPL-2.0
// dom: makes elements. Text only ever becomes text nodes; the page's policy forbids anything else.

const $ = id => document.getElementById(id);

function fill(element, attributes = {}, ...children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) element[name] = value;
    else if (name === "style") element.style.cssText = value;
    else element.setAttribute(name, value);
  }
  element.append(...children);
  return element;
}
const html = (tag, ...rest) => fill(document.createElement(tag), ...rest);
const svg = (tag, ...rest) => fill(document.createElementNS($("ring").namespaceURI, tag), ...rest);

// Keeps the children that have not changed, and with them the focus and a selection.
function show(id, ...children) {
  const parent = $(id), old = new Set(parent.childNodes);
  const wanted = [...html("div", {}, ...children).childNodes].map(child => {
    for (const same of old) if (same.isEqualNode(child) && old.delete(same)) return same;
    return child;
  });
  old.forEach(child => child.remove());
  wanted.forEach((child, i) => child === parent.childNodes[i] || parent.insertBefore(child, parent.childNodes[i] ?? null));
}

const withCode = text => text.split("`").map((part, i) => i % 2 ? html("code", {}, part) : part);
const figure = number => number?.toLocaleString("en", { maximumFractionDigits: number < 10 ? 2 : 0 }) ?? "–";
const listRow = (attributes, ...children) => html("li", {}, html("button", { tabindex: -1, ...attributes }, ...children));

// A list is one stop of the tab key; up and down move within it.
for (const list of document.querySelectorAll(".list"))
  list.onkeydown = event => {
    const way = { ArrowUp: -1, ArrowDown: 1 }[event.key], rows = [...list.querySelectorAll("button")];
    if (!way) return;
    event.preventDefault();
    (event.target === list ? rows.at(Math.min(way, 0)) : rows[rows.indexOf(event.target) + way])?.focus();
  };

function table(columns, rows) {
  const row = (tag, cells) => html("tr", {}, ...cells.map(cell => html(tag, {}, figure(cell))));
  return html("table", {}, row("th", columns), ...rows.map(cells => row("td", cells)));
}

// Microseconds since 1970, or since a simulated run began.
function timeText(us) {
  if (us < 1e13) return `${(us / 1e6).toFixed(3)} s`;
  return `${new Date(us / 1e3).toTimeString().slice(0, 8)}.${String(Math.floor(us / 1e3)).slice(-3)}`;
}

let noticeTimer;
function notice(text) {
  show("notice", text);
  clearTimeout(noticeTimer);
  noticeTimer = setTimeout(show, 10_000, "notice");
}

// As a handler: what it throws is shown.
const guarded = action => async event => {
  event?.preventDefault();
  try {
    await action(event);
  } catch (error) {
    notice(error.message);
  }
};
