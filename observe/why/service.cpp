// SPDX-License-Identifier: MPL-2.0
#include "observe/why/service.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "messages/protocol/errors.hpp"
#include "messages/protocol/op_kinds.hpp"

namespace raftbus::observe {
namespace {

// A busy machine delays requests too, but not for this long, again and again.
constexpr Duration kSlowService = std::chrono::milliseconds(65);

// Returns the histogram for the operation with this name, or null if its times are left out.
TimeBuckets* times_for(Service& service, std::string_view name) {
    const auto& operations = client::kOperations.rows;
    const auto* found = std::ranges::find(operations, name, &client::OpInfo::name);
    if (found == std::end(operations)) return nullptr;
    const auto op = static_cast<client::Op>(found - operations);
    if (client::is_write(op)) return &service.writes;
    if (op == client::kOp<client::Heartbeat>) return &service.heartbeats;
    const bool is_read = op == client::kOp<client::Get> || op == client::kOp<client::QueryMachine>;
    return is_read ? &service.reads : nullptr;
}

std::uint64_t error_count(const Service& service) {
    return std::ranges::fold_left(std::views::values(service.errors), std::uint64_t{0},
                                  std::plus());
}

// Returns "1.2 ms (p99 4.0 ms)".
std::string times_text(const TimeBuckets& times) {
    constexpr std::uint64_t kEnoughForATail = 20;
    const std::string mean = latency_text(mean_of(times));
    if (count_of(times) < kEnoughForATail) return mean;
    return fmt::format("{} (p99 {})", mean, latency_text(quantile_of(times, 0.99)));
}

}  // namespace

void Service::add(const Counters& growth) {
    is_known = is_known || !growth.empty();
    for (const auto& [op, code, times] : growth.requests) {
        const std::uint64_t count = count_of(times);
        if (count == 0 || op == client::info_of(client::kOp<client::Status>).name) continue;
        requests += count;
        if (TimeBuckets* const kind = times_for(*this, op)) add_times(*kind, times);
        const std::optional<client::ErrorCode> error = client::error_named(code);
        if (error == client::ErrorCode::condition_failed)
            failed_conditions += count;
        else if (error)
            errors[code] += count;
    }
}

// A client that waits for each reply makes few slow requests, and still loses most of its time.
Duration Service::slow_time() const {
    Duration longest{};
    for (const TimeBuckets* times : {&writes, &reads, &heartbeats})
        if (const Duration time = weighted_mean_of(*times);
            time >= kSlowService && quantile_of(*times, 0.99) >= kSlowService)
            longest = std::max(longest, time);
    return longest;
}

bool Service::is_slow_throughout() const {
    return std::max({mean_of(writes), mean_of(reads), mean_of(heartbeats)}) >= kSlowService;
}

bool Service::is_failing() const {
    const std::uint64_t failed = error_count(*this);
    return failed > 0 && 50 * failed >= requests;
}

std::string Service::errors_text() const {
    if (errors.empty()) return "no request fails";
    const auto commonest =
        std::ranges::max_element(errors, {}, [](const auto& error) { return error.second; });
    const double percent =
        100 * static_cast<double>(error_count(*this)) / static_cast<double>(requests);
    return fmt::format("{:.{}f} % of the requests fail{} with {}", percent, percent < 1 ? 2 : 0,
                       errors.size() > 1 ? ", most often" : "", commonest->first);
}

std::string Service::text() const {
    if (!is_known) return {};
    if (is_idle()) {
        std::string idle =
            errors.empty() ? "No write or GET is being served."
                           : fmt::format("No write or GET is being served, and {}.", errors_text());
        if (count_of(heartbeats) > 0)
            idle += fmt::format(" A round of heartbeats takes {}.", times_text(heartbeats));
        return idle;
    }
    if (count_of(writes) == 0)
        return fmt::format("Reads take {}, and {}.", times_text(reads), errors_text());
    const std::string of_reads = count_of(reads) > 0 ? ", reads " + times_text(reads) : "";
    const std::uint64_t percent = 100 * failed_conditions / count_of(writes);
    return fmt::format(
        "Writes take {}{}, and {}.{}", times_text(writes), of_reads, errors_text(),
        percent >= 10 ? fmt::format(" The condition of {} % of the writes does not hold.", percent)
                      : "");
}

Value Service::record() const {
    if (!is_known) return {};
    const auto mean_us = [](const TimeBuckets& times) {
        return count_of(times) > 0 ? Value(mean_of(times).count()) : Value();
    };
    return Value::Map{{"text", text()},
                      {"write_us", mean_us(writes)},
                      {"read_us", mean_us(reads)},
                      {"heartbeat_us", mean_us(heartbeats)},
                      {"requests", requests},
                      {"errors", error_count(*this)}};
}

Service service_between(const Look& before, const Look& after) {
    Service service;
    for (const NodeLook& node : after.nodes) service.add(node.since(before.find(node.node)));
    return service;
}

std::string latency_text(Duration latency) {
    const double seconds = seconds_in(latency);
    if (seconds >= 1) return fmt::format("{:.1f} s", seconds);
    return fmt::format("{:.{}f} ms", 1e3 * seconds, seconds < 0.0001 ? 2 : seconds < 0.01 ? 1 : 0);
}

}  // namespace raftbus::observe
