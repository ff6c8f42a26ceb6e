// SPDX-License-Identifier: MPL-2.0
// keys: the view that browses folders and searches for keys. Keys and prefixes are labels (bytes.js).

/** A search pauses after this time, and the user decides whether it continues. */
const SEARCH_MS = 3_000;

/** @param {Expiry} expiry */
function expiryCell({ ttl_ms, lease }) {
  return html("span", {}, ...ttl_ms ? [countdown(ttl_ms)] : [], ...lease ? [" ", leaseLink(lease, "lease")] : []);
}

/** The number of keys in a folder. One step counts at most 10,000 keys. */
class FolderCount {
  element = html("span");
  #prefix;
  #signal;
  #count = 0;
  /** @type {Bytes | null} */
  #start = "";

  /**
   * @param {FolderRow} row
   * @param {AbortSignal} signal
   */
  constructor({ folder, count, exact }, signal) {
    this.#prefix = folder;
    this.#signal = signal;
    if (exact) this.#start = null;
    this.element.append(exact ? plural(count, "key") : `${figure(count)}+ keys`);
  }

  async step() {
    if (this.#start === null) return;
    const { count, next } = await call({ op: "count", prefix: this.#prefix, start: this.#start }, this.#signal);
    this.#count += count;
    this.#start = next;
    this.element.replaceChildren(next === null ? plural(this.#count, "key") : `${figure(this.#count)}+ keys`);
  }

  /** Lets the user ask for the remaining steps. */
  offerRest() {
    if (this.#start === null) return;
    const countAll = guarded(async () => {
      this.element.replaceChildren("counting …");
      try {
        while (this.#start !== null) await this.step();
      } finally {
        this.offerRest();
      }
    });
    this.element.replaceChildren(html("button", { class: "link", title: "Count all keys", onclick: countAll }, `${figure(this.#count)}+ keys`));
  }
}

/** @implements {View} */
class KeysView {
  #editor;
  #pager = new Pager("keys-pager");
  #listing = new Latest();
  /** What the list shows. */
  #place = { prefix: "", contains: "", start: "" };
  #listed = false;
  #key = "";

  /** @param {boolean} writes */
  constructor(writes) {
    this.#editor = new Editor(writes, () => this.#list());
    $("open").hidden = false;
    $("open").onsubmit = guarded(() => {
      const label = control("key").value;
      control("key").value = "";
      router.go(label.endsWith("/") ? addressOf("keys", { prefix: label }) : addressOfKey(label));
    });
    $("search").onsubmit = guarded(() => {
      this.#listed = false;
      router.go(addressOf("keys", { prefix: control("prefix").value, contains: control("name-part").value }));
    });
    $("new-key").onclick = () => router.go(addressOf("keys", { ...this.#place, create: "1" }));
    $("create").onsubmit = guarded(() => router.go(addressOfKey(control("new-name").value)));
  }

  /** @param {URLSearchParams} parameters */
  enter(parameters) {
    const [prefix, contains, start, key, create] = ["prefix", "contains", "start", "key", "create"].map(name => parameters.get(name) ?? "");
    const sameList = prefix === this.#place.prefix && contains === this.#place.contains;
    this.#listed &&= sameList && start === this.#place.start;
    this.#place = { prefix, contains, start };
    this.#key = key;

    $("details").hidden = !key && !create;
    $("browser").classList.toggle("split", !$("details").hidden);
    $("close-key").setAttribute("href", addressOf("keys", this.#place));
    $("create").hidden = !create;
    show("key-name", create ? "New key" : shortened(key, 300));
    this.#editor.open(key);
    if (create) Object.assign(control("new-name"), { value: folderOf(prefix) }).focus();
    if (key && $("details").getBoundingClientRect().top < 0) $("details").scrollIntoView();
    if (this.#listed) this.#markOpenKey();
    else this.#list();
  }

  leave() {
    this.#listing.renew();
    this.#listed = false;
  }

  async #list() {
    const signal = this.#listing.renew(), { prefix, contains, start } = this.#place;
    this.#listed = true;
    control("prefix").value = prefix;
    control("name-part").value = contains;
    this.#drawCrumbs();
    $("keys").setAttribute("aria-busy", "true");
    try {
      const request = { op: "list", prefix: keyOf(prefix), contains: keyOf(contains) }, began = Date.now();
      /** @type {Listing} */
      let page = { rows: [], examined: 0, next: keyOf(start) };
      do {
        /** @type {Listing} */
        const part = await call({ ...request, start: page.next }, signal);
        page = { rows: page.rows.concat(part.rows), examined: page.examined + part.examined, next: part.next };
      } while (contains && page.next !== null && page.rows.length < 50 && Date.now() - began < SEARCH_MS);
      this.#drawPage(page, signal);
    } catch (error) {
      if (signal.aborted) return;
      const denied = messageOf(error).startsWith("Permission denied");
      $("keys").replaceChildren(problem(error), denied ? hint("Enter a prefix that your role may read.") : "");
      patch($("keys-pager"));
    }
    $("keys").removeAttribute("aria-busy");
  }

  #drawCrumbs() {
    const names = folderOf(this.#place.prefix).split("/").slice(0, -1);
    const crumbs = names.map((name, i) => html("a", { href: addressOf("keys", { prefix: `${names.slice(0, i + 1).join("/")}/` }) }, `${shortened(name, 40)}/`));
    show("crumbs", html("a", { href: addressOf("keys") }, "All keys"), ...crumbs.slice(-12).flatMap(crumb => [" › ", crumb]));
  }

  /**
   * @param {Listing} page
   * @param {AbortSignal} signal
   */
  #drawPage({ rows, examined, next }, signal) {
    const { prefix, contains, start } = this.#place, depth = folderOf(labelOf(keyOf(prefix))).length;
    /** @type {FolderCount[]} */
    const counts = [];
    const records = rows.map(row => {
      const label = labelOf("folder" in row ? row.folder : row.key), name = shortened(label.slice(depth), 300) || "(the folder's own key)";
      if ("folder" in row) {
        counts.push(new FolderCount(row, signal));
        const link = html("a", { class: "mono folder", href: addressOf("keys", { prefix: label }), title: name }, name);
        return { cells: [link, "", counts[counts.length - 1].element, "", ""] };
      }
      const link = html("a", { class: "mono", href: addressOf("keys", { ...this.#place, key: label }), title: name, "data-key": label }, name);
      return { cells: [link, html("span", { class: "mono" }, previewOf(row.preview ?? "")), row.size == null ? "–" : sizeText(row.size), expiryCell(row), String(row.revision)] };
    });
    const columns = [["Name"], ["Value", "preview"], ["Size", "number"], ["Expires in", "expiry"], ["Revision", "number extra"]];
    const nothing = contains ? `No match${next === null ? "" : " so far"}.` : prefix || start ? "No key has this prefix." : "The store has no keys.";
    $("keys").replaceChildren(rows.length ? table(columns, records, "records") : html("p", { class: "empty" }, nothing));
    this.#markOpenKey();

    const found = contains ? `${figure(rows.length)} found in ${plural(examined, "key")}${next === null ? "" : "; Next searches further"}` :
      [counts.length && plural(counts.length, "folder"), plural(rows.length - counts.length, "key")].filter(Boolean).join(" and ");
    this.#pager.draw([`${found}. Read at ${clockText(Date.now())}. `, html("button", { class: "link", onclick: () => this.#list() }, "Refresh")],
      start, next === null ? null : labelOf(next), at => addressOf("keys", { ...this.#place, start: at }), [prefix, contains]);
    if ($("listing").getBoundingClientRect().top < 0 && !this.#key) $("listing").scrollIntoView();
    this.#countLazily(counts);
  }

  /** @param {FolderCount[]} counts */
  async #countLazily(counts) {
    try {
      for (const count of counts) {
        await count.step();
        count.offerRest();
      }
    } catch {
      // The remaining folders keep their lower bounds.
    }
  }

  #markOpenKey() {
    for (const link of $("keys").querySelectorAll("[data-key]"))
      link.closest("tr")?.setAttribute("aria-current", String(link.getAttribute("data-key") === this.#key));
  }
}
