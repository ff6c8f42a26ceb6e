// SPDX-License-Identifier: MPL-2.0
// The browser that the web UI's scenes drive. Arguments of the process: CHROMIUM RAFTBUS SCENE LINK [ENDPOINT [MORE…]].
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import axe from "axe-core";
import { chromium } from "playwright-core";

export const [executablePath, program, scene, link, endpoint, ...more] = process.argv.slice(2);
const run = (words, input) => execFileSync(program, [...words, "-e", endpoint, "-t", "20s"], { encoding: "latin1", stdio: "pipe", input });
export const raftbus = (...words) => run(words);
export const startRaftbus = (...words) => spawn(program, [...words, "-e", endpoint, "-t", "20s"], { stdio: "ignore" });
export const importKeys = records => run(["import", "--notes", "none"], Buffer.from(records.map(each => JSON.stringify(each)).join("\n")));

export const browser = await chromium.launch({ executablePath, args: ["--disable-gpu"] });
export const complaints = [];

export async function open(address) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, reducedMotion: "reduce", ignoreHTTPSErrors: true });
  const tab = await context.newPage();
  tab.setDefaultTimeout(Number(process.env.RAFTBUS_PAGE_PATIENCE_MS ?? 60_000));
  // Chromium logs every refused login and every request to a dead node.
  tab.on("console", line => line.type() === "error" && !line.text().startsWith("Failed to load resource") && complaints.push(line.text()));
  tab.on("pageerror", error => complaints.push(error.stack));
  tab.on("request", request => request.isNavigationRequest() || new URL(request.url()).origin === new URL(tab.url()).origin || complaints.push(request.url()));
  await tab.goto(address);
  return tab;
}

export const page = await open(link);
export const sees = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
export const press = (name, tab = page) => tab.locator(`button:text-is("${name}"):visible`).first().click();
export const follow = (name, within = "body") => page.locator(within).locator(`a:text-is(${JSON.stringify(name)}):visible`).first().click();
export const confirm = (tab = page) => tab.click("#confirm");

export async function fault(name, command, node, tab = page) {
  if (node) await tab.selectOption("#target", node);
  await press(name, tab);
  if (/^(kill|pause|cut|slow-disk)/.test(command)) await confirm(tab);
  await tab.locator("#notice", { hasText: `Done: ${command}` }).waitFor();
}

export async function enter(selector, text) {
  await page.fill(selector, text);
  await page.press(selector, "Enter");
}

/** Waits until the button is visible: unlike a user, setInputFiles() also fills a form that is still hidden and has no handler. */
export async function chooseFile(selector, path) {
  await sees(`label:has(${selector})`);
  await page.setInputFiles(selector, path);
}

export async function until(what, holds) {
  for (const end = Date.now() + 60_000; !await holds(); await page.waitForTimeout(200)) assert(Date.now() < end, what);
}

let examined = 0;

/** Checks that the view fits a phone and is accessible. Successive calls alternate between the themes. */
export async function examine(name) {
  const folder = process.env.RAFTBUS_SCREENSHOTS, themes = ++examined % 2 ? ["dark", "light"] : ["light", "dark"];
  for (const colorScheme of folder ? themes : themes.slice(1))
    for (const width of [390, 1280]) {
      await page.setViewportSize({ width, height: 900 });
      await page.emulateMedia({ colorScheme });
      await until(`${name} fits ${width} px`, () => page.evaluate("document.documentElement.scrollWidth <= innerWidth"));
      await sees(colorScheme === "dark" ? "html.dark" : "html:not(.dark)");
      if (folder) await page.screenshot({ path: `${folder}/${name}-${width}-${colorScheme}.png`, fullPage: true });
    }
  if (!await page.evaluate("'axe' in window")) await page.evaluate(axe.source);
  // Stale data is faded on purpose.
  const { violations } = await page.evaluate("axe.run({ exclude: ['.stale .live'] }, { resultTypes: ['violations'] })");
  assert.deepEqual(violations.map(({ id, nodes }) => `${name}, ${id}: ${nodes[0].html}`), []);
}
