// SPDX-License-Identifier: MPL-2.0
// Reads the files mermaid, otlp and perfetto of this folder. Started by trace_views_test.py: CHROMIUM.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { chromium } from "playwright-core";
import protobuf from "protobufjs";
import { JsonTraceSerializer } from "@opentelemetry/otlp-transformer";

const browser = await chromium.launch({ executablePath: process.argv[2] }), page = await browser.newPage();
await page.addScriptTag({ path: "package/dist/mermaid.min.js" });
assert.match(await page.evaluate(async text => (await mermaid.render("picture", text)).svg, readFileSync("mermaid", "utf8")),
  /RequestVote term=1.*more are left out|more are left out.*RequestVote term=1/s);
await browser.close();

// OpenTelemetry's own serializer must write each field of the file, with the same name, place and encoding.
const written = JSON.parse(readFileSync("otlp"), (key, value) => key === "parentSpanId" && value === "" ? undefined : value);
const attributesOf = ({ attributes }) => Object.fromEntries(attributes.map(({ key, value }) => [key, value.stringValue]));
const timeOf = nanoseconds => [BigInt(nanoseconds) / 10n ** 9n, BigInt(nanoseconds) % 10n ** 9n].map(Number);
const sdkSpans = written.resourceSpans.flatMap(node => {
  const resource = { attributes: attributesOf(node.resource) };
  return node.scopeSpans[0].spans.map(span => ({
    resource,
    instrumentationScope: { name: "" },
    name: span.name,
    spanContext: () => ({ traceId: span.traceId, spanId: span.spanId }),
    parentSpanContext: { spanId: span.parentSpanId },
    startTime: timeOf(span.startTimeUnixNano),
    endTime: timeOf(span.endTimeUnixNano),
    attributes: attributesOf(span),
    status: {},
    events: [],
    links: [],
  }));
});
assert.partialDeepStrictEqual(JSON.parse(Buffer.from(JsonTraceSerializer.serializeRequest(sdkSpans))), written);
const spans = written.resourceSpans.flatMap(node => node.scopeSpans[0].spans);
for (const { traceId, spanId } of spans) assert.match(`${traceId} ${spanId}`, /^[0-9a-f]{32} [0-9a-f]{16}$/);
assert.equal(written.resourceSpans.length, 3);
assert.equal(spans.filter(span => !spans.some(parent => parent.spanId === span.parentSpanId)).length, 1);

// No package has Perfetto's schema; these are the fields that are used.
const { packet } = protobuf.parse(`
  message Trace { repeated Packet packet = 1; }
  message Packet { optional uint64 time = 8; optional Event event = 11; optional Track track = 60; }
  message Track { optional uint32 uuid = 1; }
  message Event { optional uint32 track = 11; optional string name = 23; repeated fixed64 begins = 47; repeated fixed64 ends = 48; }
`).root.lookupType("Trace").decode(readFileSync("perfetto"));
const tracks = new Set(), begun = new Map();
let flows = 0;
for (const { time, event, track } of packet) {
  if (track) tracks.add(track.uuid);
  else assert(tracks.has(event.track));
  for (const id of event?.begins ?? []) begun.set(+id, { time, name: event.name });
  for (const id of event?.ends ?? []) flows += begun.get(+id).name === event.name && begun.get(+id).time.lte(time);
}
console.log(`${packet.length - tracks.size} events, ${flows} flows`);
