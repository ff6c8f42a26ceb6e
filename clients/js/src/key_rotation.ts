// SPDX-License-Identifier: MPL-2.0
// key_rotation: tries the key of a replaced key file, while the client continues with its working key.
// Owns: the links for that trial. Must not know: the links that carry requests.

import { isDeepStrictEqual } from "node:util";
import type { KeyFile } from "./key_file.js";
import { Link } from "./link.js";
import type { Key } from "./settings.js";
import type { Fields } from "./values.js";

const CHECK_INTERVAL_MS = 1000;

/** What a rotation needs from the client's other links. */
export interface KeyUser {
  endpoints(): string[];
  /** Whether the node with this status may vouch for a new key. */
  isTrusted(status: Fields): boolean;
  useKey(key: Key): void;
}

function obstacle({ endpoint, up, refusal, trouble }: Link): string {
  return `${endpoint} (${up ? refusal?.message ?? "the node belongs to another cluster" : trouble})`;
}

/** Has a link to each endpoint while the file has a candidate, until close(). */
export class KeyRotation {
  #probes: Link[] = [];
  #key?: Key; // of the probes
  #timer = setInterval(() => this.check(), CHECK_INTERVAL_MS).unref();

  constructor(private file: KeyFile, private name: string, private user: KeyUser) {}

  /** Looks at the file now, and returns whether a new key is being tried. */
  check(): boolean {
    this.file.refresh();
    const key = this.file.candidate;
    const endpoints = this.user.endpoints().filter((one) => key && one.startsWith("tcp://")).sort();
    if (key !== this.#key || !isDeepStrictEqual(endpoints, this.#probes.map((probe) => probe.endpoint))) {
      this.#endTrial();
      this.#key = key;
      this.#probes = endpoints.map((one) => new Link(one, key, this.name, (probe) => this.#onNews(probe), () => false));
    }
    return this.#probes.length > 0;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#endTrial();
  }

  #endTrial(): void {
    for (const probe of this.#probes.splice(0)) probe.close();
  }

  #onNews({ status }: Link): void {
    if (status.cluster && this.user.isTrusted(status)) {
      this.#endTrial();
      if (this.file.adopt(status.user ?? "")) this.user.useKey(this.file.key);
    } else if (this.#probes.length && this.#probes.every((probe) => probe.tried)) {
      this.file.report(`no node has accepted the new key yet: ${this.#probes.map(obstacle).join(", ")}`);
    }
  }
}
