// SPDX-License-Identifier: MPL-2.0
// client_report: the fields about clients in a node's answer to the question `vitals`
// (observe/trace/format.md).
//
// The gateway knows its clients only by their routes. They get their addresses and names here, so
// that requests do not pay for that.
#pragma once

#include "base/value.hpp"
#include "bus/metrics/load_meter.hpp"
#include "messages/local/reports.hpp"

namespace raftbus::node {

// Without `with_keys`, the fields have no keys, no locks and no names of programs.
Value::Map client_report(LoadMeter& meter, const GatewayReport& gateway, bool with_keys);

}  // namespace raftbus::node
