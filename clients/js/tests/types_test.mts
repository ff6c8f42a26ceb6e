// SPDX-License-Identifier: MPL-2.0
// types_test: what a user's type check sees. tests/system/client_libraries/clients_test.py checks this
// file against the installed package, and does not run it.

import { Client } from "raftbus";

using client = new Client();
await using lock = await client.createLock("types").acquire();
await using lease = await client.createLease().grant();
await client.set("types", lock.token, { lease });

const item = await client.get("types");
export const value: Buffer | undefined = item?.value;
// @ts-expect-error A value is a Buffer. An unresolved type would accept any method.
item?.value.toUpperCase();

// @ts-expect-error The release of a lock is asynchronous, so it needs `await using`.
using unawaited = client.createLock("types");
