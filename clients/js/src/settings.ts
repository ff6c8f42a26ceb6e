// SPDX-License-Identifier: MPL-2.0
// settings: where the nodes are, and the key that they ask for.
// Owns: the defaults, and the forms of endpoints and key files. Must not know: sockets.

import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join } from "node:path";

const ADDRESS = /^(\[.+\]|[\w.-]+)(?::(\d+))?$/;
const HTTP_URL = /^http:\/\/([^/]*)\/?$/; // as etcd writes endpoints
const KEY_LINE = /^(\w+) +([0-9a-zA-Z.:+=^!/*?&<>()[\]{}@%$#-]{40})\s*$/gm;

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

/** The key in the file that is named, or in the user's file for that endpoint or for all. */
export function readKey(path: string | undefined, endpoint: string): Key | undefined {
  const config = join(process.env.XDG_CONFIG_HOME || join(homedir(), ".config"), "raftbus");
  const usual = [join(config, "keys", endpoint.replace("tcp://", "")), join(config, "key")];
  path ||= process.env.RAFTBUS_KEY || usual.find(existsSync);
  if (!path || path === "none") return undefined;
  // Credentials are ASCII, so dropping the other bytes removes byte order marks and UTF-16.
  const ascii = readFileSync(path).filter((byte) => byte > 0 && byte < 0x80);
  const lines = [...Buffer.from(ascii).toString().matchAll(KEY_LINE)];
  const key = Object.fromEntries(lines.map(([, name, z85]) => [name, z85]));
  if (!key.server || !key.public || !key.secret) {
    throw new TypeError(`${path} needs the lines server, public and secret, each with a Z85 key`);
  }
  return { curveServerKey: key.server, curvePublicKey: key.public, curveSecretKey: key.secret };
}
