// SPDX-License-Identifier: MPL-2.0
// log: the client's log, for the rare events that no call can report.

import { printable } from "./values.js";

/** Node.js prints the warning to stderr, and passes it to the listeners of `process.on("warning")`. */
export function warn(message: string): void {
  process.emitWarning(printable(message), "RaftbusWarning");
}
