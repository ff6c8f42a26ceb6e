// SPDX-License-Identifier: MPL-2.0
// editor: shows and changes one key. Every write is conditional on the revision that the user saw.

/** A text area is too slow for longer values, so the editor shows only their start. */
const EDITABLE_BYTES_MAX = { text: 1 << 20, binary: 128 << 10 }, SHOWN_BYTES = 16 << 10;

/** @param {Bytes} data */
const isEditable = data => byteCount(data) <= EDITABLE_BYTES_MAX[isText(data) ? "text" : "binary"];

/**
 * Returns the value, or its start if the value is too large to edit.
 * @param {Bytes} data
 * @returns {Bytes}
 */
const shownPart = data => isEditable(data) ? data :
  typeof data === "string" ? data.slice(0, SHOWN_BYTES) : { base64: data.base64.slice(0, 4 * Math.floor(SHOWN_BYTES / 3)) };

/**
 * Returns the fields of a SET for the chosen expiry, and a sentence about their effect.
 * @param {KeyReply} stored
 * @returns {[Record<string, unknown>, string]}
 */
function chosenExpiry({ found, ttl_ms, lease }) {
  const leaves = lease ? `The key is detached from lease ${lease}. ` : "";
  switch (control("expiry").value) {
    case "ttl": {
      const ms = Math.round(1000 * Number(control("ttl").value));
      if (!(ms >= 1 && ms < 2 ** 53)) throw new Error("The time to live must be a positive number of seconds.");
      return [{ ttl_ms: ms }, `${leaves}The key expires ${durationText(ms)} after this write.`];
    }
    case "keep":
      return [{ keep_ttl: true }, lease ? `The key stays attached to lease ${lease}.` : "The key keeps its time to live."];
    default:
      if (found && ttl_ms === undefined) return [{}, "If the key has a time to live or a lease, this edit removes it. Upgrade the cluster to keep it."];
      return [{}, ttl_ms ? `${leaves}The key no longer expires.` : ""];
  }
}

class Editor {
  #writes;
  #onWrite;
  #reading = new Latest();
  #history = new KeyHistory();
  #key = "";
  /** @type {KeyReply | null} The state of the key on which the next write depends. */
  #stored = null;
  /** @type {Bytes} The value before the last typing. Showing the value in another form does not change it. */
  #draft = "";
  /** @type {ValueForm} */
  #form = "Text";
  /** @type {Map<string, {stored: KeyReply, text: string, draft: Bytes, form: ValueForm}>} Unsaved edits of other keys. */
  #unsaved = new Map();

  /**
   * @param {boolean} writes
   * @param {() => void} onWrite
   */
  constructor(writes, onWrite) {
    this.#writes = writes;
    this.#onWrite = onWrite;
    $("set").onclick = guarded(() => this.#save());
    $("delete").onclick = guarded(() => this.#delete());
    $("download").onclick = () => this.#download();
    $("reload").onclick = guarded(async () => {
      if (!this.#edited() || await confirmed("Discard your edit?", "Discard", ["The editor then shows the stored value."])) await this.#load();
    });
    $("expiry").onchange = () => { $("ttl").hidden = control("expiry").value !== "ttl"; };
    addEventListener("beforeunload", event => { if (this.#edited() || this.#unsaved.size) event.preventDefault(); });
  }

  /** @param {string} key A label, or empty to close the editor. */
  open(key) {
    if (this.#stored && this.#edited())
      this.#unsaved.set(this.#key, { stored: this.#stored, text: control("value").value, draft: this.#draft, form: this.#form });
    this.#key = key;
    this.#stored = null;
    this.#reading.renew();
    this.#history.open(key);
    $("editor").hidden = $("past").hidden = true;
    show("key-problem");
    const unsaved = this.#unsaved.get(key);
    if (unsaved) {
      this.#unsaved.delete(key);
      this.#describe(unsaved.stored);
      this.#showAs(unsaved.form, unsaved.draft);
      control("value").value = unsaved.text;
      show("value-note", "This is your unsaved edit. Reload discards it.");
    } else if (key) this.#load();
  }

  /** @returns {Promise<KeyReply>} */
  #read() { return call({ op: "GET", key: keyOf(this.#key), with_ttl: true }, this.#reading.renew()); }

  async #load() {
    try {
      const stored = await this.#read(), value = shownPart(stored.value ?? "");
      show("key-problem");
      this.#describe(stored);
      this.#showAs(formOf(value), value);
    } catch (error) {
      if (!wasCancelled(error)) show("key-problem", problem(error));
    }
  }

  /** @param {KeyReply} stored */
  #describe(stored) {
    const { found, value, revision, ttl_ms, lease } = this.#stored = stored, editable = isEditable(value ?? "");
    $("editor").hidden = $("past").hidden = false;
    control("delete").disabled = control("download").disabled = !found;
    control("set").disabled = !editable;
    control("value").readOnly = !this.#writes || !editable;
    show("value-note", editable ? "" : "The value is too large to edit here, so only its start is shown. Download contains all of it.");
    $("revision").replaceChildren(...!found ? [`There is no such key.${this.#writes ? " Saving creates it." : ""}`] : [
      hint(`Revision ${revision}`), hint(sizeText(byteCount(value ?? ""))),
      ...ttl_ms ? [hint("Expires in ", countdown(ttl_ms))] : [], ...lease ? [leaseLink(lease, `Lease ${lease}`)] : []]);
    const choices = [...ttl_ms ? [["keep", lease ? "Keep the lease" : "Keep the TTL"]] : [], ["never", "No expiry"], ["ttl", "TTL in seconds"]];
    $("expiry").replaceChildren(...choices.map(([choice, text]) => html("option", { value: choice }, text)));
    $("ttl").hidden = true;
  }

  #edited() {
    const stored = this.#stored?.value ?? "";
    if (!this.#stored || control("value").readOnly) return false;
    return control("value").value !== textOf(this.#draft, this.#form) || JSON.stringify(this.#draft) !== JSON.stringify(stored);
  }

  /** Returns the value in the text area. JSON that was stored on one line stays on one line. */
  #typed() {
    const text = control("value").value;
    if (text === textOf(this.#draft, this.#form)) return this.#draft;
    const oneLine = this.#draft !== "" && !String(this.#draft).trim().includes("\n");
    if (this.#form === "JSON" && oneLine && isJson(text)) return layOutJson(text, false);
    return dataOf(text, this.#form);
  }

  /**
   * @param {ValueForm} form
   * @param {Bytes} data
   */
  #showAs(form, data) {
    control("value").value = textOf(data, form);
    [this.#draft, this.#form] = [data, form];
    patch($("forms"), ...segments(["Text", "JSON", "Hex"], form, other => this.#showAs(other, this.#typed())));
  }

  async #save() {
    if (!this.#stored) return;
    const value = this.#typed(), [expiry, effect] = chosenExpiry(this.#stored);
    const warnings = this.#form === "JSON" && !isJson(value) ? [html("p", { class: "banner impaired" }, "The new value is not valid JSON.")] : [];
    await this.#write("Save", { op: "SET", value, ...expiry }, [...warnings, diffView(this.#stored.value, value), effect]);
  }

  async #delete() {
    if (this.#stored) await this.#write("Delete", { op: "DELETE" }, [diffView(shownPart(this.#stored.value ?? ""), null)]);
  }

  /**
   * @param {string} verb
   * @param {Record<string, unknown>} request
   * @param {Child[]} consequences
   */
  async #write(verb, request, consequences) {
    const key = this.#key, seen = /** @type {KeyReply} */ (this.#stored);
    const safety = html("p", { class: "hint" }, "Nothing changes if somebody else has written the key since you opened it.");
    if (!await confirmed(`${verb} ${shortened(key, 80)}?`, verb, [...consequences, safety], request.op === "DELETE")) return;
    try {
      notice(`Done, at revision ${(await call({ ...request, key: keyOf(key), if_revision: seen.revision })).revision}.`);
    } catch (error) {
      if (key !== this.#key) throw error;
      if (refusedWith(error, "CONDITION_FAILED")) return this.#showConflict(seen);
      return show("key-problem", problem(error));
    }
    this.#unsaved.delete(key);
    if (key === this.#key) {
      this.#history.open(key);
      await this.#load();
    }
    this.#onWrite();
  }

  /**
   * Keeps the user's text, and makes the next write depend on the change that is shown.
   * @param {KeyReply} seen
   */
  async #showConflict(seen) {
    const stored = await this.#read(), [before, after] = [seen.value, stored.value].map(value => value === null ? null : shownPart(value));
    this.#describe(stored);
    show("key-problem", html("div", { class: "banner impaired", role: "alert" },
      html("b", {}, `Nothing was changed: ${stored.found ? "somebody else has written this key" : "the key was deleted or has expired"}.`),
      diffView(before, after), "Your text is still in the editor. Repeat the action to overwrite this change, or reload the key."));
  }

  #download() {
    const href = URL.createObjectURL(new Blob([bytesOf(this.#stored?.value ?? "")], { type: "application/octet-stream" }));
    html("a", { href, download: this.#key.slice(folderOf(this.#key).length, folderOf(this.#key).length + 100) || "value" }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
  }
}
