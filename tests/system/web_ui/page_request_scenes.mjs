// SPDX-License-Identifier: MPL-2.0
// What a person does to follow a request in the web UI, live and in a recording.
import assert from "node:assert/strict";
import { once } from "node:events";
import { chooseFile, examine, follow, page, press, raftbus, sees, startRaftbus, until } from "./page_browser.mjs";

const request = text => page.locator("#requests button", { hasText: text });
const WHOLE_PATH = /Set path\/.*Propose.*AppendEntries .*Appended .*Apply .*Reply revision=\d+/;

/** The nodes are traced only after the page has asked for frames, so the first writes may be missing. */
const untilTraced = () => until("a request is listed", async () => {
  raftbus("set", "path/first", "v");
  return await request("Set path/first").count() > 0;
});

/** Runs `scene` while `change` edits each frame on its way to the page. */
async function withFrames(change, scene) {
  await page.route(url => url.pathname === "/events", async route => {
    const response = await route.fetch();
    const body = (await response.text()).replace(/^(id: .*\ndata: )(.*)/gm, (_, head, json) => head + JSON.stringify(change(JSON.parse(json))));
    await route.fulfill({ response, body });
  });
  await page.waitForRequest(request => request.url().includes("/events"));
  await scene();
  await page.unrouteAll({ behavior: "wait" });
}

/** The key `path/early` was set before the server of the web UI started. */
export async function anEarlierRequest() {
  await follow("Raft");
  await request("Set path/early").filter({ hasText: "revision=" }).click();
  await sees("#cause-hint", /raftbus trace around n\d-\d+/);
  await press("Now");
}

export async function followingARequest() {
  await follow("Raft");
  await untilTraced();
  const keys = ["path/a", "path/b", "path/<b id=bold>c</b>"];
  for (const key of keys) raftbus("set", key, "blue");
  assert.throws(() => raftbus("set", "path/a", "red", "--if-revision", "1"));
  for (const key of keys) await request(`Set ${key}`).filter({ hasText: /→ revision=\d+/ }).waitFor();
  assert.equal(await page.locator("#bold").count(), 0);
  assert.equal(await request("Status").count(), 0);

  const failure = page.locator("#requests .failed", { hasText: /Set path\/a.*CONDITION_FAILED.*the condition did not hold/ });
  assert(await failure.evaluate(line => line.scrollWidth <= line.clientWidth), "the whole failure is visible");
  assert.match(await failure.textContent(), /Set path\/a.* → CONDITION_FAILED(?!.*(path\/a|127\.0))/);

  await page.fill("#request-search", "path/none");
  await sees("#requests", "No request matches");
  await page.fill("#request-search", "path/b");
  assert.equal(await request("").count(), 1);
  await request("Set path/b").click();
  await sees("#causes", WHOLE_PATH);
  assert.doesNotMatch(await page.textContent("#causes"), /Session/);
  await page.fill("#request-search", "");
  await sees("#requests .failed");
  await examine("request");

  // The story goes on during a pause, and the moment that is shown stays.
  const clock = await page.textContent("#clock"), victories = page.locator("#story button", { hasText: "majority of the votes" });
  const before = await victories.count();
  raftbus("elect", "1", "--new-term");
  await until("the election is listed", async () => await victories.count() > before);
  assert.equal(await page.textContent("#clock"), clock);
  await press("Now");
}

/** Writes a new key, and returns the explanation of that request's path. */
async function explainedPath() {
  const key = `path/${crypto.randomUUID()}`;
  raftbus("set", key, "v");
  await page.fill("#request-search", key);
  await request(`Set ${key}`).filter({ hasText: "revision=" }).last().click();
  const explanation = await page.textContent("#cause-hint");
  await page.fill("#request-search", "");
  await press("Now");
  return explanation;
}

/** The feed loses messages, or reports drops, as it does when the nodes exceed their rate limit. */
export async function incompletePaths() {
  await follow("Raft");
  await until("a path is called whole", async () => (await explainedPath()).startsWith("This is the path"));
  const without = type => frame => ({ ...frame, events: frame.events.filter(event => !event[6].startsWith(`${type} `)) });
  for (const lose of [without("AppendEntriesReply"), without("Apply"), frame => ({ ...frame, not_shown: 1 })])
    await withFrames(lose, async () => assert.match(await explainedPath(), /^(This path may be incomplete|No message).*raftbus trace around/));
}

export async function searchingForABackslash() {
  await follow("Raft");
  await untilTraced();
  raftbus("set", "path\\x86\u200cé", "v");
  await page.fill("#request-search", "path\\x86\u200cé");
  await request("Set path").waitFor();
  await page.fill("#request-search", "");
}

export async function manyRecentProblems() {
  const recent = Array.from({ length: 40 }, (_, i) => ({ kind: "stall", node: 1, text: `Problem ${i}.`, advice: "", ago_ms: 1000 * (i * 7 % 40 + 1) }));
  await follow("Overview");
  await withFrames(frame => ({ ...frame, diagnosis: { state: "healthy", sentence: "Healthy.", findings: [], recent } }), async () => {
    await sees("#recent", "Problem 39");
    const ages = (await page.locator("#recent li").allTextContents()).map(text => parseInt(text));
    assert.deepEqual(ages, ages.toSorted((a, b) => a - b));
    assert((await page.locator("#recent").boundingBox()).height < 100, "the list leaves room for the actions");
  });
}

export async function aLongPause() {
  await follow("Raft");
  await press("Pause");
  const clock = await page.textContent("#clock");
  await page.selectOption("#speed", "0.001");
  assert.equal(await page.textContent("#play"), "Play");
  await page.selectOption("#speed", "1");
  // The frames jump ahead by two minutes, as if the pause had lasted that long.
  await withFrames(frame => ({ ...frame, at: frame.at + 120e6, news: [[frame.at + 120e6, "Two minutes later."]] }), async () => {
    await sees("#story", "Two minutes later");
    assert.equal(await page.textContent("#clock"), clock);
    await press("Play");
    await sees("#notice", "That time is gone");
    await sees("#now:disabled");
  });
}

export async function playingARecording() {
  const recorder = startRaftbus("trace", "record", "-n", "1500", "-w", "polled.rbt");
  const ended = once(recorder, "exit");
  await until("the recording is complete", () => {
    raftbus("set", "path/recorded", "v");
    return recorder.exitCode !== null;
  });
  assert.deepEqual(await ended, [0, null]);
  await follow("Raft");
  for (let times = 0; times < 2; ++times) {
    await chooseFile("#file", "polled.rbt");
    await until("the file is open", async () => await page.inputValue("#file") === "");
  }
  await sees("#sentence", "polled.rbt");
  assert.equal(await request("Status").count(), 0);

  const end = await page.textContent("#clock");
  await page.selectOption("#speed", "0.001");
  await sees("#play", "Play");
  await press("Play");
  assert.notEqual(await page.textContent("#clock"), end);
  await request("Set path/recorded").filter({ hasText: "revision=" }).last().click();
  await sees("#causes", WHOLE_PATH);
  await sees("#requests [aria-current=true]", /Set path\/recorded.* by \S+\[\d+\]/);
  await press("Now");
}
