// SPDX-License-Identifier: MPL-2.0
// pager: the links between the pages of a list. The address of a page contains its first key or ID.

class Pager {
  #id;
  /** @type {Map<string, string>} The start of the previous page, by the start of a page. */
  #previous = new Map();

  /** @param {string} id */
  constructor(id) { this.#id = id; }

  /**
   * @param {Child[]} summary
   * @param {string} start The start of the current page; empty for the first page.
   * @param {string | null} next The start of the next page.
   * @param {(start: string) => string} addressAt
   */
  draw(summary, start, next, addressAt) {
    if (next) this.#previous.set(next, start);
    const previous = this.#previous.get(start);
    /** @type {(name: string, to: string | null | undefined) => HTMLElement} */
    const button = (name, to) => html("button", { disabled: to == null ? "" : undefined, onclick: () => router.go(addressAt(to ?? "")) }, name);
    patch($(this.#id), ...summary.length ? [html("span", { class: "hint", role: "status" }, ...summary)] : [],
      ...start || next ? [button("First", start ? "" : null), button("Previous", start ? previous : null), button("Next", next)] : []);
  }

  /** Forgets the pages of another list. */
  reset() { this.#previous.clear(); }
}
