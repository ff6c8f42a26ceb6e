// SPDX-License-Identifier: MPL-2.0
// leases: the view of leases and locks. It reads one page of each again and again while it is shown.

const LOCK_PREFIX = "lock/", LEASES_EVERY_MS = 2_000;

/** @type {(lease: string, text: string) => HTMLElement} */
const leaseLink = (lease, text) => html("a", { href: addressOf("leases", { lease }), title: `Lease ${lease}` }, text);

/**
 * Returns a lease ID as etcdctl prints it.
 * @param {string} lease
 */
const leaseHex = lease => BigInt(lease).toString(16).padStart(16, "0");

/**
 * Returns the decimal form of an ID. An ID with a letter or a leading zero is hex.
 * @param {string} text
 */
const decimalLease = text => /^(0x)?[0-9a-f]{1,16}$/i.test(text) && /^0|[a-f]/i.test(text) ? String(BigInt(`0x${text.replace(/^0x/i, "")}`)) : text;

/**
 * Returns the value of a contender's key, or its lease if the value is empty.
 * @param {{preview?: Bytes, lease?: string | null}} row
 */
const contenderName = ({ preview, lease }) => previewOf(preview ?? "") || (lease ? `lease ${leaseHex(lease)}` : "unnamed");

/**
 * Outside the folder of locks, a lock's keys have no values. An election and a service registry have keys of the same form, with values.
 * @param {LockRow} row
 */
const isLock = ({ name, holders, waiters = [] }) => labelOf(name).startsWith(LOCK_PREFIX) || [...holders, ...waiters].every(({ size }) => size === 0);

/** @param {KeyRow} row */
const contenderLink = row => html("a", { class: "mono", href: addressOfKey(labelOf(row.key)) }, contenderName(row));

/** @type {(rows: KeyRow[], more?: boolean) => HTMLElement} */
const contenderList = (rows, more) =>
  html("div", {}, ...rows.map(row => html("div", {}, contenderLink(row))), more ? hint("and more") : rows.length ? "" : hint("none"));

/**
 * Shows queues that need not be locks, so it names no holder and offers no release.
 * @param {LockRow[]} queues
 */
function drawOtherQueues(queues) {
  $("other-queues").hidden = !queues.length;
  patch($("queues"), table([["Prefix"], ["Values, oldest first"]], queues.map(({ name, holders, waiters = [], more_waiters }) => ({
    cells: [html("a", { class: "mono", href: addressOf("keys", { prefix: labelOf(name) }) }, shortened(labelOf(name), 300)),
      contenderList([...holders, ...waiters], more_waiters)],
  })), "records"));
}

/** @implements {View} */
class LeasesView {
  #permissions;
  #cluster;
  #reading = new Latest();
  #pagers = { locks: new Pager("locks-pager"), leases: new Pager("leases-pager") };
  /** The starts of the pages of locks, of leases and of the selected lease's keys; and that lease. */
  #place = { locks: "", after: "", start: "", lease: "" };

  /**
   * @param {UserPermissions} permissions
   * @param {ClusterState} cluster
   */
  constructor(permissions, cluster) {
    this.#permissions = permissions;
    this.#cluster = cluster;
    $("scope").onsubmit = guarded(async () => {
      const name = labelOfTyped(control("scope-prefix").value);
      if (!await permissions.learn(name)) throw new Error(`Your role may not read the prefix ${shortened(name, 80)}.`);
      control("scope-prefix").value = "";
      if (router.current === "leases") this.#poll();
    });
  }

  get #writes() { return this.#permissions.writes; }

  /** @param {URLSearchParams} parameters */
  enter(parameters) {
    const [locks, after, start] = ["locks", "after", "start"].map(name => parameters.get(name) ?? "");
    const lease = decimalLease(parameters.get("lease") ?? "");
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
      const parts = await this.#permissions.known().then(read).catch(error => [problem(error)]);
      if (!signal.aborted) patch($(id), ...parts);
    };
    for (; !signal.aborted; await delay(LEASES_EVERY_MS)) {
      if (document.hidden) continue;
      if (this.#place.lease) await refresh("lease", () => this.#lease(signal));
      await refresh("locks", () => this.#permittedLocks(signal));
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
  async #permittedLocks(signal) {
    try {
      return await this.#locks(signal);
    } catch (error) {
      if (!refusedWith(error, "UNAUTHORIZED")) throw error;
      await this.#permissions.relearn();
      return this.#locks(signal);
    }
  }

  /** @param {AbortSignal} signal */
  async #locks(signal) {
    const { prefixes, readsAll } = this.#permissions;
    $("scope").hidden = readsAll;
    show("scope-note", `Your role may read only some prefixes. Locks and keys are shown for: ${prefixes.join(", ") || "none yet"}.`);
    /** @type {{locks: LockRow[], next: Bytes | null, complete: boolean}} */
    const { locks: found, next, complete } = await call({ op: "locks", prefixes: prefixes.map(keyOf), start: keyOf(this.#place.locks) }, signal);
    const locks = found.filter(isLock), certain = complete && readsAll && !this.#place.locks && !found.length;
    drawOtherQueues(found.filter(row => !isLock(row)));
    this.#pagers.locks.draw(complete ? [] : ["Not all leases could be searched, so queued locks outside lock/ may be missing."],
      this.#place.locks, next === null ? null : labelOf(next), start => this.#address({ locks: start }));
    if (!locks.length) return [html("p", { class: "empty" }, certain ? "No lock is held." : "No lock was found.")];
    const columns = [["Lock"], ["Holder"], ["Waiters"], ["Expires in", "expiry"], ...this.#writes ? [["Action", "action"]] : []];
    return [table(columns, locks.flatMap(lock => this.#lockRows(lock)).map(cells => ({ cells: cells.slice(0, columns.length) })), "records")];
  }

  /**
   * Returns the cells of a row for each holder. The last row also lists the waiters.
   * @param {LockRow} lock
   */
  #lockRows({ name, by_prefix, holders, waiters, more_holders, more_waiters }) {
    const label = labelOf(name), shown = label.startsWith(LOCK_PREFIX) && !by_prefix ? label.slice(LOCK_PREFIX.length) || label : label;
    const link = () => html("a", { class: "mono", href: by_prefix ? addressOf("keys", { prefix: label }) : addressOfKey(label) }, shortened(shown, 300));
    const waiting = waiters ? contenderList(waiters, more_waiters) : this.#watchingWaiters(label);
    if (!holders.length) return [[link(), hint("none"), waiting, "", ""]];
    return holders.map((holder, index) => {
      const isLast = index === holders.length - 1;
      return [link(), contenderList([holder], isLast && more_holders), isLast ? waiting : "", holder.ttl_ms === null ? "never" : expiryCell(holder),
        this.#button("Release …", () => this.#release(label, labelOf(holder.key)))];
    });
  }

  /**
   * The waiters of a plain lock have no keys. The nodes report them, but only to a user who may trace.
   * @param {string} label
   */
  #watchingWaiters(label) {
    const REPORTED_BYTES_MAX = 128, { frame, trouble } = this.#cluster, all = frame?.busiest?.waiters;
    if (!all || trouble || byteCount(keyOf(label)) > REPORTED_BYTES_MAX) return hint("unknown");
    const waiters = all.filter(({ lock }) => labelOf(lock) === label)
      .map(row => html("div", { class: "mono" }, [programText(row), row.client].filter(Boolean).join(" · ") || "unnamed"));
    return html("div", {}, ...waiters.length ? waiters : [hint("none")]);
  }

  /** @param {AbortSignal} signal */
  async #leases(signal) {
    /** @type {{leases: LeaseRow[], more: boolean}} */
    const { leases, more } = await call({ op: "LEASES", after: this.#place.after || undefined }, signal);
    this.#pagers.leases.draw([], this.#place.after, more ? leases[leases.length - 1].lease : null, after => this.#address({ after }));
    if (!leases.length) return [html("p", { class: "empty" }, "No lease is visible to you.")];
    const columns = [["Lease"], ["In hex", "extra"], ["Owner", "extra"], ["Keys", "number"], ["TTL", "number extra"], ["Expires in", "expiry"], ...this.#writes ? [["Action", "action"]] : []];
    return [table(columns, leases.map(row => ({
      current: row.lease === this.#place.lease,
      cells: [html("a", { class: "mono", href: this.#address({ lease: row.lease, start: "" }) }, row.lease), html("span", { class: "mono" }, leaseHex(row.lease)),
        row.owner ?? "–", figure(row.keys), durationText(row.ttl_ms), countdown(row.left_ms), this.#button("Revoke …", () => this.#revoke(row))].slice(0, columns.length),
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
      const { labels, more } = await this.#keysOf(lease, start, signal);
      const links = labels.map(key => ({ cells: [html("a", { class: "mono", href: addressOfKey(key) }, shortened(key, 300))] }));
      return [title, facts, links.length ? table([["Key"]], links, "records") : "",
        !start && !more && labels.length < row.keys && !this.#permissions.readsAll ? hint("The other keys are outside the prefixes that are shown.") : "",
        more ? html("p", {}, html("a", { class: "button", href: this.#address({ start: `${labels.at(-1)}‹00›` }) }, "Next keys")) : ""];
    } catch (error) {
      return [title, facts, problem(error)];
    }
  }

  /**
   * Returns a page of a lease's keys, among the readable prefixes.
   * @param {string} lease
   * @param {string} start
   * @param {AbortSignal} signal
   */
  async #keysOf(lease, start, signal) {
    const { prefixes } = this.#permissions, labels = [];
    for (const prefix of prefixes.slice(Math.max(0, prefixes.findIndex(each => start.startsWith(each))))) {
      /** @type {{keys?: Bytes[], more: boolean}} */
      const { keys = [], more } = await call({ op: "LEASES", lease, prefix: keyOf(prefix), start: keyOf(start.startsWith(prefix) ? start : prefix) }, signal);
      labels.push(...keys.map(labelOf));
      if (more) return { labels, more };
    }
    return { labels, more: false };
  }

  /**
   * A holder renews its lock by writing the key, so the condition is the value and not the revision.
   * @param {string} name
   * @param {string} label The holder's key.
   */
  async #release(name, label) {
    /** @type {KeyReply} */
    const { value, lease } = await call({ op: "GET", key: keyOf(label), with_ttl: true });
    if (value === null) return notice("Nothing was changed: that client no longer holds the lock.");
    if (!await confirmed(`Release ${shortened(name, 80)}?`, "Release", [html("p", {}, "The holder is ", html("code", {}, shortened(contenderName({ preview: value, lease }), 300)), "."),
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
