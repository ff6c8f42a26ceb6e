// SPDX-License-Identifier: MPL-2.0
// key_file: a client's key file, which an operator may replace at any time.
// Owns: the working key, and the key that may replace it. Must not know: connections.

import { statSync } from "node:fs";
import { isAbsolute } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { warn } from "./log.js";
import { readKey, type Key } from "./settings.js";

/** `key` changes only through adopt(). `candidate` is the file's key if that is valid and differs from `key`. */
export class KeyFile {
  key: Key;
  candidate?: Key;
  user = ""; // of `key`; empty until a node has reported it
  #path: string;
  #stamp?: string;
  #reported = false; // the log has a problem of the file's current content

  constructor(path: string) {
    this.#path = typeof path !== "string" || isAbsolute(path) ? path : `${process.cwd()}/${path}`;
    this.#stamp = this.#currentStamp();
    this.key = readKey(path);
  }

  /** Reads the file again if it has changed. */
  refresh(): void {
    const stamp = this.#currentStamp();
    if (stamp === this.#stamp) return;
    this.#stamp = stamp;
    this.candidate = undefined;
    this.#reported = false;
    if (!stamp) return this.report("it is missing, or is no regular file");
    try {
      const key = readKey(this.#path);
      if (!isDeepStrictEqual(key, this.key)) this.candidate = key;
    } catch (error) {
      this.report((error as Error).message);
    }
  }

  /** Takes the candidate, which a node has authenticated as `user`, unless the user would change. */
  adopt(user: string): boolean {
    const candidate = this.candidate!;
    this.candidate = undefined;
    if (this.user && this.user !== user) {
      this.#reported = false;
      this.report(`it belongs to the user ${user}, and a change from ${this.user} needs a restart`);
      return false;
    }
    this.key = candidate;
    return true;
  }

  /** Logs only the first problem of each content. */
  report(problem: string): void {
    if (!this.#reported) warn(`the key file ${this.#path} has changed, but the client keeps its previous key: ${problem}`);
    this.#reported = true;
  }

  /** A missing file has no stamp, and neither has a pipe, which cannot be read twice. */
  #currentStamp(): string | undefined {
    try {
      const status = statSync(this.#path, { bigint: true });
      return status.isFile() ? `${status.ino} ${status.size} ${status.ctimeNs}` : undefined;
    } catch {
      return undefined;
    }
  }
}
