// SPDX-License-Identifier: MPL-2.0
// What a person does on the page. Started by page_test.py: CHROMIUM RAFTBUS SCENE LINK [ENDPOINT [LINK]].
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import axe from "axe-core";
import { chromium } from "playwright-core";

const [executablePath, program, scene, link, endpoint, otherLink] = process.argv.slice(2);
const raftbus = (...words) => execFileSync(program, [...words, "-e", endpoint, "-t", "20s"], { encoding: "latin1", stdio: "pipe" });
const browser = await chromium.launch({ executablePath, args: ["--disable-gpu"] });
const complaints = [];

async function open(address) {
  const tab = await browser.newPage({ viewport: { width: 1280, height: 900 }, reducedMotion: "reduce" });
  tab.setDefaultTimeout(60_000);
  tab.on("console", line => line.type() === "error" && complaints.push(line.text()));
  tab.on("pageerror", error => complaints.push(error.stack));
  tab.on("request", request => request.url().startsWith(new URL(address).origin) || complaints.push(request.url()));
  await tab.goto(address);
  return tab;
}

const page = await open(link);
const sees = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
const press = (name, tab = page) => tab.locator(`button:text-is("${name}")`).click();

async function until(what, holds) {
  for (const end = Date.now() + 60_000; !await holds(); await page.waitForTimeout(200)) assert(Date.now() < end, what);
}

async function examine(name) {
  await page.evaluate(axe.source);
  for (const [width, colorScheme] of [[390, "dark"], [1280, "light"]]) {
    await page.setViewportSize({ width, height: 900 });
    await page.emulateMedia({ colorScheme });
    await until("it fits the screen", () => page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
    if (process.env.RAFTBUS_SCREENSHOTS) await page.screenshot({ path: `${process.env.RAFTBUS_SCREENSHOTS}/${name}-${width}.png`, fullPage: true });
    const { violations } = await page.evaluate(() => axe.run({ resultTypes: ["violations"] }));
    assert.deepEqual(violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`), []);
  }
}

async function fault(name, command, node, tab = page) {
  if (node) await tab.selectOption("#target", node);
  await press(name, tab);
  await tab.locator("#notice", { hasText: `Done: ${command}` }).waitFor();
}

async function keys() {
  const markup = "<b id=bold>k</b>", json = '{"n":12345678901234567890}';
  raftbus("set", markup, markup);
  raftbus("set", markup, json);
  raftbus("set", "lock/backup", "host-7");
  await press("Locks");
  await sees("#keys", "lock/backup is held by host-7");
  await page.fill("#prefix", "<b");
  await page.keyboard.press("Enter");
  await press(markup);
  await sees("#revision", "26 bytes");
  await page.selectOption("#form", "JSON");
  assert.equal(await page.inputValue("#value"), '{\n  "n": 12345678901234567890\n}');

  const setBytes = async () => {
    await page.selectOption("#form", "hex");
    await page.fill("#value", "ff 00");
    await press("Set …");
    await sees("#after", "ff 00");
    await press("Confirm");
  };
  raftbus("set", markup, "theirs", "--ttl", "1h");
  await setBytes();
  await sees("#notice", "somebody else");
  await press("Open");
  await sees("#revision", ", 6 bytes");
  await setBytes();
  await sees("#revision", ", 2 bytes, expires in");
  assert.equal(raftbus("get", markup), "\xff\0");
  await press("History");
  await sees("#changes", /ff 00.*theirs.*890}.*<b id/);
  assert.equal(await page.locator("#bold").count(), 0);
  await press("Delete …");
  await press("Confirm");
  await sees("#revision", "no such key");
}

async function election() {
  await page.selectOption("#target", "2");
  await press("Make it the leader");
  await sees("#notice", /n\d leads/);
  await sees("#ring", "n2 leader");
  await fault("Kill", "kill 2");
  await sees("#findings", "n2 does not respond");
  await sees("#story", /loses its connection to n2.*votes for n[13].*is the leader/);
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
  await fault("Start", "start 2");
}

async function recording() {
  raftbus("trace", "record", "-n", "300", "-w", "live.rbt");
  await page.setInputFiles("#file", "live.rbt");
  await sees("#sentence", /live.rbt: .* of 3 nodes/);
  await sees("#logs .applied");
  const drop = (name, bytes) => page.evaluate(([name, bytes]) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([new Uint8Array(bytes)], name));
    dispatchEvent(new DragEvent("drop", { dataTransfer }));
  }, [name, [...bytes]]);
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
    await keys();
    await recording();
    await election();
    await fault("Cut off", "cut 2");
    await sees("#findings", "n2 is cut off");
    await fault("Heal all", "heal");
    await fault("Slow its disk", "slow-disk 3", "3");
    await sees("#findings", "n3's disk is slow");
    await fault("Heal all", "heal");
    await press("Take a snapshot");
    await sees("#notice", "took a snapshot");
  },

  async node() {
    await sees("#mode", "read-only");
    await page.selectOption("#filter", "all");
    await sees("#messages", "Heartbeat");
    assert.equal(await page.locator("#actions:visible, .keys:visible").count(), 0);
    await until("the chart shows the load", async () => {
      raftbus("bench", "--keep", "--seconds", "2s", "--rate", "2000");
      return /^[\d,]{3,}/.test(await page.textContent("#rate"));
    });
    await sees("#hidden", /^[1-9][\d,]+ not shown/);
    await press("Pause");
    if (process.env.RAFTBUS_SCREENSHOTS) await examine("node");
    const controls = await open(otherLink);
    await fault("Pause it", "pause 1", "1", controls);
    await sees("#sentence", "server of this web UI does not respond");
    await fault("Resume", "resume 1", "1", controls);
    await fault("Kill", "kill 3", "3", controls);
    await sees("#findings", "n3 does not respond");
    await fault("Heal all", "heal", null, controls);
  },

  async sim() {
    await sees("#story", /is the leader.*The run has ended/);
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
  console.log(complaints, await page.locator("#verdict, #notice, #story, #causes").allInnerTexts());
  throw error;
} finally {
  await browser.close();
}
