// SPDX-License-Identifier: MPL-2.0
// editor: shows and changes one key. Every write is conditional on the revision that the user saw.

/** A text area is too slow for longer values, so the editor shows only their start. */
const EDITABLE_BYTES_MAX = { text: 1 << 20, binary: 128 << 10 }, SHOWN_BYTES = 8 << 10;

/** @param {Bytes} data */
const isEditable = data =>
  isText(data) ? byteCount(data) <= EDITABLE_BYTES_MAX.text && !hasTooManyLines(String(data)) : byteCount(data) <= EDITABLE_BYTES_MAX.binary;

/**
 * Compares two stored values, or only their starts if one of them is too large to edit.
 * @param {Bytes | null} before Null for an absent key.
 * @param {Bytes | null} after
 * @returns {Child[]}
 */
function boundedDiff(before, after) {
  if (JSON.stringify(before) === JSON.stringify(after) || [before, after].every(value => isEditable(value ?? ""))) return [diffView(before, after)];
  const [a, b] = [before, after].map(value => value === null ? null : startOf(value, SHOWN_BYTES));
  return [diffView(a, b, "The values begin alike, but differ after the compared part."),
    html("p", { class: "hint" }, "The value is large, so only its start is compared.")];
}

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
      return [{}, ttl_ms ? `${leaves}The key no longer expires.` : "The key does not expire."];
  }
}

class Editor {
  /** It is called after each successful write. */
  onWrite = () => {};
  #permissions;
  #reading = new Latest();
  #history = new KeyHistory(value => this.#restore(value));
  #key = "";
  /** @type {KeyReply | null} The state of the key on which the next write depends. */
  #stored = null;
  /** @type {Bytes} The value before the last typing. Showing the value in another form does not change it. */
  #draft = "";
  /** @type {ValueForm} */
  #form = "Text";
  /** The expiry that the user has selected. While it is empty, the key keeps whichever expiry it has. */
  #expiry = "";
  /** Whether the text area has only the start of a large value, which must never become a draft. */
  #partial = false;
  /**
   * @type {Map<string, {stored: KeyReply, text: string, draft: Bytes, form: ValueForm, ending: string, expiry: string, ttl: string}>}
   * Unsaved edits of other keys.
   */
  #unsaved = new Map();
  /** @type {Set<string>} The keys with a write in progress. They cannot be edited meanwhile. */
  #pending = new Set();

  /** @param {UserPermissions} permissions */
  constructor(permissions) {
    this.#permissions = permissions;
    $("set").onclick = guarded(() => this.#save());
    $("delete").onclick = guarded(() => this.#delete());
    $("download").onclick = () => download(this.#key, this.#stored?.value ?? "");
    $("value").onpaste = event => this.#pasting(event.clipboardData?.getData("text/plain") ?? "");
    $("value").oninput = () => this.#showReadable();
    $("reload").onclick = guarded(async () => {
      if (!this.#edited() || await confirmed("Discard your edit?", "Discard", ["The editor then shows the stored value."])) await this.#load();
    });
    $("expiry").onchange = () => {
      this.#expiry = control("expiry").value;
      $("ttl").hidden = this.#expiry !== "ttl";
    };
    addEventListener("beforeunload", event => { if (this.unsavedKeys().length) event.preventDefault(); });
  }

  unsavedKeys() { return [...this.#unsaved.keys(), ...this.#edited() ? [this.#key] : []]; }

  discardAll() {
    this.#stored = null;
    this.#unsaved.clear();
  }

  /** @param {string} key A label, or empty to close the editor. */
  open(key) {
    if (this.#stored && this.#edited())
      this.#unsaved.set(this.#key, {
        stored: this.#stored, text: control("value").value, draft: this.#draft, form: this.#form, ending: control("ending").value,
        expiry: this.#expiry, ttl: control("ttl").value,
      });
    this.#key = key;
    this.#stored = null;
    this.#reading.renew();
    this.#history.open(key);
    $("editor").hidden = $("past").hidden = true;
    show("key-problem");
    const unsaved = this.#unsaved.get(key);
    if (unsaved) {
      this.#unsaved.delete(key);
      this.#expiry = unsaved.expiry;
      control("ttl").value = unsaved.ttl;
      this.#partial = false;
      this.#describe(unsaved.stored);
      this.#showAs(unsaved.form, unsaved.draft);
      control("value").value = unsaved.text;
      control("ending").value = unsaved.ending;
      this.#showReadable();
      show("value-note", "This is your unsaved edit. Reload discards it.");
    } else if (key) this.#load();
    this.#showProgress();
  }

  #showProgress() {
    $("editor").inert = $("past").inert = this.#pending.has(this.#key);
    show("progress", ...$("editor").inert ? ["The write is in progress …"] : []);
    const links = [...this.#unsaved.keys()].flatMap(key => [" ", html("a", { class: "mono", href: addressOfKey(key) }, shortened(key, 80))]);
    show("drafts", ...links.length ? ["Unsaved edits:", ...links] : []);
  }

  /** @returns {Promise<KeyReply>} */
  async #read() {
    const key = keyOf(this.#key), signal = this.#reading.renew();
    await this.#permissions.known().finally(() => signal.throwIfAborted());
    return call({ op: "GET", key, with_ttl: true }, signal);
  }

  /** An edit that the user makes before the reply arrives stays, and still depends on the revision that the user saw. */
  async #load() {
    const inputs = () => JSON.stringify(["value", "ending", "expiry", "ttl"].map(id => control(id).value)), before = inputs();
    try {
      const stored = await this.#read();
      if (inputs() !== before && this.#edited()) return show("value-note", "You have edited the value meanwhile, so it was not reloaded.");
      this.#showStored(stored);
      this.#history.refresh();
      show("key-problem");
    } catch (error) {
      if (!wasCancelled(error)) show("key-problem", problem(error), this.#stored ? "" : html("button", { onclick: () => this.#load() }, "Reload"));
    }
  }

  /**
   * Discards the user's edit.
   * @param {KeyReply} stored
   */
  #showStored(stored) {
    const value = stored.value ?? "", shown = isEditable(value) ? value : startOf(value, SHOWN_BYTES);
    this.#expiry = "";
    this.#partial = !isEditable(value);
    this.#describe(stored);
    this.#showAs(formOf(shown), shown);
  }

  /** @param {KeyReply} stored */
  #describe(stored) {
    const { found, value, revision, ttl_ms, lease } = this.#stored = stored, editable = !this.#partial, { writes } = this.#permissions;
    $("editor").hidden = $("past").hidden = false;
    control("delete").disabled = control("download").disabled = !found;
    control("set").disabled = !editable;
    control("value").readOnly = !writes || !editable;
    show("value-note", editable ? "" : "The value is too large to edit here, so only its start is shown. Download contains all of it.");
    $("revision").replaceChildren(...!found ? [`There is no such key.${writes ? " Saving creates it." : ""}`] : [
      hint(`Revision ${revision}`), hint(sizeText(byteCount(value ?? ""))),
      ...ttl_ms ? [hint("Expires in ", keyCountdown(this.#key, ttl_ms))] : [], ...lease ? [leaseLink(lease, `Lease ${lease}`)] : []]);
    const choices = [...ttl_ms ? [["keep", lease ? "Keep the lease" : "Keep the TTL"]] : [], ["never", "No expiry"], ["ttl", "TTL in seconds"]];
    $("expiry").replaceChildren(...choices.map(([choice, text]) => html("option", { value: choice }, text)));
    if (choices.some(([choice]) => choice === this.#expiry)) control("expiry").value = this.#expiry;
    $("ttl").hidden = this.#expiry !== "ttl";
  }

  #edited() {
    const stored = this.#stored?.value ?? "";
    if (!this.#stored || control("value").readOnly) return false;
    if (control("expiry").value !== (this.#stored.ttl_ms ? "keep" : "never")) return true;
    try {
      return JSON.stringify(this.#typed()) !== JSON.stringify(stored);
    } catch {
      return true;  // The text is not valid hex.
    }
  }

  get #crlf() { return control("ending").value === "CRLF"; }

  #showsDraft() {
    const text = control("value").value;
    return text === textOf(this.#draft, this.#form) && (this.#crlf === usesCrlf(this.#draft) || !text.includes("\n"));
  }

  /** Returns the bytes that the text area shows. A save stores exactly these. */
  #shown() { return dataOf(control("value").value, this.#form, this.#crlf); }

  /** Like #shown(), but without the indentation of the JSON form until the user types: a mere look is no edit. */
  #typed() { return this.#showsDraft() ? this.#draft : this.#shown(); }

  /**
   * A text area forgets the line endings of pasted text. They become those of the value, unless other lines remain.
   * @param {string} pasted
   */
  #pasting(pasted) {
    const { value, selectionStart, selectionEnd, readOnly } = control("value");
    if (readOnly || this.#form === "Hex" || !/[\r\n]/.test(pasted)) return;
    const ending = usesCrlf(pasted) ? "CRLF" : pasted.includes("\r") ? "mixed" : "LF";
    const rest = value.slice(0, selectionStart ?? 0) + value.slice(selectionEnd ?? 0);
    if (ending !== "mixed" && !rest.includes("\n")) control("ending").value = ending;
    if (ending !== control("ending").value)
      notice(`The pasted text has ${ending} line endings, but they will be saved as ${control("ending").value}. Hex can store any bytes.`);
  }

  /**
   * @param {ValueForm} form
   * @param {Bytes} data
   */
  #showAs(form, data) {
    control("value").value = textOf(data, form);
    [this.#draft, this.#form] = [data, form];
    control("ending").value = usesCrlf(data) ? "CRLF" : "LF";
    $("ending").hidden = form === "Hex";
    patch($("forms"), ...segments(["Text", "JSON", "Hex"], form, other => this.#switchTo(other)));
    this.#showReadable();
  }

  /** Shows the text within the bytes of the hex editor. The text is only displayed, so it never affects what is saved. */
  #showReadable() {
    $("readable").hidden = this.#form !== "Hex";
    if (this.#form !== "Hex") return;
    try {
      $("readable-text").replaceChildren(readableOf(this.#typed()));
    } catch (error) {
      $("readable-text").replaceChildren(hint(messageOf(error)));
    }
  }

  /** @param {ValueForm} form */
  #switchTo(form) {
    const data = this.#typed();
    if (form === "Hex" && byteCount(data) > EDITABLE_BYTES_MAX.binary)
      throw new Error(`Hex shows at most ${sizeText(EDITABLE_BYTES_MAX.binary)}. Download the value to inspect its bytes.`);
    if (hasTooManyLines(textOf(data, form))) throw new Error(`As ${form}, this value exceeds the editor's ${plural(EDITABLE_LINES_MAX, "line")}.`);
    this.#showAs(form, data);
  }

  async #save() {
    if (!this.#stored) return;
    const value = this.#shown(), [expiry, effect] = chosenExpiry(this.#stored);
    const expectsJson = this.#form === "JSON" || isJsonDocument(this.#stored.value ?? "");
    const warnings = expectsJson && !isJson(value) ? [html("p", { class: "banner impaired" }, "The new value is not valid JSON.")] : [];
    await this.#write("Save", { op: "SET", value, ...expiry }, [...warnings, ...boundedDiff(this.#stored.value, value), effect]);
  }

  /** @param {Bytes} value An earlier value of the key. */
  async #restore(value) {
    if (!this.#stored) return;
    const [expiry, effect] = chosenExpiry(this.#stored), loss = this.#edited() ? ["Your unsaved edit is discarded."] : [];
    await this.#write("Restore", { op: "SET", value, ...expiry }, [...boundedDiff(this.#stored.value, value), effect, ...loss]);
  }

  async #delete() {
    if (this.#stored) await this.#write("Delete", { op: "DELETE" }, boundedDiff(this.#stored.value ?? "", null));
  }

  /**
   * @param {string} verb
   * @param {Record<string, unknown>} request
   * @param {Child[]} consequences
   */
  async #write(verb, request, consequences) {
    const key = this.#key, seen = /** @type {KeyReply} */ (this.#stored);
    const safety = html("p", { class: "hint" }, "Nothing changes if the key has been written since you opened it.");
    if (!await confirmed(`${verb} ${shortened(key, 80)}?`, verb, [...consequences, safety], request.op === "DELETE")) return;
    this.#pending.add(key);
    show("key-problem");
    this.#showProgress();
    try {
      await this.#send(key, request, seen);
    } finally {
      this.#pending.delete(key);
      this.#showProgress();
    }
  }

  /**
   * The user may open another key before the reply arrives.
   * @param {string} key
   * @param {Record<string, unknown>} request
   * @param {KeyReply} seen
   */
  async #send(key, request, seen) {
    try {
      notice(`Done, at revision ${(await call({ ...request, key: keyOf(key), if_revision: seen.revision })).revision}.`);
    } catch (error) {
      if (key !== this.#key) return notice(`${shortened(key, 80)}: ${messageOf(error)}`);
      if (refusedWith(error, "CONDITION_FAILED")) return this.#showConflict(seen, request.value ?? null);
      return show("key-problem", problem(error));
    }
    this.#unsaved.delete(key);
    if (key === this.#key) {
      this.#history.open(key);
      await this.#load();
    }
    this.onWrite();
  }

  /**
   * Keeps the user's edit, and makes the next write depend on the change that is shown.
   * The writer is unknown: it can be this page, if the reply to an earlier attempt was lost.
   * @param {KeyReply} seen
   * @param {unknown} wanted The value that the write would have left.
   */
  async #showConflict(seen, wanted) {
    const stored = await this.#read(), edited = this.#edited();
    if (edited) this.#describe(stored);
    else this.#showStored(stored);
    this.#history.refresh();
    const advice = JSON.stringify(stored.value ?? null) === JSON.stringify(wanted) ?
      "That is the change that you asked for, so an earlier attempt may have succeeded." :
      `${edited ? "Your text is still in the editor. " : ""}Repeat the action to overwrite this change, or reload the key.`;
    show("key-problem", html("div", { class: "banner impaired", role: "alert" },
      html("b", {}, `The key ${stored.found ? "has been written" : "was deleted or has expired"} since you opened it.`),
      ...boundedDiff(seen.value, stored.value), seen.ttl_ms && !stored.ttl_ms ? "The key's earlier TTL or lease no longer applies. " : "", advice));
  }
}
