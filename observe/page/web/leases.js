// SPDX-License-Identifier: MPL-2.0
// leases: the view of leases and locks. It reads one page of each again and again while it is shown.

const LOCK_PREFIX = "lock/", LEASES_EVERY_MS = 2_000;

/** @type {(lease: string, text: string) => HTMLElement} */
const leaseLink = (lease, text) => html("a", { href: addressOf("leases", { lease }), title: `Lease ${lease}` }, text);

/** @implements {View} */
class LeasesView {
  #writes;
  #reading = new Latest();
  #pagers = { locks: new Pager("locks-pager"), leases: new Pager("leases-pager") };
  /** The starts of the pages of locks, of leases and of the selected lease's keys; and that lease. */
  #place = { locks: "", after: "", start: "", lease: "" };

  /** @param {boolean} writes */
  constructor(writes) { this.#writes = writes; }

  /** @param {URLSearchParams} parameters */
  enter(parameters) {
    const [locks, after, start, lease] = ["locks", "after", "start", "lease"].map(name => parameters.get(name) ?? "");
    if (lease !== this.#place.lease) patch($("lease"));
    this.#place = { locks, after, start, lease };
    $("lease").hidden = !lease;
    if (lease) scrollTo(0, 0);
    this.#poll();
  }

  leave() { this.#reading.renew(); }

  async #poll() {
    const signal = this.#reading.renew();
    /** @type {(id: string, read: () => Promise<Child[]>) => Promise<void>} */
    const refresh = async (id, read) => {
      const parts = await read().catch(error => [problem(error)]);
      if (!signal.aborted) patch($(id), ...parts);
    };
    for (; !signal.aborted; await delay(LEASES_EVERY_MS)) {
      if (document.hidden) continue;
      if (this.#place.lease) await refresh("lease", () => this.#lease(signal));
      await refresh("locks", () => this.#locks(signal));
      await refresh("leases", () => this.#leases(signal));
    }
  }

  /** @param {Record<string, string>} changes */
  #address(changes) { return addressOf("leases", { ...this.#place, ...changes }); }

  /**
   * @param {string} name
   * @param {() => Promise<void>} action
   */
  #button(name, action) { return this.#writes ? html("button", { class: "danger", onclick: guarded(action) }, name) : ""; }

  /** @param {AbortSignal} signal */
  async #locks(signal) {
    /** @type {Listing<KeyRow>} */
    const { rows, next } = await call({ op: "list", prefix: LOCK_PREFIX, flat: true, start: keyOf(this.#place.locks) }, signal);
    this.#pagers.locks.draw([], this.#place.locks, next === null ? null : labelOf(next), locks => this.#address({ locks }));
    if (!rows.length) return [html("p", { class: "empty" }, "No lock is held.")];
    const columns = [["Lock"], ["Holder"], ["Expires in", "expiry"], ...this.#writes ? [["Action", "action"]] : []];
    return [table(columns, rows.map(row => {
      const key = labelOf(row.key), holder = previewOf(row.preview ?? "");
      return { cells: [html("a", { class: "mono", href: addressOfKey(key) }, shortened(key.slice(LOCK_PREFIX.length), 300) || key),
        html("span", { class: "mono", title: holder }, holder), row.ttl_ms === null ? "never" : expiryCell(row),
        this.#button("Release …", () => this.#release(key))].slice(0, columns.length) };
    }), "records")];
  }

  /** @param {AbortSignal} signal */
  async #leases(signal) {
    /** @type {{leases: LeaseRow[], more: boolean}} */
    const { leases, more } = await call({ op: "LEASES", after: this.#place.after || undefined }, signal);
    this.#pagers.leases.draw([], this.#place.after, more ? leases[leases.length - 1].lease : null, after => this.#address({ after }));
    if (!leases.length) return [html("p", { class: "empty" }, "No lease is visible to you.")];
    const columns = [["Lease"], ["Owner", "extra"], ["Keys", "number"], ["TTL", "number extra"], ["Expires in", "expiry"], ...this.#writes ? [["Action", "action"]] : []];
    return [table(columns, leases.map(row => ({
      current: row.lease === this.#place.lease,
      cells: [html("a", { class: "mono", href: this.#address({ lease: row.lease, start: "" }) }, row.lease), row.owner ?? "–", figure(row.keys),
        durationText(row.ttl_ms), countdown(row.left_ms), this.#button("Revoke …", () => this.#revoke(row))].slice(0, columns.length),
    })), "records")];
  }

  /** @param {AbortSignal} signal */
  async #lease(signal) {
    const { lease, start } = this.#place;
    /** @type {LeaseRow | undefined} */
    const row = (await call({ op: "LEASES", lease }, signal)).leases[0];
    const title = html("div", { class: "row title" }, html("h2", {}, `Lease ${lease}`),
      html("a", { class: "button end", href: this.#address({ lease: "", start: "" }) }, "Close"));
    if (!row) return [title, html("p", {}, "This lease has ended, or your role may not see it.")];
    const facts = html("p", { class: "row" }, hint(`The lease has ${plural(row.keys, "key")} and a TTL of ${durationText(row.ttl_ms)}. `,
      "It expires in ", countdown(row.left_ms), "."), this.#button("Revoke …", () => this.#revoke(row)));
    try {
      /** @type {{keys?: Bytes[], more: boolean}} */
      const { keys = [], more } = await call({ op: "LEASES", lease, start: keyOf(start) }, signal), labels = keys.map(labelOf);
      const links = labels.map(key => ({ cells: [html("a", { class: "mono", href: addressOfKey(key) }, shortened(key, 300))] }));
      return [title, facts, links.length ? table([["Key"]], links, "records") : "",
        more ? html("p", {}, html("a", { class: "button", href: this.#address({ start: `${labels.at(-1)}\\x00` }) }, "Next keys")) : ""];
    } catch (error) {
      return [title, facts, problem(error)];
    }
  }

  /**
   * A holder renews its lock by writing the key, so the condition is the value and not the revision.
   * @param {string} label
   */
  async #release(label) {
    /** @type {KeyReply} */
    const { value } = await call({ op: "GET", key: keyOf(label) });
    if (value === null) return notice("The lock is no longer held.");
    if (!await confirmed(`Release ${shortened(label, 80)}?`, "Release", [html("p", {}, "The holder is ", html("code", {}, shortened(previewOf(value), 300)), "."),
      "Another client can then acquire the lock, while the holder may still be working."])) return;
    try {
      notice(`Done, at revision ${(await call({ op: "DELETE", key: keyOf(label), if_value: value })).revision}.`);
    } catch (error) {
      if (!refusedWith(error, "CONDITION_FAILED")) throw error;
      notice("Nothing was changed: that client no longer holds the lock.");
    }
    if (router.current === "leases") this.#poll();
  }

  /** @param {LeaseRow} row */
  async #revoke({ lease, keys }) {
    if (!await confirmed(`Revoke lease ${lease}?`, "Revoke", [`The lease ends, and all its keys are deleted. It has ${plural(keys, "key")} now.`])) return;
    const { revision, deleted } = await call({ op: "REVOKE", lease });
    notice(`Done, at revision ${revision}: ${plural(deleted, "key")} deleted.`);
    if (router.current === "leases") this.#poll();
  }
}
