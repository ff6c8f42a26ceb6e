// SPDX-License-Identifier: MPL-2.0
#include "node/client_report.hpp"

#include <algorithm>
#include <map>

#include "base/os/clock.hpp"
#include "base/program/display.hpp"
#include "messages/load_rows.hpp"
#include "messages/trace.hpp"
#include "node/trace_file.hpp"

namespace raftbus::node {
namespace {

Value with_sender(Value::Map fields, const RequestSender& sender) {
    fields.append_range(fact_fields({.sender = sender}));
    return fields;
}

// Returns the name and the rates per second. Released readers take the first three by position.
Value load_row(std::string name, const Load& load, Duration covered) {
    const double seconds = std::max(std::chrono::duration<double>(covered).count(), 1.0);
    Value::Map operations;
    for (const auto& [op, requests] : load.operations)
        operations.emplace_back(std::string(op), requests / seconds);
    return Value::List{
        std::move(name),       load.requests / seconds,          load.bytes / seconds,
        load.errors / seconds, load.failed_conditions / seconds, operations};
}

Value load_answer(const LoadReport& report, bool with_keys) {
    Value::List prefixes, clients;
    for (const auto& [name, load] : report.prefixes.names())
        prefixes.push_back(load_row(escaped(name), load, report.covered));
    for (const auto& [name, load] : report.clients.names())
        clients.push_back(
            load_row(with_keys ? name : row_name_of(without_name(sender_in_row(name))), load,
                     report.covered));
    return Value::Map{{"prefixes", with_keys ? Value(prefixes) : Value()}, {"clients", clients}};
}

// One connection of an etcd client has several routes, which share an entry.
Value connections_answer(const LoadMeter& meter, const GatewayReport& gateway, bool with_keys) {
    struct Counts {
        std::uint64_t in_flight = 0, watches = 0;
    };
    std::map<std::string, Counts> by_name;
    const auto counts_of = [&](const ClientLoad& client) -> Counts& {
        const RequestSender sender = meter.sender_of(client.route.view());
        return by_name[row_name_of(with_keys ? sender : without_name(sender))];
    };
    for (const ClientLoad& client : gateway.busiest) counts_of(client).in_flight += client.count;
    for (const ClientLoad& client : gateway.watchers) counts_of(client).watches += client.count;
    Value::List connections;
    for (const auto& [name, counts] : by_name)
        connections.push_back(with_sender(
            {{"in_flight", counts.in_flight}, {"watches", counts.watches}}, sender_in_row(name)));
    return connections;
}

Value locks_answer(LoadMeter& meter, Moment now) {
    using std::chrono::milliseconds;
    Value::List locks;
    for (const auto& [key, entry] : meter.locks(now)) {
        RequestSender sender = meter.sender_of(entry.route);
        sender.user = entry.user;
        const Duration age = std::max(now - entry.written, Duration());
        locks.push_back(with_sender({{"lock", Blob{key}},
                                     {"revision", entry.revision},
                                     {"released", entry.released},
                                     {"renewed", entry.renewed},
                                     {"held", !entry.released && age < entry.ttl},
                                     {"ttl_ms", entry.ttl / milliseconds(1)},
                                     {"ago_ms", age / milliseconds(1)}},
                                    sender));
    }
    return locks;
}

Value waiters_answer(const LoadMeter& meter, const GatewayReport& gateway) {
    Value::List waiters;
    for (const LockWaiter& waiter : gateway.waiters)
        waiters.push_back(with_sender({{"lock", Blob{std::string(waiter.lock.view())}}},
                                      meter.sender_of(waiter.route.view())));
    return waiters;
}

}  // namespace

Value::Map client_report(LoadMeter& meter, const GatewayReport& gateway, bool with_keys) {
    const Moment now = steady_now();
    Value::Map fields{{"clients", connections_answer(meter, gateway, with_keys)},
                      {"load", load_answer(meter.report(now), with_keys)}};
    if (!with_keys) return fields;
    fields.emplace_back("locks", locks_answer(meter, now));
    fields.emplace_back("locks_complete_ms",
                        (now - meter.locks_complete_since()) / std::chrono::milliseconds(1));
    fields.emplace_back("waiters", waiters_answer(meter, gateway));
    return fields;
}

}  // namespace raftbus::node
