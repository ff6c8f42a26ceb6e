// SPDX-License-Identifier: MPL-2.0
// testing: temporary clusters of real nodes, for the tests of an application (docs/clients/testing.md).
// Owns: the process `raftbus demo --for-tests`. Must not know: how nodes are started or broken.

import { spawn, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { Client } from "./client.js";
import type { ClientOptions } from "./options.js";
import { RaftbusError, type Fields, type LeaseLike } from "./values.js";
import { now, sleep } from "./waiter.js";

const LEADER_TIMEOUT_MS = 20_000;
const LEADER_POLL_INTERVAL_MS = 20;

export interface ClusterOptions {
  /** The number of nodes. Default: 1. */
  nodes?: number;
  /** The path of the command `raftbus`. Default: $RAFTBUS_BIN, or the one in PATH. */
  program?: string;
}

/** Starts a cluster with a leader, on free ports of loopback. Its nodes have the ids 1 to `nodes`. */
export async function startCluster(options?: ClusterOptions): Promise<Cluster> {
  const { nodes = 1, program = process.env.RAFTBUS_BIN || "raftbus" } = options ?? {};
  // In a session of its own, the process survives a kill of the test's group, and cleans up.
  const demo = spawn(program, ["demo", `${nodes}`, "--for-tests"],
    { stdio: ["pipe", "pipe", "inherit"], detached: true });
  await once(demo, "spawn").catch((cause) => {
    throw new Error(`cannot run the program ${program}: install raftbus, or set RAFTBUS_BIN to its path`, { cause });
  });
  return new Cluster(demo).open();
}

/** Its nodes and their data end with close(), with the scope of `await using`, or with this process. */
export class Cluster {
  #demo: ChildProcessByStdio<Writable, Readable, null>;
  #lines: AsyncIterator<string>;
  #ended: Promise<unknown[]>;
  #clients: Client[] = [];
  endpoints: string[] = [];
  /** It has the logs n1.log, n2.log, … */
  directory = "";

  /** @internal */
  constructor(demo: ChildProcessByStdio<Writable, Readable, null>) {
    this.#demo = demo;
    this.#lines = createInterface({ input: demo.stdout })[Symbol.asyncIterator]();
    this.#ended = once(demo, "close");
    demo.stdin.on("error", () => {}); // #read() reports that the process has ended
  }

  /** @internal */
  async open(): Promise<this> {
    ({ endpoints: this.endpoints, directory: this.directory } = await this.#read());
    return this;
  }

  /** Closes the clients from client(), stops the nodes, and deletes their data. */
  async close(): Promise<void> {
    for (const client of this.#clients.splice(0)) client.close();
    this.#demo.stdin.end();
    await this.#ended;
  }

  /** Calls close() at the end of the scope of `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** The variables that lead a client with default settings, or a command, to this cluster. */
  get environment(): Record<string, string> {
    return { RAFTBUS_ENDPOINTS: this.endpoints.join(), RAFTBUS_KEY: "none" };
  }

  /** A new client of this cluster. */
  client(options?: Omit<ClientOptions, "endpoints" | "key">): Client {
    const client = new Client(this.endpoints, { ...options, key: "none" });
    this.#clients.push(client);
    return client;
  }

  /** Waits until a node leads with a quorum, and returns its id. */
  async leader(): Promise<number> {
    using client = new Client(this.endpoints, { key: "none", timeoutMs: 1000 });
    for (const deadline = now() + LEADER_TIMEOUT_MS; now() < deadline; await sleep(LEADER_POLL_INTERVAL_MS)) {
      try {
        return (await client.request("HEARTBEAT")).leader;
      } catch (error) {
        if (!(error instanceof RaftbusError)) throw error;
      }
    }
    throw new Error(`no node has become the leader in ${LEADER_TIMEOUT_MS / 1000} s`);
  }

  /** Ends the node as in a crash. Its data stays. */
  kill(node: number): Promise<void> {
    return this.#cause(`kill ${node}`);
  }

  /** Starts a node again, on the same ports. */
  start(node: number): Promise<void> {
    return this.#cause(`start ${node}`);
  }

  /** Freezes the node. Its connections stay open. */
  pause(node: number): Promise<void> {
    return this.#cause(`pause ${node}`);
  }

  /** Lets a paused node continue. */
  resume(node: number): Promise<void> {
    return this.#cause(`resume ${node}`);
  }

  /** Cuts the node off from the other nodes, in the place of any earlier cut. Clients still reach it. */
  cut(node: number): Promise<void> {
    return this.#cause(`cut ${node}`);
  }

  /** Undoes all faults. */
  heal(): Promise<void> {
    return this.#cause("heal");
  }

  /** Ends the lease and deletes its keys, without the knowledge of its owner. */
  async expire(lease: LeaseLike): Promise<void> {
    using client = new Client(this.endpoints, { key: "none" });
    await client.revokeLease(lease);
  }

  async #cause(fault: string): Promise<void> {
    this.#demo.stdin.write(`${fault}\n`);
    const { ok, message } = await this.#read();
    if (!ok) throw new Error(`${fault}: ${message}`);
  }

  async #read(): Promise<Fields> {
    const line = await this.#lines.next();
    if (!line.done) return JSON.parse(line.value);
    const [code] = await this.#ended;
    throw new Error(`raftbus demo has ended with the code ${code}; stderr has the cause`);
  }
}
