// SPDX-License-Identifier: MPL-2.0
// history: the earlier values of the key in the editor, each with its difference from the one before.

class KeyHistory {
  #key = "";
  #reading = new Latest();
  #restore;

  /** @param {(value: Bytes) => Promise<void>} restore Writes an earlier value to the open key. */
  constructor(restore) {
    this.#restore = restore;
    $("history").onclick = () => this.#load([]);
  }

  /**
   * Clears the list. The user must ask for the history, because a node may have to read its whole log.
   * @param {string} key A label.
   */
  open(key) {
    this.#key = key;
    this.#reading.renew();
    show("changes");
  }

  /** Reads the history again if the user has asked for it. */
  refresh() {
    if ($("changes").hasChildNodes()) this.#load([]);
  }

  /** @param {KeyChange[]} newer The changes that are already shown. */
  async #load(newer) {
    const signal = this.#reading.renew(), oldest = newer.at(-1);
    $("changes").replaceChildren(html("p", { class: "empty" }, "Reading the history …"));
    try {
      const { changes, more, complete, from } = await call({ op: "history", key: keyOf(this.#key), at: oldest && oldest.revision - 1, value_bytes: 128 << 10 }, signal);
      const all = newer.concat(changes);
      const retention = from > 1 ? " Earlier changes were compacted or not retained; `raftbus config set history` determines how much is kept." : "";
      const scope = withCode(`The history begins at revision ${Math.max(from, 1)}.${retention}`);
      $("changes").replaceChildren(...all.map((change, i) => this.#entry(change, all[i + 1], i === (newer.length && newer.length - 1))),
        more ? html("p", {}, html("button", { onclick: () => this.#load(all) }, "Older changes")) :
          html("p", { class: "hint" }, all.length ? "" : "No change of this key is known. ", ...scope),
        complete ? "" : html("p", { class: "hint" }, "The Raft logs could not be read completely, so some changes may be missing."));
    } catch (error) {
      if (!signal.aborted) $("changes").replaceChildren(problem(error));
    }
  }

  /**
   * @param {KeyChange} change
   * @param {KeyChange | undefined} older
   * @param {boolean} expanded
   */
  #entry(change, older, expanded) {
    const [before, after] = [older, change].map(each => each?.event === "set" ? each.value : null);
    const entry = html("details", { open: expanded ? "" : undefined }, html("summary", {}, html("b", {}, `Revision ${change.revision} `),
      html("span", { class: `tag ${after === null ? "down" : "entries"}` }, change.event), " ",
      html("span", { class: "mono hint" }, after === null ? "" : shortened(previewOf(startOf(after, 400)), 100))));
    entry.addEventListener("toggle", () => {
      const cut = [older, change].some(each => each && each.size > byteCount(each.value));
      const sizes = older && before !== null && after !== null && older.size !== change.size ?
        ` The size changed from ${plural(older.size, "byte")} to ${plural(change.size, "byte")}.` : "";
      const note = cut ? `Only the first 128 KiB are compared.${sizes}` : older ? "" : "No earlier value is loaded.";
      const ifEqual = cut ? "The values begin alike, but may differ after the compared part." : undefined;
      const compact = [before, after].every(value => value === null || isCompactJson(value));
      const [a, b] = [before, after].map(value => compact && value !== null ? layOutJson(String(value), true) : value);
      entry.append(before === null && after === null ? "" : diffView(a, b, ifEqual), hint(note), after === null ? "" : this.#actions(change));
    }, { once: true });
    return entry;
  }

  /** @param {KeyChange} change */
  #actions(change) {
    const whole = html("div");
    const showWhole = (/** @type {Bytes} */ value) => whole.replaceChildren(
      html("pre", { class: "diff", tabindex: 0 }, isText(value) ? String(value) : binaryLines(value).join("\n")));
    /** @type {(name: string, use: (value: Bytes) => unknown, style?: string) => HTMLElement} */
    const button = (name, use, style) => html("button", { class: style, onclick: guarded(async () => use(await this.#valueOf(change))) }, name);
    return html("div", {}, html("p", { class: "row" }, button("Show the whole value", showWhole),
      button("Download this value", value => download(this.#key, value)), button("Restore …", this.#restore, "writes")), whole);
  }

  /**
   * Returns the value without the cut of the list. Throws if the user opens another key meanwhile.
   * @param {KeyChange} change
   */
  async #valueOf({ value, size, revision }) {
    if (byteCount(value) === size) return value;
    /** @type {KeyChange | undefined} */
    const again = (await call({ op: "history", key: keyOf(this.#key), at: revision }, this.#reading.signal)).changes[0];
    if (again?.revision !== revision) throw new Error(`Revision ${revision} is no longer in the history.`);
    if (byteCount(again.value) < size) throw new Error("A login provides at most 1 MiB of an earlier value. Use raftbus page for this value.");
    return again.value;
  }
}
