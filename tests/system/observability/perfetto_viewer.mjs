// SPDX-License-Identifier: MPL-2.0
// Opens run.pftrace of this folder in Perfetto's own viewer, and prints what that has made of it.
// Started by trace_views_test.py: CHROMIUM FOLDER_OF_THE_VIEWER.
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { extname, join } from "node:path";
import { chromium } from "playwright-core";

const [, , browserPath, viewer] = process.argv;
const TYPES = { ".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".wasm": "application/wasm" };
const server = createServer(async (request, response) => {
  const path = new URL(request.url, "http://host").pathname.replace(/\/$/, "/index.html");
  const bytes = await readFile(join(viewer, path)).catch(() => null);
  response.writeHead(bytes ? 200 : 404, { "content-type": TYPES[extname(path)] ?? "application/octet-stream" }).end(bytes);
});
await new Promise(listens => server.listen(0, "127.0.0.1", listens));

const browser = await chromium.launch({ executablePath: browserPath, args: ["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"] });
const page = await browser.newPage({ bypassCSP: true });
page.setDefaultTimeout(100_000);
await page.goto(`http://127.0.0.1:${server.address().port}/?testing=1`);
await page.setInputFiles("input.trace_file", "run.pftrace");
await page.getByText(/^n1/).first().waitFor();
const count = sql => page.evaluate(async query => {
  const [engine] = window.globals.engines.values();
  return (await engine.getProxy("test").query(`select count(*) as n ${query}`)).firstRow({ n: 0 }).n;
}, sql);
console.log(`${await count("from slice")} events, ${await count("from flow")} flows, ` +
  `${await count("from track where id in (select track_id from slice)")} tracks, ` +
  `${await count("from stats where severity != 'info' and value > 0")} errors`);
await browser.close();
server.close();
