// SPDX-License-Identifier: MPL-2.0
// router: maps addresses such as #/keys?prefix=app/ to views.

/**
 * @param {string} view
 * @param {Record<string, string | null | undefined>} [parameters] Empty parameters are left out.
 */
function addressOf(view, parameters = {}) {
  const query = new URLSearchParams(Object.entries(parameters).flatMap(([name, value]) => value ? [[name, value]] : []));
  return `#/${view}?${query}`.replaceAll("%2F", "/").replace(/\?$/, "");
}

/**
 * Returns the address that opens a key in its folder.
 * @param {string} key A label.
 */
const addressOfKey = key => addressOf("keys", { prefix: folderOf(key), key });

class Router {
  /** The name of the view that is shown; "closed" or "login" while there is no access. */
  current = "closed";
  /** @type {Map<string, View>} The first view is the default. */
  #views = new Map();

  /** @param {Record<string, View>} views */
  offer(views) {
    this.#views = new Map(Object.entries(views));
    for (const link of $("views").children) link.toggleAttribute("hidden", !this.#views.has(link.id.slice(3)));
    $("views").hidden = false;
    this.follow();
  }

  /**
   * Withdraws all views.
   * @param {"closed" | "login"} state
   */
  close(state) {
    this.#reveal(state);
    this.#views.clear();
    $("views").hidden = true;
  }

  /** Shows the view that the address selects. */
  follow() {
    if (!this.#views.size) return;
    const [, wanted, query] = location.hash.match(/^#\/(\w+)\??(.*)/) ?? [];
    const name = this.#views.has(wanted) ? wanted : [...this.#views.keys()][0];
    this.#reveal(name);
    this.#views.get(name)?.enter(new URLSearchParams(query));
  }

  /**
   * Shows that address, even if it is the current one.
   * @param {string} address
   */
  go(address) {
    if (address !== location.hash) history.pushState(null, "", address);
    this.follow();
  }

  /** @param {string} name */
  #reveal(name) {
    if (name !== this.current) this.#views.get(this.current)?.leave?.();
    this.current = name;
    for (const part of document.querySelectorAll("[data-views]"))
      part.toggleAttribute("hidden", !part.getAttribute("data-views")?.split(" ").includes(name));
    for (const link of $("views").children) link.setAttribute("aria-current", link.id === `to-${name}` ? "page" : "false");
  }
}

const router = new Router();
