// SPDX-License-Identifier: MPL-2.0
// machine_test: the package against a counter machine. tests/system/client_libraries/clients_test.py runs it.

import { deepEqual, ok } from "node:assert/strict";
import { Client } from "raftbus";

const client = new Client({ timeoutMs: 30_000 });
const added = await client.apply("add 2");
deepEqual([`${added.value}`, added.rejected], ["2", false]);
const refused = await client.apply(Buffer.from([255, 0]));
deepEqual([`${refused.value}`, refused.rejected], ["unknown command", true]);
const total = await client.query("total");
deepEqual([`${total.value}`, total.rejected], ["2", false]);
ok(total.revision >= refused.revision && refused.revision > added.revision);
ok((await client.query("nothing", { consistency: "local" })).rejected);
deepEqual(`${(await client.query("sleep 1500")).value}`, "slept");
await client.close();
