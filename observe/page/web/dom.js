// SPDX-License-Identifier: MPL-2.0
// dom: makes elements. Text only ever becomes text nodes; the page's policy forbids anything else.

/** @param {string} id */
const $ = id => /** @type {HTMLElement} */ (document.getElementById(id));
/**
 * Returns a form control.
 * @param {string} id
 */
const control = id => /** @type {HTMLInputElement} */ ($(id));

/**
 * @template {HTMLElement | SVGElement} T
 * @param {T} element
 * @param {Record<string, any>} attributes An attribute that is undefined is left out.
 * @param {Child[]} children
 */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) Object.assign(element, { [name]: value });
    else if (name === "style") element.style.cssText = value;
    else if (value !== undefined) element.setAttribute(name, value);
  }
  element.append(...children);
  return element;
}
/** @type {(tag: string, attributes?: Record<string, any>, ...children: Child[]) => HTMLElement} */
const html = (tag, attributes = {}, ...children) => fill(document.createElement(tag), attributes, children);
/** @type {(tag: string, attributes?: Record<string, any>, ...children: Child[]) => SVGElement} */
const svg = (tag, attributes = {}, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/**
 * Replaces the children, but keeps those that have not changed, even if they move. This suits a list that scrolls.
 * @param {string} id
 * @param {Child[]} children
 */
function show(id, ...children) {
  const parent = $(id), old = new Set(parent.childNodes);
  const wanted = [...html("div", {}, ...children).childNodes].map(child => {
    for (const same of old) {
      if (!same.isEqualNode(child)) continue;
      old.delete(same);
      if (same instanceof HTMLElement) patch(same, ...child.childNodes);  // Equal nodes can have other handlers.
      return same;
    }
    return child;
  });
  old.forEach(child => child.remove());
  wanted.forEach((child, i) => child === parent.childNodes[i] || parent.insertBefore(child, parent.childNodes[i] ?? null));
}

/**
 * Changes the existing children in place, so that the focus, a selection and a click survive a refresh.
 * @param {Element} parent
 * @param {Child[]} children
 */
function patch(parent, ...children) {
  const wanted = [...html("div", {}, ...children).childNodes];
  while (parent.childNodes.length > wanted.length) parent.lastChild?.remove();
  wanted.forEach((child, i) => {
    const old = parent.childNodes[i];
    if (!old) return parent.append(child);
    if (old.nodeName !== child.nodeName) return old.replaceWith(child);
    if (old instanceof Text) return old.data === child.nodeValue || (old.nodeValue = child.nodeValue);
    const [target, model] = /** @type {HTMLElement[]} */ ([old, child]);
    for (const name of target.getAttributeNames()) if (!model.hasAttribute(name)) target.removeAttribute(name);
    for (const { name, value } of model.attributes) {
      if (target.getAttribute(name) === value) continue;
      if (name === "style") target.style.cssText = value;
      else target.setAttribute(name, value);
    }
    target.onclick = model.onclick;
    patch(target, ...model.childNodes);
  });
}

/**
 * Lets the browser save a value as a file.
 * @param {string} key A label.
 * @param {Bytes} value
 */
function download(key, value) {
  const href = URL.createObjectURL(new Blob([bytesOf(value)], { type: "application/octet-stream" }));
  html("a", { href, download: key.slice(folderOf(key).length, folderOf(key).length + 100) || "value" }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** @param {string} text Commands are between backticks. */
const withCode = text => text.split("`").map((part, i) => i % 2 ? html("code", {}, part) : part);
/** @param {Child[]} children */
const hint = (...children) => html("span", { class: "hint" }, ...children);
/** @type {(attributes: Record<string, any>, ...children: Child[]) => HTMLElement} */
const listRow = (attributes, ...children) => html("li", {}, html("button", { tabindex: -1, ...attributes }, ...children));

/**
 * @param {string[][]} columns The title of each column, and optionally its class.
 * @param {{cells: Child[], current?: boolean}[]} rows
 * @param {string} [style] The class of the table.
 */
function table(columns, rows, style) {
  /** @type {(tag: string, cells: Child[]) => HTMLElement[]} */
  const cellsOf = (tag, cells) => cells.map((cell, i) => html(tag, { class: columns[i][1] }, cell));
  return html("table", { class: style }, html("tr", {}, ...cellsOf("th", columns.map(([title]) => title))),
    ...rows.map(({ cells, current }) => html("tr", { "aria-current": current }, ...cellsOf("td", cells))));
}

/**
 * Returns buttons of which one is pressed.
 * @template {string} T
 * @param {T[]} names
 * @param {T} chosen
 * @param {(name: T) => void} choose
 */
const segments = (names, chosen, choose) =>
  names.map(name => html("button", { "aria-pressed": name === chosen, onclick: guarded(() => choose(name)) }, name));

// A list is one stop of the tab key; up and down move within it.
for (const list of /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll(".list")))
  list.onkeydown = event => {
    const way = { ArrowUp: -1, ArrowDown: 1 }[event.key], rows = [...list.querySelectorAll("button")];
    if (!way) return;
    event.preventDefault();
    (event.target === list ? rows.at(Math.min(way, 0)) : rows[rows.findIndex(row => row === event.target) + way])?.focus();
  };
