// SPDX-License-Identifier: MPL-2.0
// What a person does in the web UI's views of keys, leases and locks.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { confirm, enter, examine, follow, importKeys, page, press, raftbus, sees } from "./page_browser.mjs";

const row = (list, text) => page.locator(`${list} tr`, { hasText: text });

export async function openKey(key) {
  await enter("#key", key);
  await sees("#key-name", key.slice(0, 50));
}

export async function save(text) {
  await page.fill("#value", text);
  await press("Save …");
  await confirm();
}

export async function browsing() {
  const users = Array.from({ length: 200 }, (_, i) => ({ key: `shop/users/${1000 + i}`, value: `{"name":"user ${i}"}` }));
  importKeys([...users, { key: "shop/motd", value: "Welcome", ttl_ms: 7_200_000 }, { key: "shop/zones/eu", value: "on" },
    { key: { base64: btoa("shop/\xff\n") }, value: { base64: btoa("\xff\0") } },
    { key: `shop/${"long".repeat(1000)}`, value: "" }, { key: "shop/blob", value: "\0".repeat(200_000) }]);
  await follow("Keys");
  await sees("#keys tr", /shop\/.*205 keys/);
  await follow("shop/");
  await sees("#keys tr", /users\/.*200 keys/);
  await sees("#keys tr", /motd.*Welcome.*7 B.*(2h|1h 59m)/);
  await examine("keys");

  await follow("‹ff›‹0a›");
  await sees("#revision", "2 B");
  assert.equal(await page.inputValue("#value"), "ff 00");
  await follow("blob");
  await sees("#value-note", "too large to edit");
  const [download] = await Promise.all([page.waitForEvent("download"), press("Download")]);
  assert.equal(readFileSync(await download.path()).length, 200_000);
  await follow("Close");

  await follow("users/");
  await sees("#keys", "1049");
  await press("Next");
  await sees("#keys", "1099");
  await press("Previous");
  await sees("#keys", "1000");
  await page.goBack();
  await page.reload();
  await sees("#keys tr:nth-child(2)", "1050");
  await press("Previous");
  await sees("#keys", "1000");
  await follow("All keys");
  await sees("#keys", "shop/");
  await enter("#name-part", "s/117");
  await sees("#keys-pager", /10 found in 20\d keys/);
}

export async function editing() {
  const key = "config/<b id=bold>k</b>", json = n => `{"big":12345678901234567890,"replicas":${n},"tags":[]}`;
  raftbus("set", key, key);
  raftbus("set", key, json(2));
  await openKey(key);
  await sees("#revision:visible", "Revision");
  await press("JSON");
  assert.equal(await page.inputValue("#value"), '{\n  "big": 12345678901234567890,\n  "replicas": 2,\n  "tags": []\n}');
  await press("Text");
  assert.equal(await page.inputValue("#value"), json(2));

  const lease = raftbus("lease", "grant", "1h").trim();
  raftbus("set", key, json(3), "--lease", lease);
  await save(json(5));
  await sees("#key-problem", /has been written.*- .*"replicas":2,.*\+ .*"replicas":3/);
  assert.equal(raftbus("get", key), json(3));
  await follow("Overview");
  await page.goBack();
  await sees("#value-note", "unsaved edit");
  await press("Save …");
  await sees("#compare", `stays attached to lease ${lease}`);
  if (process.env.RAFTBUS_SCREENSHOTS) await examine("save");
  await confirm();
  await sees("#keys", "lease");
  await sees("#notice", "Done, at revision");
  assert.equal(raftbus("get", key), json(5));

  await press("Load the history");
  await sees("#changes .added", '"replicas": 5');
  await sees("#changes", /:5,.*:3,.*:2,.*<b id/);
  assert.equal(await page.locator("#bold").count(), 0);
  await examine("editor");

  await press("New key");
  await enter("#new-name", "config/bytes");
  await sees("#revision", "no such key");
  await press("Hex");
  await page.selectOption("#expiry", "ttl");
  await page.fill("#ttl", "3600");
  await save("ff 00");
  await sees("#revision", /2 B.*Expires in/);
  assert.equal(raftbus("get", "config/bytes"), "\xff\0");
  await press("Delete …");
  await press("Cancel");
  assert.equal(raftbus("get", "config/bytes"), "\xff\0");
  await press("Delete …");
  await confirm();
  await sees("#revision", "no such key");
  return { key, lease };
}

export async function keepingTheExpiry() {
  raftbus("set", "edit/ttl", "first");
  await openKey("edit/ttl");
  await sees("#revision", "5 B");
  await page.selectOption("#expiry", "ttl");
  await page.fill("#ttl", "600");
  raftbus("set", "edit/ttl", "second");
  await save("mine");
  await sees("#key-problem", "has been written");
  assert.equal(await page.inputValue("#expiry"), "ttl");
  await page.fill("#value", "second");  // Only the expiry now differs from the stored key.
  await follow("Overview");
  await page.goBack();
  await sees("#value-note", "unsaved edit");
  await press("Save …");
  await sees("#compare", "expires 10m after");
  await confirm();
  await sees("#revision", "Expires in");
}

export async function keepingTheBytes() {
  const json = name => `{"pad": "${"x".repeat(2100)}", "${name}": 1, "b": [1, 2]}\n`;
  raftbus("set", "edit/json", json("y"));
  await openKey("edit/json");
  await sees("#revision", "KiB");
  await page.fill("#value", (await page.inputValue("#value")).replace('"y"', '"z"'));
  await press("Save …");
  const marks = await page.locator("#compare mark").allTextContents();
  await Promise.all([page.waitForResponse(response => response.request().postData()?.includes('"SET"')), confirm()]);
  assert.equal(raftbus("get", "edit/json"), json("z"));
  assert.deepEqual(marks, ["y", "z"]);
}

export async function binaryValues() {
  const markup = "<b id=bold>x</b>";
  const object = name => `k8s\0\n\x0f\n\x02v1\x12\tConfigMap\x12\xff\n\x04${name}\x1a\0caf\xc3\xa9\0${markup}\xe2\x80\xae\r\n\0`;
  const hex = binary => Buffer.from(binary, "latin1").toString("hex");
  for (const key of ["registry/x", "lock/binary"]) importKeys([{ key, value: { base64: btoa(object("shop")) } }]);
  await follow("Leases and locks");
  await sees("#locks", "v1··ConfigMap");
  await follow("Keys");
  await follow("registry/");
  await sees("#keys", "v1··ConfigMap");
  await follow("x");
  await sees("#readable-text", `k8s·····v1··ConfigMap····shop··café·${markup}······`);

  const digits = (await page.inputValue("#value")).replace(/\s/g, "");
  assert.equal(digits, hex(object("shop")));
  await page.fill("#value", `${digits}f`);
  await sees("#readable-text", "two digits for each byte");
  await page.fill("#value", digits.replace(hex("shop"), hex("market")));
  await follow("Overview");
  await page.goBack();
  await sees("#readable-text", "market");
  await press("Save …");
  await sees("#compare .removed", "shop");
  await sees("#compare .added", "market");
  assert.equal(await page.locator("#compare .added").count(), 1);
  if (process.env.RAFTBUS_SCREENSHOTS) await examine("binary-save");
  await confirm();
  await sees("#notice", "Done, at revision");
  assert.equal(raftbus("get", "registry/x"), object("market"));

  await press("Load the history");
  await sees("#changes", /ConfigMap····market.*ConfigMap····shop/);
  await sees("#changes .diff", markup);
  assert.equal(await page.locator("#bold").count(), 0);
  await examine("binary");
}

/** The key `colour` was black, red and blue, and the history was compacted at the last write. It begins at `first`. */
export async function compactedHistory(first) {
  await openKey("colour");
  await press("Load the history");
  await sees("#changes", new RegExp(`blue.*red.*The history begins at revision ${first}\\.`));
  assert.doesNotMatch(await page.textContent("#changes"), /black|missing/);
  assert(await page.locator("#readable").isHidden());
  if (process.env.RAFTBUS_SCREENSHOTS) await examine("compacted");
}

export async function longValues() {
  for (const end of "ab") importKeys([{ key: "edit/long", value: "123456789\n".repeat(14_000) + end }]);
  await openKey("edit/long");
  await press("Load the history");
  await sees("#changes details[open]", "may differ after");
  await sees("#value-note", "too large to edit");
}

/** `key` was edited while it belonged to `lease`. */
export async function leasesAndLocks({ key, lease }) {
  raftbus("set", "lock/backup", "host-7", "--ttl", "1h");
  await follow("Leases and locks");
  await sees("#locks tr", /backup.*host-7.*(1h|59m)/);
  await follow(lease, "#leases");
  await sees("#lease", key);
  await examine("leases");

  await row("#locks", "backup").locator("button").click();
  await sees("#compare", "host-7");
  raftbus("set", "lock/backup", "host-8", "--ttl", "1h");
  await confirm();
  await sees("#notice", "no longer holds the lock");
  await row("#locks", "host-8").locator("button").click();
  await confirm();
  await sees("#locks", "No lock is held");

  await row("#leases", lease).locator("button").click();
  await confirm();
  await sees("#notice", "1 key deleted");
  await sees("#lease", "has ended");
}
