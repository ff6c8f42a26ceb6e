// SPDX-License-Identifier: MPL-2.0
// server: the connection to the program that serves the page. Must not know: the views.

const SERVER_GONE = "The server of this web UI does not respond.";
const MAY_BE_APPLIED = "The request may still have been applied.";
const CHANGING_OPS = ["SET", "DELETE", "REVOKE", "ELECT", "SNAPSHOT", "fault"];

/** An HTTP status other than 200, or a request that the cluster refused. */
class Refusal extends Error {
  /**
   * @param {string} message
   * @param {number | string} [code] The HTTP status, or the protocol's error code.
   */
  constructor(message, code) {
    super(message);
    this.code = code;
  }
}

/** @type {(error: unknown, code: number | string) => boolean} */
const refusedWith = (error, code) => error instanceof Refusal && error.code === code;
/** @param {number} ms */
const delay = ms => new Promise(resolve => setTimeout(resolve, ms));

/**
 * Throws a Refusal if the server does not answer with 200.
 * @param {string} path
 * @param {RequestInit} [options]
 * @param {string} [secret]
 */
async function send(path, options = {}, secret = sessionStorage.token ?? "") {
  const patience = new AbortController(), timer = setTimeout(() => patience.abort(), 60_000);
  const response = await fetch(`${path}?${secret}`, { signal: patience.signal, ...options }).catch(() => null);
  clearTimeout(timer);
  if (!response) throw new Refusal(SERVER_GONE);
  if (!response.ok) throw new Refusal((await response.text()).trim(), response.status);
  return response;
}

/** @type {(path: string, body: string, secret?: string) => Promise<any>} */
const post = async (path, body, secret) => (await send(path, { method: "POST", body }, secret)).json();

/**
 * Sends a request to the cluster at once. Throws a Refusal unless the request succeeds.
 * @param {Record<string, unknown>} request
 */
async function callNow(request) {
  const changes = CHANGING_OPS.includes(String(request.op));
  const reply = await post("call", JSON.stringify(request)).catch(error => {
    const lost = !(error instanceof Refusal && error.code);
    throw lost && changes ? new Refusal(`${SERVER_GONE} ${MAY_BE_APPLIED}`) : error;
  });
  if (reply.ok) return reply;
  const text = reply.message.replace(/^UNAUTHORIZED: /, "");
  if (changes && reply.executed === "unknown") throw new Refusal(`The outcome is unknown: ${text}. ${MAY_BE_APPLIED}`, reply.error);
  throw new Refusal(`${reply.error === "UNAUTHORIZED" ? "Permission denied" : "The request failed"}: ${text}.`, reply.error);
}

/** @type {Promise<unknown>} */
let lastCall = Promise.resolve();

/**
 * Like callNow(), but one call at a time: waiting calls must not occupy the connections that the frames need.
 * @param {Record<string, unknown>} request
 * @param {AbortSignal} [signal] Once it is aborted, the request is not sent and its reply is dropped.
 * @returns {Promise<any>}
 */
function call(request, signal) {
  const reply = lastCall.then(() => signal?.aborted || callNow(request)).finally(() => signal?.throwIfAborted());
  lastCall = reply.catch(() => {});
  return reply;
}

/** Hands out signals, of which only the newest is not aborted. */
class Latest {
  #controller = new AbortController();

  get signal() { return this.#controller.signal; }

  renew() {
    this.#controller.abort();
    this.#controller = new AbortController();
    return this.signal;
  }
}

/**
 * Polls for frames and samples until the server rejects the token, and then throws that Refusal.
 * Each response is a finite stream of server-sent events. Unlike EventSource, fetch() reveals the status.
 * @param {{frames(frames: Frame[], samples: Sample[]): void, trouble(reason: string): void}} listener
 */
async function listen(listener) {
  for (let id = ""; ;) {
    const late = setTimeout(() => listener.trouble(SERVER_GONE), 2_500);
    let text = "";
    try {
      const response = await send("events", { headers: { "Last-Event-ID": id } }).finally(() => clearTimeout(late));
      text = await response.text();
    } catch (error) {
      if (refusedWith(error, 401) || refusedWith(error, 403)) throw error;
      listener.trouble(SERVER_GONE);
    }
    const events = text.split("\n\n").map(event => Object.fromEntries(event.split("\n").map(line =>
      [line.slice(0, line.indexOf(":")), line.slice(line.indexOf(":") + 2)])));
    const frames = events.filter(event => event.id);
    id = frames.at(-1)?.id ?? id;
    if (text) listener.frames(frames.map(event => JSON.parse(event.data)), events[0].event === "samples" ? JSON.parse(events[0].data) : []);
    await delay(Number(events[0].retry ?? 1000));
  }
}
