// SPDX-License-Identifier: MPL-2.0
// permissions: what the user's role allows.

/**
 * Only an admin can list permissions, so this class learns them by trying reads.
 * Invariant: `prefixes` are labels of readable prefixes in byte order, and none of them begins with another.
 */
class UserPermissions {
  /** @type {string[]} */
  prefixes = [];
  writes;
  /** @type {Promise<void> | null} */
  #discovery = null;

  /** @param {boolean} writes Whether the server accepts writes. */
  constructor(writes) { this.writes = writes; }

  get readsAll() { return this.prefixes[0] === ""; }

  /** Resolves when the fields are set. After a failure, the next call tries again. */
  known() {
    return this.#discovery ??= this.#discover().catch(error => {
      this.#discovery = null;
      throw error;
    });
  }

  /** Tries all prefixes again, because an admin may have changed the role. */
  async relearn() {
    await this.known();
    this.prefixes = [];
    this.#discovery = null;
    await this.known();
  }

  /**
   * Tries a name as a prefix and as a folder, also among the locks. Returns whether one of these is readable.
   * @param {string} name A label.
   */
  async learn(name) {
    let found = false;
    for (const prefix of [name, `${name}/`, LOCK_PREFIX + name, `${LOCK_PREFIX}${name}/`]) {
      if (!this.covers(prefix) && await this.#permits({ op: "SCAN", prefix: keyOf(prefix), limit: 1, keys_only: true })) {
        this.prefixes = [...this.prefixes.filter(other => !other.startsWith(prefix)), prefix]
          .sort((a, b) => binaryOf(keyOf(a)) < binaryOf(keyOf(b)) ? -1 : 1);
        sessionStorage.prefixes = JSON.stringify(this.prefixes);
      }
      found ||= this.covers(prefix);
    }
    return found;
  }

  /** @param {string} label */
  covers(label) { return this.prefixes.some(prefix => label.startsWith(prefix)); }

  async #discover() {
    const { user } = await call({ op: "STATUS" }), earlier = JSON.parse(sessionStorage.prefixes ?? "[]");
    if (!user) {
      this.prefixes = [""];
      return;
    }
    // Only a watcher may not list leases, and a watcher may write nothing.
    this.writes &&= await this.#permits({ op: "LEASES" });
    document.body.classList.toggle("read-only", !this.writes);
    for (const name of new Set(["", labelOf(user), ...earlier])) await this.learn(name);
  }

  /** @param {Record<string, unknown>} request */
  async #permits(request) {
    try {
      await call(request);
      return true;
    } catch (error) {
      if (refusedWith(error, "UNAUTHORIZED")) return false;
      throw error;
    }
  }
}
