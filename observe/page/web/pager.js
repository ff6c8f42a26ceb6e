// SPDX-License-Identifier: MPL-2.0
// pager: the links between the pages of a list. The address of a page contains its first key or ID.

/** The number of pages whose predecessor a pager remembers across a reload. */
const PAGES_REMEMBERED = 200;

class Pager {
  #id;
  /** @type {Map<string, string>} The start of the previous page, by the list and start of a page. A list cannot be read backwards. */
  #previous;

  /** @param {string} id */
  constructor(id) {
    this.#id = id;
    this.#previous = new Map(JSON.parse(sessionStorage[id] ?? "[]"));
  }

  /**
   * @param {Child[]} summary
   * @param {string} start The start of the current page; empty for the first page.
   * @param {string | null} next The start of the next page.
   * @param {(start: string) => string} addressAt
   * @param {string[]} [list] Identifies the list, if the pager serves several.
   */
  draw(summary, start, next, addressAt, list = []) {
    if (next) this.#remember(JSON.stringify([...list, next]), start);
    const previous = this.#previous.get(JSON.stringify([...list, start]));
    /** @type {(name: string, to: string | null | undefined) => HTMLElement} */
    const button = (name, to) => html("button", { disabled: to == null ? "" : undefined, onclick: () => router.go(addressAt(to ?? "")) }, name);
    patch($(this.#id), ...summary.length ? [html("span", { class: "hint", role: "status" }, ...summary)] : [],
      ...start || next ? [button("First", start ? "" : null), button("Previous", start ? previous : null), button("Next", next)] : []);
  }

  /**
   * @param {string} page
   * @param {string} previous
   */
  #remember(page, previous) {
    if (this.#previous.get(page) === previous) return;
    this.#previous.set(page, previous);
    try {
      sessionStorage[this.#id] = JSON.stringify([...this.#previous].slice(-PAGES_REMEMBERED));
    } catch {
      // The storage is full, so Previous works only until a reload.
    }
  }
}
