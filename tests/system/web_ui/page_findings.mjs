// SPDX-License-Identifier: MPL-2.0
// Reads links from stdin, and answers each with one line of JSON: the kinds and texts of the overview's visible findings.
import { createInterface } from "node:readline";
import { chromium } from "playwright-core";

const browser = await chromium.launch({ executablePath: process.argv[2], args: ["--disable-gpu"] });
let page, opened;
for await (const link of createInterface({ input: process.stdin })) {
  if (link !== opened) {
    await page?.close();
    page = await browser.newPage();
    await page.goto(link);
    opened = link;
  }
  await page.waitForTimeout(100);
  console.log(JSON.stringify(await page.locator("#verdict li[data-kind]:visible")
    .evaluateAll(items => items.map(item => [item.dataset.kind, item.textContent]))));
}
await browser.close();
