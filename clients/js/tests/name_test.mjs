// SPDX-License-Identifier: MPL-2.0
// name_test: writes under the default name and under a chosen one. tests/system/client_libraries/clients_test.py runs it.

import { throws } from "node:assert/strict";
import { Client } from "raftbus";

const unnamed = new Client(), named = new Client({ name: "billing" });
await unnamed.set("named/default", String(process.pid));
await named.set("named/chosen", "");
unnamed.close();
named.close();
throws(() => new Client({ name: 7 }), /name must be a string/);
