// SPDX-License-Identifier: MPL-2.0
// Tests the web UI's pure functions without a browser.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { runInThisContext } from "node:vm";

const source = ["bytes", "diff", "requests", "timeline"].map(name => readFileSync(new URL(`../../../observe/page/web/${name}.js`, import.meta.url), "utf8")).join("");
const { labelOf, keyOf, fromBinary, layOutJson, formOf, textOf, dataOf, diffLines, comparableLines, splitAtChange } = runInThisContext(
  `${source}; ({ labelOf, keyOf, fromBinary, layOutJson, formOf, textOf, dataOf, diffLines, comparableLines, splitAtChange })`);
const { previewOf, readableOf, binaryLines, labelOfTyped, fieldTextOf } = runInThisContext("({ previewOf, readableOf, binaryLines, labelOfTyped, fieldTextOf })");

/** Returns all sequences of at most `length` parts. */
const sequences = (parts, length) => length ? [[], ...sequences(parts, length - 1).flatMap(rest => parts.map(part => [part, ...rest]))] : [[]];

test("a refused vote has a sentence for each reason, and needs none", () => {
  const sentenceOf = runInThisContext("sentenceOf");
  const refusal = (type, more) => sentenceOf({ type, from: "n1.election", to: "n2.election", text: `${type} term=3 granted=no current=2${more}` });
  const header = readFileSync(new URL("../../../messages/raft/raft.hpp", import.meta.url), "utf8");
  const reasons = header.match(/enum class VoteRefusal[^}]*/)[0].match(/(?<=^ +)\w+(?=,)/gm).slice(1);
  assert.notEqual(reasons.length, 0);
  for (const reason of reasons)
    for (const type of ["PreVoteReply", "RequestVoteReply"])
      assert.match(refusal(type, ` why=${reason.replaceAll("_", "-")}`), /^n1 \w+ not vote for n2 in term 3, because /);
  assert.equal(refusal("RequestVoteReply", ""), "n1 does not vote for n2 in term 3.");
});

test("a label determines its key", () => {
  for (const parts of sequences(["\xe2\x80\xb9", "\xe2\x80\xba", "2d", "\xf0\x9f\x90\x80", " ", "\n", "\xc3", "\xa9", "\xff", "\xef\xbb\xbf", "\xed\xa0\x80"], 4)) {
    const key = fromBinary(parts.join(""));
    assert.deepEqual(keyOf(labelOf(key)), key);
    assert.equal(labelOfTyped(fieldTextOf(labelOf(key))), labelOf(key));
  }
});

test("a label escapes only what a reader could not see", () => {
  assert.equal(labelOf("café/C:\\dir 日本"), "café/C:\\dir 日本");
  assert.equal(labelOf("a\u202eb\t"), "a‹e2›‹80›‹ae›b‹09›");
  assert.equal(labelOf(fromBinary("\xc3\xa9/\xff")), "é/‹ff›");
});

test("a typed name is literal", () => {
  for (const name of ["a\\x2db", "C:\\x64\\app", "caf\\xc3\\xa9", "a\\x20b", "a ", "\\x86", "‹86›", "🐀"]) assert.equal(keyOf(labelOfTyped(name)), name);
});

test("binary data shows its text, or its bytes if it has no words", () => {
  assert.equal(readableOf(fromBinary("\0caf\xc3\xa9\xff\\x41\xe2\x80\xae")), "·café·\\x41···");
  assert.equal(previewOf("\x12\tConfigMap"), "··ConfigMap");
  assert.equal(previewOf(fromBinary("\xff\0")), "‹ff›‹00›");
  assert.deepEqual(comparableLines(fromBinary("\xff\0"), null), [["ff 00"], []]);
});

test("the lines of binary data determine its bytes, and begin with its strings", () => {
  for (const parts of sequences(["\xe2\x80\xb9", "00\xe2\x80\xba", "word", "\n", "\0".repeat(17), "\xc3", "\xa9"], 4)) {
    const value = fromBinary(parts.join(""));
    assert.deepEqual(keyOf(binaryLines(value).join("")), value);
  }
  assert.deepEqual(binaryLines("k8s\0v1\x12Pod\x04shop"), ["k8s‹00›v1‹12›", "Pod‹04›", "shop"]);
  assert.equal(binaryLines("\0".repeat(33)).length, 3);
});

test("many reads displace neither a write nor a failure from the list of requests", () => {
  const request = (text, error = "") => ({ type: text.split(" ")[0], text, request: "n1-1", reply: { text: `Reply ${error}`, error } });
  const reads = Array.from({ length: 500 }, (_, i) => request(`Get key/${i}`));
  const lines = runInThisContext("requestLines")([request("Set colour"), request("Get secret", "UNAUTHORIZED"), ...reads], "");
  const texts = lines.map(({ message }) => message.text);
  assert.deepEqual([texts[0], texts[1], texts.at(-1)], ["Set colour", "Get secret", "Get key/499"]);
  assert(texts.length < 100);
});

test("indenting JSON changes no token", () => {
  const json = '{"a, b":[1.0,12345678901234567890,{}],"c":"\\" {: "}';
  assert.deepEqual(JSON.parse(layOutJson(json, true)), JSON.parse(json));
  assert.equal(layOutJson(layOutJson(json, true), false), json);
});

const layouts = sequences(["[", "1", "]", " ", "\n", "\r\n", "\r"], 4).map(parts => parts.join(""));

test("the form in which a value opens preserves its bytes", () => {
  for (const value of [...layouts, "[\n\t1\n]", "[\r\n  1\r\n]\r\n", "[\n  1\n]\n"]) {
    const form = formOf(value), text = textOf(value, form);
    assert(!text.includes("\r"));
    assert.equal(dataOf(text, form, value.includes("\r\n")), value);
  }
});

test("a diff hides no change of white space", () => {
  const values = ["[1]", "[1]\n", "[1]\r\n", "[1]\\r\n", "[1]␍\n", "[ 1]", " [1]", "[\n  1\n]", "[\n\t1\n]"];
  for (const before of values)
    for (const after of values.filter(value => value !== before)) assert.notDeepEqual(...comparableLines(before, after));
});

test("the marked part of a line consists of whole characters", () => {
  assert.deepEqual(splitAtChange("a😀b", "a😁b"), ["a", "😀", "b"]);
  assert.deepEqual(splitAtChange("aa", "aaa"), ["aa", "", ""]);
});

test("a diff contains both values", () => {
  const long = name => Array.from({ length: 1100 }, (_, i) => name + i), short = sequences(["a", "b", ""], 3);
  for (const [before, after] of [[long("a"), long("b")], ...short.flatMap(a => short.map(b => [a, b]))]) {
    const without = sign => diffLines(before, after).filter(line => line[0] !== sign).map(line => line.slice(1));
    assert.deepEqual([without("+"), without("-")], [before, after]);
  }
  assert.deepEqual(diffLines([..."axbc"], [..."abyc"]), [" a", "-x", " b", "+y", " c"]);
});
