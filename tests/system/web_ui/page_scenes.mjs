// SPDX-License-Identifier: MPL-2.0
// What a person does in the web UI. page_test.py starts one scene; page_browser.mjs lists the arguments.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import {
  browser, chooseFile, complaints, confirm, endpoint, enter, examine, fault, follow, more, open, page, press, program, raftbus, scene, sees,
  until,
} from "./page_browser.mjs";
import {
  binaryValues, browsing, compactedHistory, editing, keepingTheBytes, keepingTheExpiry, leasesAndLocks, longValues, openKey, save,
} from "./page_data_scenes.mjs";
import {
  aLinkInANewTab, aRenewedKey, aSemaphore, conflictsAndEarlierValues, faultsAfterAChangeOfMembers, locksThatEndWithDigits,
  namesWithEscapes, prefilledNamesKeepTheirBytes, queuedLocks, savingWhatIsShown, searchingWithinThePrefix, slowAndLostReplies,
  typedNamesAreLiteral, typingDuringAReload,
} from "./page_naming_scenes.mjs";
import {
  aLongPause, anEarlierRequest, followingARequest, incompletePaths, manyRecentProblems, playingARecording, searchingForABackslash,
} from "./page_request_scenes.mjs";

/** Waits until every node that responds has run long enough to have a sample for the charts. */
const untilSampled = () => until("the nodes have taken a sample", async () =>
  (await page.locator("#nodes dl div:first-child dd").allTextContents()).every(uptime => /m/.test(uptime) || parseInt(uptime) > 13));

/** Returns the samples that the server of the current page holds. */
const samples = () => page.evaluate(async () =>
  JSON.parse((await (await fetch(`events?${globalThis.sessionStorage.token ?? ""}`)).text()).match(/samples\ndata: (.*)/)[1]));

async function election() {
  await page.selectOption("#target", "2");
  await press("Make it the leader");
  await confirm();
  await sees("#notice", /n\d leads/);
  await sees("#ring", "n2 leader");
  await fault("Kill", "kill 2");
  await sees("#findings", "n2 does not respond");
  await sees("#story", /loses its connection to n2.*votes for n[13].*is the leader/);
  await sees("#messages", /→ n2 AppendEntries term=\d+ prevLogIndex=\d+/);
  await page.selectOption("#filter", "all");
  await sees("#messages", /→ n2 Heartbeat \(\d+ times\) term=\d+/);
  await page.selectOption("#filter", "peers");
  await until("the streams of both nodes have arrived", async () => {
    await page.locator("#story button", { hasText: "is the leader" }).last().click();
    return /RequestVote .*RequestVoteReply.*Lead/.test(await page.textContent("#causes")) || press("Now");
  });
  await page.selectOption("#filter", "votes");
  await press("Step back");
  await sees("#ring", "candidate");
  await sees("#flights", "Vote");
  await examine("election");
  await page.keyboard.press("ArrowRight");
  await sees("#causes [aria-current=true]", "Lead term");
  await page.locator("#messages button", { hasText: "PreVote " }).last().click();
  await sees("#causes [aria-current=true]", "PreVote");
  const clock = await page.textContent("#clock");
  await page.locator("#slider").fill("0");
  assert.notEqual(await page.textContent("#clock"), clock);
  await press("Play");
  await sees("#play", "Pause");
  await press("Pause");
  await press("Now");
  await sees("#ring", "n2 down");
  await follow("Overview");
  await sees("#node-2", "does not respond");
  await sees("#totals", "2 of 3");
  await examine("overview");
  await follow("Leases and locks");
  await sees("#leases", "No lease is visible");
  await openKey("demo/count");
  await sees("#revision", "Revision");
  await follow("Overview");
  await fault("Start", "start 2");
}

async function recording() {
  raftbus("trace", "record", "-n", "300", "-w", "live.rbt");
  await follow("Raft");
  await chooseFile("#file", "live.rbt");
  await sees("#sentence", /live.rbt: .* of 3 nodes/);
  await sees("#logs .applied");
  const drop = (name, bytes) => page.evaluate(([name, base64]) => {
    const { DataTransfer, DragEvent, File, dispatchEvent } = globalThis, dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([Uint8Array.from(atob(base64), c => c.charCodeAt(0))], name));
    dispatchEvent(new DragEvent("drop", { dataTransfer }));
  }, [name, bytes.toString("base64")]);
  await follow("Overview");
  await sees("#sentence", "The cluster");
  await drop("cut.rbt", readFileSync("live.rbt").subarray(0, -3));
  await sees("#findings", "is truncated");
  await drop("letter.txt", Buffer.from("Dear all"));
  await sees("#notice", "has no messages");
  await press("Now");
}

const scenes = {
  async demo() {
    await sees("#sentence", "The cluster is healthy");
    await page.reload();
    await sees("#node-1", /Disk.*free of.*Memory.*MiB/);
    await page.click("#theme");
    await sees("html.dark");
    await page.click("#theme");
    await browsing();
    await leasesAndLocks(await editing());
    await keepingTheExpiry();
    await keepingTheBytes();
    await longValues();
    await recording();
    await election();
    await fault("Cut off", "cut 2");
    await sees("#findings", "n2 is cut off");
    await fault("Heal all", "heal");
    await fault("Slow its disk", "slow-disk 3", "3");
    await sees("#findings", "n3's disk is slow");
    await fault("Heal all", "heal");
    await press("Take a snapshot");
    await confirm();
    await sees("#notice", "took a snapshot");
  },

  async requests() {
    await anEarlierRequest();
    await followingARequest();
    await searchingForABackslash();
    await incompletePaths();
    await playingARecording();
    await manyRecentProblems();
    await aLongPause();
  },

  async names() {
    await searchingWithinThePrefix();
    await namesWithEscapes();
    await typedNamesAreLiteral();
    await prefilledNamesKeepTheirBytes();
    await savingWhatIsShown();
    await slowAndLostReplies();
    await typingDuringAReload();
    await conflictsAndEarlierValues();
    await aRenewedKey();
    await aLinkInANewTab();
  },

  async locks() {
    await queuedLocks(more[0]);
    await locksThatEndWithDigits();
    await aSemaphore();
  },

  members: () => faultsAfterAChangeOfMembers(more[0]),

  async busiest() {
    await sees("#busiest tr", /<b>hot<\/b>\/.*\*.*\d.*B/);
    await sees("#busiest tr", /127\.0\.0\.1:\d+ · native/);
    await sees("#busiest tr", /raftbus\S*\[\d+\] · 127/);
    await examine("busiest");
  },

  async waiters() {
    raftbus("set", "lock/job", "the holder");
    await follow("Leases and locks");
    await sees("#locks tr", /job.*the holder.*none/);
    const waiter = spawn(program, ["lock", "-e", endpoint, "job", "--", "true"], { argv0: "<b>nightly", stdio: "ignore" });
    try {
      await sees("#locks tr", new RegExp(`job.*the holder.*<b>nightly\\[${waiter.pid}\\] · 127`));
      await examine("waiters");
    } finally {
      waiter.kill();
    }
    await sees("#locks tr", /job.*the holder.*none/);
  },

  async values() {
    await binaryValues();
    await compactedHistory(Number(more[0]));
  },

  async node() {
    await sees("#mode", "read-only");
    assert.equal(await page.locator("#actions:visible, #key:visible").count(), 0);
    await follow("Keys");
    await sees("#no-keys", "raftbus page");
    await follow("Overview");
    await press("1 min");
    await until("the chart shows the load", async () => {
      raftbus("bench", "--keep", "--seconds", "2s", "--rate", "2000", "--in-flight", "64");
      return (await page.locator("#chart-rate text[text-anchor=end]").allTextContents()).some(label => /^[\d,]{3,}/.test(label));
    });
    await sees("#chart-rate text", /\d\d:\d\d:\d\d/);
    await page.hover("#chart-rate svg");
    await sees("#chart-memory .readout", /\d\d:\d\d:\d\d/);
    await follow("Raft");
    await sees("#no-request-keys", "raftbus page");
    await page.selectOption("#filter", "all");
    await sees("#messages", "Heartbeat");
    await sees("#hidden", /^[1-9][\d,]+ events exceeded/);
    await follow("Overview");
    await untilSampled();

    const [linkOfControls, processOfControls] = more, controls = await open(linkOfControls);
    await fault("Pause it", "pause 1", "1", controls);
    await sees("#stale", "server of this web UI does not respond");
    await fault("Resume", "resume 1", "1", controls);
    await sees("body:not(.stale)");
    await fault("Kill", "kill 1", "1", controls);
    await sees("#health", "stale");
    await sees("#node-1 .tag", "unknown");
    if (process.env.RAFTBUS_SCREENSHOTS) await examine("stale");
    const opened = 1e3 * Date.now();
    await follow("Open n2");
    await sees("#findings", "n1 does not respond");
    assert((await samples())[0].at < opened, "n2 took samples while nobody watched");
    await fault("Heal all", "heal", null, controls);

    await controls.click("#to-keys");
    process.kill(Number(processOfControls), "SIGTERM");
    await controls.locator("#stale", { hasText: "run raftbus page" }).waitFor();
    await controls.click("#stale a:text-is('Open n2')");
    await controls.locator("#totals", { hasText: "Nodes up" }).waitFor();
  },

  async login() {
    const [adminKey, appKey, processOfN1] = more;
    await page.fill("#key-text", "no key");
    await press("Log in");
    await sees("#login-reason", "cannot be used");
    await examine("login");
    await page.fill("#key-text", readFileSync(appKey, "utf8"));
    await press("Log in");
    await sees("#mode", "shop");
    await sees("#totals", "Keys–Leases–");
    await sees("#chart-keys", "No measurements");
    await follow("Keys");
    await sees("#keys", /Enter a prefix.*lock\/shop\/shop\//);
    await enter("#prefix", "config");
    await sees("#keys", "config/");
    await follow("shop/", "#keys");
    await sees("#keys", "No key has this prefix");
    await openKey("shop/price");
    await save("12");
    await sees("#notice", "Done, at revision");
    await openKey("config/flag");
    await save("off");
    await sees("#key-problem", "Permission denied");
    await press("Load the history");
    await sees("#changes", "Revision");
    await press("Older changes");
    await sees("#changes", /value 24.*value 0.*The history begins/);
    await follow("Leases and locks");
    await sees("#leases", "No lease is visible");
    const lease = raftbus("lease", "grant", "1h", "--key-file", appKey).trim();
    for (const key of ["shop/svc", "lock/shop/job"]) raftbus("set", key, "worker", "--lease", lease, "--key-file", appKey);
    await sees("#locks tr", /shop\/job.*worker/);
    await follow(lease, "#leases");
    await sees("#lease", /lock\/shop\/job.*shop\/svc/);

    raftbus("keys", "grant", "shop", "--read", "config/", "--write", "shop/", "--replace", "--key-file", adminKey);
    await sees("#scope-note", "shown for: config/, shop/.");
    await sees("#locks", "No lock was found");

    // The refused edit is still unsaved, and outlasts the session.
    await press("Log out");
    await sees("#compare", "config/flag");
    await press("Cancel");
    await page.evaluate(() => fetch(`logout?${globalThis.sessionStorage.token}`, { method: "POST", body: "" }));
    await sees("#login-reason", "keep your unsaved edits");
    await chooseFile("#key-file", appKey);
    await follow("Keys");
    await follow("config/flag", "#drafts");
    await sees("#value-note", "unsaved edit");
    assert.equal(await page.inputValue("#value"), "off");

    raftbus("keys", "revoke", "shop", "--key-file", adminKey);
    await sees("#login-reason", "session has ended");
    await chooseFile("#key-file", adminKey);
    await sees("#mode", "admin");
    assert.equal(new URL(page.url()).hash, "#/keys");
    await follow("Leases and locks");
    await follow("18446744073709551615", "#leases");
    await sees("#lease", "0 keys");
    await follow("Overview");
    await sees("#node-1", "Memory");
    await untilSampled();

    await follow("Keys");
    process.kill(Number(processOfN1), "SIGKILL");
    await follow("Open n2");
    await chooseFile("#key-file", adminKey);
    await sees("#keys", "shop/");
    await sees("#health", "impaired");
    assert.deepEqual((await samples())[0].nodes.map(({ node }) => node), [2], "n2 measured itself before the login");
    await openKey("shop/price");
    await press("Log out");
    await sees("#login", "Choose a key file");
    assert.equal(new URL(page.url()).hash, "#/keys");
  },

  async sim() {
    await sees("#story", /is the leader.*The run has ended, and has passed/);
    await sees("#logs .applied");
    await press("Step back");
    await sees("#causes button");
    if (process.env.RAFTBUS_SCREENSHOTS) await examine("sim");
  },
};

try {
  await scenes[scene]();
  assert.deepEqual(complaints, []);
} catch (error) {
  console.log(complaints, await page.locator("#verdict, #notice, #story, #causes, #locks, #browser, #login, #stale").allInnerTexts());
  throw error;
} finally {
  await browser.close();
}
