// SPDX-License-Identifier: MPL-2.0
#include "bus/metrics/load_meter.hpp"

#include <algorithm>
#include <utility>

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
    if (const auto local = local_.find(route))
        return {local->internal ? "internal" : "etcd", local->address};
    const auto native = native_.find(route);
    return {"native", native ? native->address : ""};
}

std::string LoadMeter::client_name(const LoadSample& sample) const {
    const RequestSender sender = sender_of(sample.route);
    return sender.protocol + '\t' + std::string(sample.user) + '\t' + sender.address;
}

void LoadMeter::add(const LoadSample& sample, Moment now) {
    const Load load{sample.requests, sample.bytes};
    const std::string client = client_name(sample);
    const std::size_t port = client.find_last_of(":\t");
    const std::scoped_lock lock(mutex_);
    advance_to(now);
    current_.total += load;
    current_.clients.add(client, load, current_.total);
    if (client[port] == ':')
        current_.clients.add(client.substr(0, port + 1) + '*', load, current_.total);
    if (!sample.key) return;
    for (const std::string& name : names_of_key(*sample.key))
        current_.prefixes.add(name, load, current_.total);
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
