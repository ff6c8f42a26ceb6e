// SPDX-License-Identifier: MPL-2.0
// keys: the view that browses folders and searches for keys. Keys and prefixes are labels (bytes.js).

/** A search pauses after this time, and the user decides whether it continues. */
const SEARCH_MS = 3_000;

/**
 * Returns a countdown that reads the key's TTL again when it ends, because the TTL may have been renewed.
 * @param {string} key A label.
 * @param {number} ms
 */
const keyCountdown = (key, ms) => fill(countdown(ms), { "data-expiring": key }, []);

async function refreshEndedCountdowns() {
  for (; ; await delay(1000))
    for (const element of document.querySelectorAll("[data-expiring][data-until]")) {
      if (Number(element.getAttribute("data-until")) > Date.now() || document.hidden || !element.checkVisibility()) continue;
      const key = element.getAttribute("data-expiring") ?? "";
      /** @type {KeyReply | null} */
      const reply = await call({ op: "GET", key: keyOf(key), with_ttl: true }).catch(() => null);
      element.replaceWith(reply?.ttl_ms != null ? keyCountdown(key, reply.ttl_ms) : !reply ? "unknown" : reply.found ? "never" : "0s (the key is gone)");
    }
}

/** @param {KeyRow} row */
function expiryCell({ key, ttl_ms, lease }) {
  return html("span", {}, ...ttl_ms ? [keyCountdown(labelOf(key), ttl_ms)] : [], ...lease ? [" ", leaseLink(lease, "lease")] : []);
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
  #permissions;
  #editor;
  #pager = new Pager("keys-pager");
  #listing = new Latest();
  /** What the list shows. */
  #place = { prefix: "", contains: "", start: "" };
  #listed = false;
  #key = "";

  /**
   * @param {UserPermissions} permissions
   * @param {Editor} editor
   */
  constructor(permissions, editor) {
    this.#permissions = permissions;
    this.#editor = editor;
    editor.onWrite = () => this.#listed && this.#list();
    refreshEndedCountdowns();
    $("open").hidden = false;
    $("open").onsubmit = guarded(() => {
      const label = labelOfTyped(control("key").value);
      control("key").value = "";
      router.go(label.endsWith("/") ? addressOf("keys", { prefix: label }) : addressOfKey(label));
    });
    $("search").onsubmit = guarded(() => {
      this.#listed = false;
      router.go(addressOf("keys", { prefix: labelOfTyped(control("prefix").value), contains: labelOfTyped(control("name-part").value) }));
    });
    $("new-key").onclick = () => router.go(addressOf("keys", { ...this.#place, create: "1" }));
    $("create").onsubmit = guarded(async () => {
      const key = labelOfTyped(control("new-name").value);
      router.go(addressOfKey(key));
      if ((await call({ op: "GET", key: keyOf(key) })).found) notice(`${shortened(key, 80)} already exists, so the editor shows its value.`);
    });
  }

  /** @param {URLSearchParams} parameters */
  enter(parameters) {
    const [prefix, contains, key] = ["prefix", "contains", "key"].map(name => labelOf(keyOf(parameters.get(name) ?? "")));
    const [start, create] = ["start", "create"].map(name => parameters.get(name) ?? "");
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
    if (create) Object.assign(control("new-name"), { value: fieldTextOf(folderOf(prefix)) }).focus();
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
    control("prefix").value = fieldTextOf(prefix);
    control("name-part").value = fieldTextOf(contains);
    this.#drawCrumbs();
    $("keys").setAttribute("aria-busy", "true");
    try {
      await this.#permissions.known();
      if (!this.#permissions.covers(prefix)) await this.#permissions.learn(prefix);
      signal.throwIfAborted();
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
      // The role has lost a prefix, which must no longer be offered.
      if (refusedWith(error, "UNAUTHORIZED") && this.#permissions.covers(prefix)) await this.#permissions.relearn().catch(() => {});
      if (signal.aborted) return;
      $("keys").replaceChildren(...refusedWith(error, "UNAUTHORIZED") ? this.#readablePrefixes() : [problem(error)]);
      patch($("keys-pager"));
    }
    $("keys").removeAttribute("aria-busy");
  }

  #readablePrefixes() {
    const rows = this.#permissions.prefixes.filter(Boolean).map(prefix =>
      ({ cells: [html("a", { class: "mono folder", href: addressOf("keys", { prefix }) }, prefix)] }));
    return [html("p", { class: "hint" }, "Your role may not list all of these keys. Enter a prefix that your role may read."),
      rows.length ? table([["Known prefixes of your role"]], rows, "records") : ""];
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
    const { prefix, contains, start } = this.#place, depth = folderOf(prefix).length;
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
    const nothing = contains ? `No match${next === null ? "" : " so far"}.` :
      start ? "There are no further keys." : prefix ? "No key has this prefix." : "The store has no keys.";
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
