// SPDX-License-Identifier: MPL-2.0
// keys: finds, shows and changes keys. Bytes are a string if they are UTF-8, else {base64}.

const bytesOf = data => typeof data === "string" ? new TextEncoder().encode(data) : Uint8Array.from(atob(data.base64), c => c.charCodeAt(0));
const hexOf = data => Array.from(bytesOf(data), byte => byte.toString(16).padStart(2, "0")).join(" ");
const labelOf = data => typeof data === "string" ? data : `(hex) ${hexOf(data)}`;
// A text area would turn a carriage return into a line feed.
const isText = data => typeof data === "string" && !/[\0-\x08\x0b-\x1f]/.test(data);

// Indents it token by token, since parsing would round large numbers.
function indentedJson(text) {
  JSON.parse(text);
  let depth = 0;
  const line = change => "\n" + "  ".repeat(Math.min(depth += change, 20));
  return text.replace(/"(?:[^"\\]|\\.)*"|\s+|[{}[\],:]/g, token =>
    "{[".includes(token) ? token + line(1) : "}]".includes(token) ? line(-1) + token :
      token === "," ? token + line(0) : token === ":" ? ": " : token.trim());
}

function textOf(data, form) {
  if (form === "hex") return hexOf(data);
  if (!isText(data)) throw new Error("This value is not plain text: only hex shows all of it.");
  return form === "JSON" && data ? indentedJson(data) : data;
}

function dataOf(text, form) {
  if (form === "JSON" && text) JSON.parse(text);
  if (form !== "hex") return text;
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 || /[^0-9a-f]/i.test(digits)) throw new Error("Hex needs two digits for each byte, such as 00 ff.");
  const data = { base64: btoa(digits.replace(/../g, pair => String.fromCharCode(parseInt(pair, 16)))) };
  const decoded = new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytesOf(data));
  return decoded.includes("\ufffd") ? data : decoded;
}

// `ttl_ms` is null for a permanent key, and undefined if the node is too old to report it.
function expiryOf({ ttl_ms, lease }) {
  return ttl_ms ? `, expires in ${figure(Math.ceil(ttl_ms / 1000))} s${lease ? ` with lease ${lease}` : ""}` : "";
}

function effectOnExpiry({ found, ttl_ms, lease }) {
  if (found && ttl_ms === undefined) return "If the key has a time to live or a lease, this edit removes it. Upgrade the cluster to keep it.";
  return lease ? `The key stays attached to lease ${lease}.` : ttl_ms ? "The key keeps its time to live." : "";
}

class KeyBrowser {
  #call;
  #asked;   // the newest GET
  #opened;  // the key, and the reply to its GET
  #draft;   // the value before the last typing; showing it in another form does not change it
  #form = "text";

  constructor(call, writes) {
    this.#call = call;
    for (const section of document.querySelectorAll(".keys")) section.hidden = false;
    $("set").hidden = $("delete").hidden = $("value").readOnly = !writes;
    $("search").onsubmit = guarded(() => this.search($("prefix").value));
    $("locks").onclick = guarded(() => this.search("lock/", true));
    $("open").onsubmit = guarded(() => this.#open($("key").value));
    $("key").oninput = () => { $("editor").hidden = true; };
    $("form").onchange = guarded(() => this.#opened && this.#showAs($("form").value));
    $("set").onclick = guarded(() => this.#propose("SET", this.#typed()));
    $("delete").onclick = guarded(() => this.#propose("DELETE"));
    $("cancel").onclick = () => $("compare").close();
    $("history").onclick = guarded(() => this.#history());
  }

  async search(prefix, locks = false) {
    const { items, more } = await this.#call({ op: "SCAN", prefix, limit: 100, keys_only: !locks });
    show("found", more ? `Showing the first ${items.length}; use a longer prefix to find others.` : `${items.length} found.`);
    $("keys").replaceChildren(...items.map(([key, value]) => listRow({ onclick: guarded(() => this.#open(key)) },
      labelOf(key), locks ? ` is held by ${labelOf(value).slice(0, 200)}` : "")));
  }

  async #open(key) {
    const asked = this.#asked = this.#call({ op: "GET", key, with_ttl: true }), reply = await asked;
    if (asked !== this.#asked) return;
    const { found, value, revision } = this.#opened = { ...reply, key };
    $("key").value = labelOf(key);
    $("editor").hidden = false;
    $("delete").disabled = !found;
    show("revision", found ? `revision ${revision}, ${figure(bytesOf(value).length)} bytes${expiryOf(reply)}` : "there is no such key");
    show("changes");
    this.#showAs(isText(value ?? "") ? "text" : "hex", value ?? "");
  }

  #typed() {
    return $("value").value === textOf(this.#draft, this.#form) ? this.#draft : dataOf($("value").value, this.#form);
  }

  #showAs(form, data) {
    $("form").value = this.#form;  // if the next lines throw
    data ??= this.#typed();
    $("value").value = textOf(data, form);
    this.#draft = data;
    $("form").value = this.#form = form;
  }

  #propose(op, value) {
    const { key, value: before, revision, ttl_ms } = this.#opened;
    const keep_ttl = op === "SET" && ttl_ms ? true : undefined;
    show("question", `${op === "SET" ? "Set" : "Delete"} ${labelOf(key).slice(0, 80)}?`);
    show("expiry", op === "SET" ? effectOnExpiry(this.#opened) : "");
    show("before", labelOf(before ?? "(no such key)"));
    show("after", labelOf(value ?? "(no such key)"));
    $("confirm").onclick = guarded(async () => {
      $("compare").close();
      notice(`Done, at revision ${(await this.#call({ op, key, value, if_revision: revision, keep_ttl })).revision}.`);
      await Promise.allSettled([this.#open(key), this.search($("prefix").value)]);  // it may not read all
    });
    $("compare").showModal();
  }

  async #history() {
    const opened = this.#opened, { from, changes, complete } = await this.#call({ op: "history", key: opened.key });
    if (opened !== this.#opened) return;
    show("changes", table(["revision", "change", "value"], changes.map(({ revision, event, value }) => [revision, event, labelOf(value ?? "").slice(0, 200)])),
      html("p", { class: "hint" }, `At most 20 changes since revision ${figure(from)}, where the logs begin.${complete ? "" : " In a long log, later ones may be missing."}`));
  }
}
