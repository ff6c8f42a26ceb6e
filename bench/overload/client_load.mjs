// SPDX-License-Identifier: MPL-2.0
// The load generator of run.py for the JavaScript client. Its first argument is the client's module.

/** @type {string[]} */
const words = Reflect.get(globalThis, "process").argv.slice(2);
const [library, op, value] = words;
const [rate, calls, timeoutMs] = words.slice(3).map(Number);
const fields = { SCAN: { prefix: value, limit: 10000 }, SET: { key: "load", value }, APPLY: { value }, QUERY: { value } }[op];

async function offer() {
  const { Client } = await import(library);
  const client = new Client();
  await client.noop();
  const began = performance.now();
  const elapsed = () => (performance.now() - began) / 1000;

  /** @param {number} due */
  async function call(due) {
    const outcome = await client.request(op, fields, { timeoutMs })
      .then(() => "ok", (/** @type {{executed: string}} */ error) => error.executed);
    console.log(`${outcome} ${due} ${elapsed()}`);
  }

  const pending = [];
  for (let number = 0; number < calls; number++) {
    const early = number / rate - elapsed();
    if (early > 0) await new Promise((resolve) => { setTimeout(resolve, 1000 * early); });
    pending.push(call(number / rate));
  }
  await Promise.all(pending);
  client.close();
}

offer();
export {};
