// SPDX-License-Identifier: MPL-2.0
// Scenes in which the web UI must act on, and report, exactly what it names.
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import {
  chooseFile, complaints, confirm, endpoint, enter, examine, fault, follow, importKeys, page, press, program, raftbus, sees, startRaftbus, until,
} from "./page_browser.mjs";
import { openKey, save } from "./page_data_scenes.mjs";

const isWrite = request => /"op":"SET"/.test(request.postData() ?? "");
const isCall = url => url.pathname === "/call";

export async function namesWithEscapes() {
  importKeys(["units/a-b", "units/a\\x2db", "units/a", "units/a ", "units/ a", "units/u19876"].map(key => ({ key, value: key })));
  await openKey("units/a\\x2db");
  await sees("#revision", "Revision");
  assert.equal(await page.inputValue("#value"), "units/a\\x2db");
  await press("Delete …");
  await confirm();
  await sees("#revision", "no such key");
  assert.equal(raftbus("get", "units/a-b"), "units/a-b");
  assert.throws(() => raftbus("get", "units/a\\x2db"));
  await follow("‹20›a", "#keys");
  await follow("a‹20›", "#keys");
  await sees("#key-name", "units/a‹20›");
  await until("the key with the space is open", async () => await page.inputValue("#value") === "units/a ");

  await press("New key");
  await enter("#new-name", "units/a-b");
  await sees("#notice", "already exists");
}

/** Returns the value of the key, whose name has one character for each byte. */
const storedAt = name => page.evaluate(async base64 => {
  const body = JSON.stringify({ op: "GET", key: { base64 } });
  return (await (await fetch(`call?${globalThis.sessionStorage.token}`, { method: "POST", body })).json()).value;
}, btoa(name));

async function saveNewKey(value) {
  await sees("#revision:visible", "no such key");
  await save(value);
  await sees("#editor:not([inert]) #revision", "Revision");
}

export async function typedNamesAreLiteral() {
  await follow("Keys");
  for (const key of ["typed/build\\x86\\app", "typed/‹86›"]) {
    await press("New key");
    await enter("#new-name", key);
    await saveNewKey("typed");
    assert.equal(raftbus("get", key), "typed");
  }
  importKeys([{ key: { base64: btoa("typed/build\x86\\app") }, value: "one byte" }]);
  await enter("#name-part", "\\x86");
  await sees("#keys-pager", "1 found");
  await sees("#keys tr", /^build\\x86\\apptyped/);
  await page.fill("#name-part", "");
  await enter("#prefix", "typed/build");
  await sees("#keys tr", /^build‹86›\\appone byte/);
  await enter("#prefix", "typed/build\\x86");
  await sees("#keys-pager", /^1 key/);
  await sees("#keys tr", /^build\\x86\\apptyped/);
  await openKey("typed/build\\x86\\app");
  await sees("#revision:visible", "5 B");
}

export async function prefilledNamesKeepTheirBytes() {
  // The first folder has a zero-width non-joiner, and no input field can hold the second one.
  for (const [i, folder] of ["a\xe2\x80\x8cb", "\xff\n\\x86 "].entries()) {
    importKeys([{ key: { base64: btoa(`prefilled${i}/${folder}/old`) }, value: "old" }]);
    await enter("#key", `prefilled${i}/`);
    await page.click(`#keys a.folder[href*="prefilled${i}/"]`);
    await sees("#keys a", /^old$/);
    await press("New key");
    await page.press("#new-name", "End");
    await page.keyboard.type("new\\x86\n");
    await saveNewKey("new");
    assert.equal(await storedAt(`prefilled${i}/${folder}/new\\x86`), "new");
    await page.press("#prefix", "End");
    await page.keyboard.type("ne\n");
    await sees("#keys-pager", /^1 key/);
    await sees("#keys a", /^new\\x86$/);
  }
}

export async function searchingWithinThePrefix() {
  raftbus("set", "users/u19876", "v");
  await follow("Keys");
  await sees("#keys", "users/");
  await page.fill("#prefix", "users/u1");
  await enter("#name-part", "u19876");
  await sees("#keys-pager", "1 found");
  await enter("#name-part", "user");
  await sees("#keys", "No match");
}

async function pasteOverTheValue(text) {
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await page.evaluate(pasted => navigator.clipboard.writeText(pasted), text);
  await page.press("#value", "Control+A");
  await page.press("#value", "Control+V");
  await until("the text is pasted", async () => await page.inputValue("#value") === text.replaceAll("\r", ""));
}

export async function savingWhatIsShown() {
  const indented = '{\n  "a": 1,\n  "b": [1, 2]\n}\n';
  const edits = [
    ["a=1\r\nb=2\r\n", pasteOverTheValue],
    [indented, pasteOverTheValue],
    [indented.replaceAll("\n", "\r\n"), text => press("JSON").then(() => pasteOverTheValue(text))],
    ['{\n  "a": 0\n}', () => press("JSON")],
    ['{"a":2}', pasteOverTheValue],
  ];
  for (const [i, [text, edit]] of edits.entries()) {
    raftbus("set", `edit/shown${i}`, '{"a":0}');
    await openKey(`edit/shown${i}`);
    await sees("#revision:visible", "7 B");
    const revision = await page.textContent("#revision");
    await edit(text);
    await press("Save …");
    const added = await page.locator("#compare .added").allTextContents();
    await confirm();
    await until("the write is done", async () => await page.textContent("#revision") !== revision);
    assert.equal(raftbus("get", `edit/shown${i}`), text);
    assert.equal(added.map(line => line.slice(2)).join("\n").replaceAll("␍", "\r"), text);
  }
}

export async function slowAndLostReplies() {
  await openKey("edit/slow");
  await sees("#revision", "no such key");
  const { promise: released, resolve: release } = Promise.withResolvers();
  await page.route(isCall, async route => {
    if (isWrite(route.request())) await released;
    await route.continue();
  });
  await save("first");
  await sees("#progress", "in progress");
  assert(await page.locator("#editor[inert]").count(), "nothing can be typed or saved meanwhile");
  release();
  await sees("#editor:not([inert]) #revision", "5 B");
  await page.unrouteAll({ behavior: "wait" });

  await page.route(isCall, async route => {
    if (!isWrite(route.request())) return route.continue();
    await route.fetch();
    await route.abort();
  });
  await save("second");
  await sees("#key-problem", "may still have been applied");
  await page.unrouteAll({ behavior: "wait" });
  await save("second");
  await sees("#key-problem", "an earlier attempt may have succeeded");
  assert.equal(raftbus("get", "edit/slow"), "second");
}

export async function typingDuringAReload() {
  raftbus("set", "edit/reload", "old");
  await openKey("edit/reload");
  await sees("#revision:visible", "3 B");
  raftbus("set", "edit/reload", "theirs");
  const { promise: released, resolve: release } = Promise.withResolvers();
  await page.route(isCall, route => released.then(() => route.continue()));
  await press("Reload");
  await page.fill("#value", "mine");
  release();
  await sees("#value-note", "was not reloaded");
  await page.unrouteAll({ behavior: "wait" });
  assert.equal(await page.inputValue("#value"), "mine");
  await save("mine");
  await sees("#key-problem", "has been written");
  await press("Reload");
  await confirm();
  await until("the edit is discarded", async () => await page.inputValue("#value") === "theirs");
}

export async function conflictsAndEarlierValues() {
  const lines = count => Array.from({ length: count }, (_, i) => `line ${i} of the file\n`).join("");
  raftbus("set", "edit/conflict", "old");
  await openKey("edit/conflict");
  await sees("#revision", "3 B");
  await press("Load the history");
  await sees("#changes summary", "old");
  raftbus("set", "edit/conflict", "theirs");
  await press("Delete …");
  await confirm();
  await sees("#key-problem", "has been written");
  assert.equal(await page.inputValue("#value"), "theirs");
  await sees("#changes summary", "theirs");

  importKeys([{ key: "edit/conflict", value: lines(11_000) }]);
  await save("oops");
  await sees("#key-problem", "Your text is still in the editor");
  await press("Save …");
  await sees("#compare .added", "oops");
  await confirm();
  await sees("#editor:not([inert]) #revision", "4 B");

  await press("Load the history");
  const earlier = page.locator("#changes details").nth(1);
  await earlier.locator("summary").click();
  const [download] = await Promise.all([page.waitForEvent("download"), earlier.getByText("Download this value").click()]);
  assert.equal(readFileSync(await download.path(), "utf8"), lines(11_000));
  await earlier.getByText("Show the whole value").click();
  await sees("#changes pre", "line 10999 of");
  await earlier.getByText("Restore …").click();
  await confirm();
  await sees("#value-note", "too large to edit");
  assert.equal(raftbus("get", "edit/conflict"), lines(11_000));
}

export async function aRenewedKey() {
  raftbus("set", "edit/renewed", "v", "--ttl", "1h");
  await openKey("edit/renewed");
  await sees("#revision", /Expires in (1h|5\dm)/);
  raftbus("set", "edit/renewed", "v", "--ttl", "10h");
  await page.locator("#revision [data-until]").evaluate(countdown => countdown.setAttribute("data-until", "0"));
  await sees("#revision", /Expires in (10h|9h)/);
}

export async function aLinkInANewTab() {
  raftbus("set", "links/tab", "v");
  await enter("#key", "links/");
  const [tab] = await Promise.all([page.context().waitForEvent("page"), page.click("#keys a:text-is('tab')", { modifiers: ["Control"] })]);
  tab.on("pageerror", error => complaints.push(error.stack));
  await tab.locator("#revision", { hasText: "Revision" }).waitFor({ timeout: 60_000 });
  await tab.close();
}

export async function queuedLocks(etcdAddress) {
  const lock = name => page.locator("#locks tr", { hasText: name });
  const contenders = [];
  try {
    await follow("Leases and locks");
    for (const count of [1, 2]) {
      contenders.push(spawn("etcdctl", ["--endpoints", etcdAddress, "lock", "deploy"]));
      await until("the contender is listed", async () => await lock("deploy/").locator("a", { hasText: /^lease \w+/ }).count() === count);
    }
    const held = (await contenders[0].stdout[Symbol.asyncIterator]().next()).value.toString().trim();
    const lease = held.replace("deploy/", "").padStart(16, "0");
    assert.equal(await lock("deploy/").locator("td").nth(1).textContent(), `lease ${lease}`);
    await page.evaluate(address => { globalThis.location.hash = address; }, `#/leases?lease=${lease}`);
    await sees("#lease", held);
  } finally {
    for (const contender of contenders) contender.kill();
  }

  const lease = raftbus("lease", "grant", "1h").trim();
  for (const worker of "CAB") raftbus("set", "lock/report/", `worker-${worker}`, "--sequence", "--lease", lease);
  await sees("#locks tr", /report\/worker-Cworker-Aworker-B/);
  assert.equal(await lock("worker-").count(), 1);
  await examine("locks");
  await lock("report/").locator("button").click();
  await sees("#compare", "The holder is worker-C");
  await confirm();
  await sees("#locks tr", /report\/worker-Aworker-B/);

  for (const address of ["10.0.0.1:80", "10.0.0.2:80"]) {
    const own = raftbus("lease", "grant", "1h").trim();
    raftbus("set", `services/web/${BigInt(own).toString(16)}`, address, "--lease", own);
  }
  await sees("#queues tr", "services/web/10.0.0.1:8010.0.0.2:80");
  assert.equal(await lock("services/").count(), 0);
  await examine("registry");
}

export async function locksThatEndWithDigits() {
  const names = ["order-0000000000000001", "order-0000000000004711", "order-0000000000004712"];
  for (const name of names) raftbus("set", `lock/${name}`, "holder", "--ttl", "1h");
  await follow("Leases and locks");
  for (const name of names) await sees("#locks tr", new RegExp(`^${name}holder`));
}

/** The queue is longer than a page of keys. */
export async function aSemaphore() {
  const rows = page.locator("#locks tr", { hasText: "builds" });
  const entry = (kind, number) => ({ key: `lock/builds\0queue/${kind}/${String(number).padStart(16, "0")}`, value: `limit=2 ${kind}-${number}` });
  importKeys([entry("holder", 1), entry("holder", 2), ...Array.from({ length: 60 }, (_, number) => entry("waiter", number))]);
  raftbus("set", "lock/builds", "queue limit=2 ttl_ms=7200000", "--ttl", "2h");
  await sees("#locks tr", /buildslimit=2 holder-2limit=2 waiter-0limit=2 waiter-1.*waiter-9and more/);
  await sees("#locks tr", /buildslimit=2 holder-1never/);
  assert.equal(await rows.count(), 2);
  await examine("semaphore");
  await rows.first().locator("button").click();
  await sees("#compare", "The holder is limit=2 holder-1");
  await confirm();
  await until("one holder is left", async () => await rows.count() === 1);
  await page.locator("#locks-pager").getByText("Next").click();
  await until("the next page omits the queue", async () => await rows.count() === 0);
  await sees("#locks tr", /report\/worker-A/);
}

/** The cluster has the nodes 1, 2 and 3 at first. */
export async function faultsAfterAChangeOfMembers(launcher) {
  const launch = (...words) => execFileSync(launcher, words, { stdio: "pipe" });
  await follow("Overview");
  await sees("#node-3 a", "Web UI");
  launch("add");
  const recorder = startRaftbus("trace", "record", "--heartbeats", "-w", "removal.rbt"), ended = once(recorder, "exit");
  const untilRecorded = text => until(`${text} is recorded`, () => existsSync("removal.rbt") && readFileSync("removal.rbt").includes(text));
  try {
    await untilRecorded("Heartbeat ");
    launch("remove", "3");
    await untilRecorded("removed=[n3]");
  } finally {
    recorder.kill("SIGINT");
  }
  await ended;
  await follow("Raft");
  await chooseFile("#file", "removal.rbt");
  await sees("#sentence", "removal.rbt");
  assert.deepEqual(await page.locator("#logs b").allTextContents(), ["n1", "n2", "n4"]);
  await press("Now");
  await follow("Overview");
  await sees("#node-4", /follower|leader/);
  await page.locator("#node-3").waitFor({ state: "detached" });
  await page.route(url => url.pathname === "/events", route => route.abort());
  await sees("#stale", "Open n4");
  assert.doesNotMatch(await page.textContent("#stale"), /Open n3/);
  await page.unrouteAll({ behavior: "wait" });
  await sees("body:not(.stale)");

  await fault("Slow its disk", "slow-disk 4", "4");
  await fault("Kill", "kill 2", "2");
  await sees("#injected", "n2 was killed. Each disk sync of n4");
  launch("start", "2");
  await sees("#injected", "Injected faults: Each disk sync of n4");
  launch("restart", "4");
  await page.locator("#injected").waitFor({ state: "hidden" });

  launch("slow-disk", "4", "20ms");
  launch("cut", "1");
  const ofTheLauncher = "n1 is cut off from n2, n4. n2 is cut off from n1. n4 is cut off from n1. Each disk sync of n4 takes 20 ms longer.";
  await sees("#injected", ofTheLauncher);
  await page.reload();
  await sees("#injected", ofTheLauncher);
  await sees("#findings", /n1 is cut off from the leader, n[24]/);

  await fault("Cut off", "cut 2", "2");
  await sees("#injected", "n4 is cut off from n1, n2.");
  await follow("Raft");
  await until("the ring shows no link", async () => await page.locator("#chords line.down").count() === 3);
  await sees("#findings", "n4 is cut off from all other nodes");
  await page.fill("#request-search", "noq/key");
  await until("the failed session is listed", async () => {
    assert.notEqual(spawnSync(program, ["set", "noq/key", "1", "-e", endpoint, "-t", "1s"]).status, 0);
    return /only after it has opened a session.*Session/.test(await page.textContent("#requests"));
  });
  await fault("Kill", "kill 4", "4");
  await sees("#findings", "n4 does not respond");
  await press("Make it the leader");
  await sees("#notice", "cannot become the leader");
  await fault("Heal all", "heal");
  await sees("#sentence", /healthy.*3 of 3/);
  await page.locator("#injected").waitFor({ state: "hidden" });
}
