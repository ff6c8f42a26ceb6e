// SPDX-License-Identifier: MPL-2.0
// settings: where the nodes are, and the key that they ask for.
// Owns: the defaults, and the forms of endpoints and key files. Must not know: sockets.

import { closeSync, existsSync, openSync, readSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join } from "node:path";

const ADDRESS = /^(\[.+\]|[\w.-]+)(?::(\d+))?$/;
const HTTP_URL = /^http:\/\/([^/]*)\/?$/; // as etcd writes endpoints
const Z85_KEY = /^[0-9a-zA-Z.:+=^!/*?&<>()[\]{}@%$#-]{40}$/;
const KEY_FILE_BYTES_MAX = 1 << 20;
// The mark of UTF-32LE begins with that of UTF-16LE, so the order matters.
const MARKED_ENCODINGS = [["fffe0000", "UTF-32LE"], ["0000feff", "UTF-32BE"], ["fffe", "UTF-16LE"], ["feff", "UTF-16BE"]];

/** The nodes' public CURVE key and this client's pair, as options of a socket. */
export interface Key { curveServerKey: string; curvePublicKey: string; curveSecretKey: string }

/** The client's name in traces. The default is the name of the script. */
export function readName(given: unknown = ""): string {
  if (typeof given !== "string") throw new TypeError(`name must be a string, not ${typeof given}`);
  return given || basename(process.argv[1] ?? "") || "node";
}

/** ZeroMQ's form of each endpoint. A port alone belongs to the host before it. */
export function readEndpoints(given: string | string[] = ""): string[] {
  if (Array.isArray(given) && !(given.length && given.every(Boolean))) {
    throw new TypeError("the list of endpoints is empty, or has an empty item");
  }
  const list = String(given) || process.env.RAFTBUS_ENDPOINTS || "127.0.0.1:7238,7248,7258";
  let host = "127.0.0.1";
  return list.split(",").map((text) => {
    const item = text.trim().replace(/^tcp:\/\//, "").replace(HTTP_URL, "$1");
    if (item.startsWith("ipc://")) return item;
    const address = !item.startsWith("[object ") && ADDRESS.exec(/^\d+$/.test(item) ? `${host}:${item}` : item);
    if (!address) throw new TypeError(`'${item}' is not host:port`);
    host = address[1];
    return `tcp://${host}:${address[2] ?? 7238}`;
  });
}

/** The same for an argument that selects one node. */
export function readEndpoint(given: string): string {
  const [endpoint, ...others] = readEndpoints(given);
  if (others.length) throw new TypeError(`'${given}' must be the endpoint of one node`);
  return endpoint;
}

/** The file that is named, or the user's file for that endpoint or for all. */
export function findKeyFile(path: string | undefined, endpoint: string): string | undefined {
  const config = join(process.env.XDG_CONFIG_HOME || join(homedir(), ".config"), "raftbus");
  const usual = [join(config, "keys", endpoint.replace("tcp://", "")), join(config, "key")];
  path ||= process.env.RAFTBUS_KEY || usual.find(existsSync);
  return path === "none" ? undefined : path;
}

export function readKey(path: string): Key {
  const content = readHead(path, KEY_FILE_BYTES_MAX + 1);
  try {
    const lines = textLines(content);
    const [server, own, secret] = ["server", "public", "secret"].map((name) => keyOnLine(name, lines));
    return { curveServerKey: server, curvePublicKey: own, curveSecretKey: secret };
  } catch (cause) {
    throw new TypeError(`cannot use the key file ${path}: ${(cause as Error).message}; ` +
      "an admin can create a key file with raftbus keys add");
  }
}

/** The first bytes of a file, or of a pipe, which may have no end. */
function readHead(path: string, bytesMax: number): Buffer {
  const head = Buffer.alloc(bytesMax);
  const file = openSync(path, "r");
  try {
    for (let size = 0; ;) {
      const added = readSync(file, head, size, bytesMax - size, null);
      if (!added) return head.subarray(0, size);
      size += added;
    }
  } finally {
    closeSync(file);
  }
}

/** Decodes a file by the rules of the program (base/os/text_file.hpp). */
function textLines(content: Buffer): string[] {
  if (content.length > KEY_FILE_BYTES_MAX) throw new Error("it is larger than the limit of 1 MiB");
  const [, encoding] = MARKED_ENCODINGS.find(([mark]) => content.toString("hex", 0, 4).startsWith(mark)) ?? [];
  const text = encoding ? decodeWide(content, encoding) : content.toString();
  if (text.includes("\0")) {
    throw new Error("it contains NUL bytes, like binary data or UTF-16 without a byte order mark");
  }
  return text.split(/[\r\n]/).map((line) => line.replace(/^\uFEFF+/, ""));
}

/** Decodes UTF-16 or UTF-32. TextDecoder lacks the latter. */
function decodeWide(content: Buffer, encoding: string): string {
  const invalid = new Error(`it begins as ${encoding}, but has an invalid or incomplete character`);
  const width = encoding.startsWith("UTF-32") ? 4 : 2;
  if (content.length % width) throw invalid;
  let text = "";
  for (let offset = 0; offset < content.length; offset += width) {
    const unit = encoding.endsWith("LE") ? content.readUIntLE(offset, width) : content.readUIntBE(offset, width);
    if (unit > 0x10ffff) throw invalid;
    text += String.fromCodePoint(unit);
  }
  if (!text.isWellFormed()) throw invalid;
  return text;
}

function keyOnLine(name: string, lines: string[]): string {
  const found = lines.map((line): string[] => line.match(/[^ \t\v\f]+/g) ?? []).filter(([word]) => word === name);
  if (found.length !== 1 || found[0].length < 2) throw new Error(`it must have exactly one line "${name} …"`);
  const [[, key]] = found;
  if (!Z85_KEY.test(key)) throw new Error(`the line "${name}" does not contain 40 characters of Z85`);
  return key;
}
