// SPDX-License-Identifier: MPL-2.0
#include "observe/health/busiest.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <ranges>

#include "base/program/display.hpp"
#include "messages/load_rows.hpp"
#include "observe/health/client_cells.hpp"

namespace raftbus::observe {
namespace {

constexpr std::size_t kRowsByRequests = 6, kRowsByBytes = 4;
// A single key inside a listed prefix needs this share, or such keys would crowd out other
// prefixes.
constexpr double kHotKeyShare = 0.2;
constexpr std::size_t kShownOperationsMax = 3;

struct Rate {
    std::string name;
    double requests = 0, bytes = 0;
    double failures = 0;  // Errors and failed conditions.
    std::map<std::string, double> operations = {};
};
using Rates = std::vector<Rate>;
using Includes = bool (*)(const Rate& group, const Rate& member);

double rate_in(const Value& value) {
    const auto* rate = std::get_if<double>(&value.data);
    return rate != nullptr ? *rate : static_cast<double>(value.number());
}

Rates summed_rates(const std::vector<const NodeLook*>& nodes, std::string_view table) {
    std::map<std::string, Rate> sums;
    for (const NodeLook* node : nodes)
        for (const Value& row : node->vitals.value["load"][table].list()) {
            Rate& sum = sums[std::string(row[0].text())];
            sum.name = row[0].text();
            sum.requests += rate_in(row[1]);
            sum.bytes += rate_in(row[2]);
            sum.failures += rate_in(row[3]) + rate_in(row[4]);
            if (const auto* operations = std::get_if<Value::Map>(&row[5].data))
                for (const auto& [op, rate] : *operations) sum.operations[op] += rate_in(rate);
        }
    return std::ranges::to<Rates>(std::views::values(sums));
}

bool is_group_of(const Rate& group, const Rate& member) {
    return group.name.ends_with('*') && group.name != member.name &&
           member.name.starts_with(std::string_view(group.name).substr(0, group.name.size() - 1));
}

// "HOST:*" includes the connections of one program and user on that host.
bool is_host_of(const Rate& group, const Rate& member) {
    const RequestSender all = sender_in_row(group.name), one = sender_in_row(member.name);
    return is_group_of({all.address}, {one.address}) && all.protocol == one.protocol &&
           all.user == one.user && all.program == one.program;
}

// Removes each group whose load is nearly all that of one member, because the member says more.
Rates without_repeating_groups(const Rates& all, Includes includes) {
    const auto is_near = [](double part, double whole) {
        return std::abs(part - whole) <= whole / 10;
    };
    Rates kept = all;
    std::erase_if(kept, [&](const Rate& group) {
        return std::ranges::any_of(all, [&](const Rate& member) {
            return is_near(member.requests, group.requests) && is_near(member.bytes, group.bytes) &&
                   includes(group, member);
        });
    });
    return kept;
}

Rates without_ordinary_keys(const Rates& all) {
    Rates kept = all;
    std::erase_if(kept, [&](const Rate& key) {
        return !key.name.ends_with('*') && std::ranges::any_of(all, [&](const Rate& group) {
            return is_group_of(group, key) && key.requests <= kHotKeyShare * group.requests &&
                   key.bytes <= kHotKeyShare * group.bytes;
        });
    });
    return kept;
}

// Returns the rows with the most requests, and then the others among those with the most bytes.
Rates largest_rates(Rates rates) {
    std::ranges::stable_sort(rates, std::greater(), &Rate::bytes);
    const double many_bytes = rates.size() > kRowsByBytes ? rates[kRowsByBytes].bytes : -1;
    std::ranges::stable_sort(rates, std::greater(), &Rate::requests);
    Rates largest;
    for (std::size_t i = 0; i < rates.size(); ++i)
        if (i < kRowsByRequests || rates[i].bytes > many_bytes) largest.push_back(rates[i]);
    return largest;
}

// A rate above zero stays above zero.
Value whole_rate(double rate) {
    return static_cast<std::uint64_t>(rate > 0 ? std::clamp(std::round(rate), 1.0, 1e18) : 0);
}

// Returns "SET,GET", the most frequent operation first.
Value operations_cell(const Rate& client) {
    auto names = std::ranges::to<std::vector>(std::views::keys(client.operations));
    std::ranges::stable_sort(names, std::greater(),
                             [&](const std::string& op) { return client.operations.at(op); });
    if (names.empty()) return {};
    return fmt::format("{}", fmt::join(names | std::views::take(kShownOperationsMax), ","));
}

std::vector<Value> client_row(const Rate& rate) {
    const ClientCells client(sender_in_row(rate.name));
    const double failed = rate.requests > 0 ? 100 * rate.failures / rate.requests : 0;
    return {client.address,         client.program,     client.pid,
            client.protocol,        client.user,        whole_rate(rate.requests),
            whole_rate(rate.bytes), whole_rate(failed), operations_cell(rate)};
}

}  // namespace

Busiest busiest_of(const std::vector<const NodeLook*>& nodes) {
    Busiest busiest{{{"prefix", "requests", "bytes"}, {}},
                    {{"client", "program", "pid", "protocol", "user", "requests", "bytes", "errors",
                      "operations"},
                     {}}};
    const Rates prefixes = without_repeating_groups(summed_rates(nodes, "prefixes"), is_group_of);
    for (const Rate& rate : largest_rates(without_ordinary_keys(prefixes)))
        busiest.prefixes.rows.push_back(
            {with_unicode_escapes(rate.name), whole_rate(rate.requests), whole_rate(rate.bytes)});
    const Rates clients = without_repeating_groups(summed_rates(nodes, "clients"), is_host_of);
    for (const Rate& rate : largest_rates(clients))
        busiest.clients.rows.push_back(client_row(rate));
    std::vector<std::uint64_t> missing;
    for (const NodeLook* node : nodes)
        if (node->status && node->vitals.value["load"].empty()) missing.push_back(node->node);
    if (!missing.empty())
        busiest.caveat = fmt::format(
            "The busiest prefixes and clients omit n{}. A node reports them only with this "
            "release, with --trace, and to a user who may trace.",
            fmt::join(missing, ", n"));
    return busiest;
}

}  // namespace raftbus::observe
