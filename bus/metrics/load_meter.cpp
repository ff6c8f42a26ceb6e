// SPDX-License-Identifier: MPL-2.0
#include "bus/metrics/load_meter.hpp"

#include <algorithm>
#include <utility>

#include "messages/load_rows.hpp"

namespace raftbus {
namespace {

constexpr std::size_t kReportedNamesMax = 48;

// Returns the key's first prefixes that end in a separator, the prefix before the first digit of
// its last part, and the key. For "app/user42", these are "app/*", "app/user*" and "app/user42".
std::vector<std::string> names_of_key(std::string_view key) {
    constexpr std::size_t kLevelsMax = 4, kKeyBytesMax = 128;
    if (key.empty()) return {"(all keys)"};
    const std::string_view shown = key.substr(0, kKeyBytesMax);
    std::vector<std::string> names;
    std::size_t part = 0;  // The start of the part after the last separator so far.
    for (std::size_t at = 1; at < shown.size(); ++at) {
        if (shown[at] != '/' && shown[at] != ':' && shown[at] != '.') continue;
        part = at + 1;
        if (names.size() < kLevelsMax) names.push_back(std::string(shown.substr(0, part)) + '*');
    }
    const std::size_t digit = shown.find_first_of("0123456789", part);
    if (digit != std::string_view::npos && digit > part)
        names.push_back(std::string(shown.substr(0, digit)) + '*');
    if (part < shown.size()) names.push_back(std::string(shown) + (shown == key ? "" : "*"));
    return names;
}

}  // namespace

Load& Load::operator+=(const Load& other) {
    requests += other.requests;
    bytes += other.bytes;
    failed_conditions += other.failed_conditions;
    errors += other.errors;
    for (const auto& [op, count] : other.operations) {
        const auto known =
            std::ranges::find(operations, op, [](const auto& one) { return one.first; });
        if (known == operations.end())
            operations.emplace_back(op, count);
        else
            known->second += count;
    }
    return *this;
}

void LoadTable::add(std::string_view name, const Load& load, const Load& total) {
    auto found = names_.find(name);
    if (found == names_.end()) {
        if (names_.size() >= kNamesMax) keep_largest(kNamesMax / 2, total);
        found = names_.emplace(name, Load()).first;
    }
    found->second += load;
}

void LoadTable::add_all(const LoadTable& other) {
    for (const auto& [name, load] : other.names_) names_[name] += load;
}

void LoadTable::keep_largest(std::size_t count, const Load& total) {
    if (names_.size() <= count) return;
    std::vector<std::pair<double, Names::iterator>> shares;
    shares.reserve(names_.size());
    for (auto name = names_.begin(); name != names_.end(); ++name)
        shares.emplace_back(std::max(name->second.requests / std::max(total.requests, 1.0),
                                     name->second.bytes / std::max(total.bytes, 1.0)),
                            name);
    const auto kept_end = shares.begin() + static_cast<std::ptrdiff_t>(count);
    std::ranges::nth_element(shares, kept_end, std::greater(),
                             [](const auto& one) { return one.first; });
    for (auto dropped = kept_end; dropped != shares.end(); ++dropped) names_.erase(dropped->second);
}

RequestSender LoadMeter::sender_of(std::string_view route) const {
    std::optional<ClientSockets::Client> client = native_.find(route);
    if (!client) client = local_.find(route);
    if (!client) return {std::string(ClientSockets::kNative)};
    return {.protocol = std::string(client->protocol),
            .address = std::move(client->address),
            .program = std::move(client->program),
            .pid = client->pid};
}

void LoadMeter::add(const LoadSample& sample, Moment now) {
    const auto requests_with = [&](SampledOutcome outcome) {
        return sample.outcome == outcome ? sample.requests : 0;
    };
    Load load{.requests = sample.requests,
              .bytes = sample.bytes,
              .failed_conditions = requests_with(SampledOutcome::condition_failed),
              .errors = requests_with(SampledOutcome::failed)};
    RequestSender sender = sender_of(sample.route);
    sender.user = sample.user;
    const std::scoped_lock lock(mutex_);
    advance_to(now);
    current_.total += load;
    if (sample.key)
        for (const std::string& name : names_of_key(*sample.key))
            current_.prefixes.add(name, load, current_.total);
    if (!sample.op.empty()) load.operations.emplace_back(sample.op, sample.requests);
    current_.clients.add(row_name_of(sender), load, current_.total);
    const std::size_t port = sender.address.rfind(':');
    if (port == std::string::npos) return;
    sender.address.replace(port + 1, std::string::npos, "*");
    sender.pid = 0;
    current_.clients.add(row_name_of(sender), load, current_.total);
}

void LoadMeter::add_lock_write(const LockWrite& write, Moment now) {
    const std::scoped_lock lock(mutex_);
    locks_.add(write, now);
}

std::vector<std::pair<std::string, LockHolders::Entry>> LoadMeter::locks(Moment now) {
    const std::scoped_lock lock(mutex_);
    std::vector all(std::from_range, locks_.lapsed(now));
    all.append_range(locks_.recent(now));
    return all;
}

Moment LoadMeter::locks_complete_since() {
    const std::scoped_lock lock(mutex_);
    return locks_.complete_since();
}

void LoadMeter::advance_to(Moment now) {
    const auto periods = (now - began_) / kPeriod;
    if (periods <= 0) return;
    previous_ = std::exchange(current_, {});
    if (periods > 1) previous_ = {};
    previous_.covered = kPeriod;
    began_ += periods * kPeriod;
}

LoadReport LoadMeter::report(Moment now) {
    std::unique_lock lock(mutex_);
    advance_to(now);
    LoadReport report = previous_;
    const LoadReport newest = current_;
    report.covered += std::max(now - began_, Duration());
    lock.unlock();
    report.total += newest.total;
    for (LoadTable LoadReport::* const table : {&LoadReport::prefixes, &LoadReport::clients}) {
        (report.*table).add_all(newest.*table);
        (report.*table).keep_largest(kReportedNamesMax, report.total);
    }
    return report;
}

}  // namespace raftbus
