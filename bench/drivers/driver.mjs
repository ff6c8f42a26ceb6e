// SPDX-License-Identifier: MPL-2.0
// The driver of interfaces.py for the JavaScript client. It takes the client's module and an endpoint.

const host = Reflect.get(globalThis, "process");
const [library, endpoint] = host.argv.slice(2);
const ITEM = "v".repeat(100);
const LEASE_TTL_MS = 3_600_000;

/**
 * Adds up the weights of the elements, until the sum reaches `limit`.
 * @param {AsyncIterable<any>} elements
 * @param {(element: any) => number} weight
 */
async function sum(elements, weight = () => 1, limit = Infinity) {
  let total = 0;
  for await (const element of elements) {
    total += weight(element);
    if (total >= limit) break;
  }
  return total;
}

async function serve() {
  const { Client, Op, Txn } = await import(library);
  const client = new Client(endpoint);
  /** @type {Record<string, (key: string, amount: number, revision: number, number: number) => Promise<number>>} */
  const features = {
    get: async (key) => (await client.get(key)).value.length,
    set: (key, amount) => client.set(key, "v".repeat(amount)).then(() => amount),
    delete: async (key, _amount, _revision, number) => (await client.deleteRange(`${key}${number}/`)).count,
    scan: (key) => sum(client.scan(key)),
    async txn(key, amount) {
      const steps = Array.from({ length: amount }, (_, number) => Op.set(`${key}${number}`, ITEM));
      return (await client.txn(new Txn().andThen(...steps))).results.length;
    },
    watch: (key, amount, revision) => sum(client.watch({ prefix: key }, { after: revision }), () => 1, amount),
    history: async (key, amount) => (await client.history(key, { limit: amount })).changes.length,
    async lease(_key, amount) {
      const lease = await client.grantLease(LEASE_TTL_MS);
      await client.renewLease(lease);
      await client.revokeLease(lease);
      return amount;
    },
    leases: async () => (await client.leases()).length,
    lock: (key, amount) => client.lock(key, () => amount),
    backup: () => sum(client.backup(endpoint), (piece) => piece.bytes.length),
  };
  for await (const line of host.getBuiltinModule("node:readline").createInterface(host.stdin)) {
    const [feature, key, ...numbers] = line.split(" ");
    const [amount, revision, calls] = numbers.map(Number);
    let result = 0;
    for (let number = 0; number < calls; number++) result = await features[feature](key, amount, revision, number);
    console.log(`${result}`);
  }
  client.close();
}

serve();
export {};
