// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/timed_keys.hpp"

#include <algorithm>

namespace raftbus::sim {

TimedKeys::Plan TimedKeys::once(Random& random, const std::string& value, Moment now) {
    const Plan plan{.name = "timed/" + std::to_string(++set_once_),
                    .ttl_ms = kTtlMinMs + random.below(kTtlMaxMs - kTtlMinMs + 1)};
    keys_[plan.name].wanted = Content{Is::timed, value, plan.ttl_ms, now};
    return plan;
}

TimedKeys::Plan TimedKeys::next(std::size_t client, Random& random, const std::string& value,
                                Moment now) {
    std::string& name = of_client_[client];
    if (name.empty())
        name = "again/" + std::to_string(client) + "/" + std::to_string(keys_.size() - set_once_);
    Key& key = keys_[name];
    Plan plan{name};
    const std::uint64_t drawn = random.below(8);
    plan.erases = drawn == 0;
    if (drawn > 3) plan.ttl_ms = kTtlMinMs + random.below(kRenewedTtlMaxMs - kTtlMinMs + 1);
    const Is is = plan.erases ? Is::absent : plan.ttl_ms != 0 ? Is::timed : Is::kept;
    key.wanted = Content{is, value, plan.ttl_ms, now};
    return plan;
}

std::optional<std::string> TimedKeys::answered(const std::string& name, bool found, Moment now) {
    Key& key = keys_.at(name);
    std::optional<std::string> wrong;
    if (key.wanted->is == Is::absent) {
        if (!found) wrong = absent(name, key, now);
        if (found && key.content.is == Is::absent) wrong = "is deleted, and was not there: " + name;
    }
    key.content = std::move(*key.wanted);
    key.wanted.reset();
    key.gone.reset();
    ++key.version;
    if (name.starts_with("timed/")) acknowledged_.push_back(name);
    return wrong;
}

void TimedKeys::refused(const std::string& name) {
    keys_.at(name).wanted.reset();
}

void TimedKeys::lost(const std::string& name) {
    Key& key = keys_.at(name);
    key.content = {Is::unknown, {}, 0, {}};
    key.wanted.reset();
    for (auto& [client, its] : of_client_)
        if (its == name) its.clear();
}

std::optional<std::string> TimedKeys::some_set_once(Random& random) const {
    constexpr std::size_t kNewest = 6;
    if (acknowledged_.empty()) return std::nullopt;
    return acknowledged_.rbegin()[random.below(std::min(acknowledged_.size(), kNewest))];
}

std::optional<std::string> TimedKeys::some_renewed(Random& random) const {
    std::vector<const std::string*> known;
    for (const auto& [client, name] : of_client_)
        if (!name.empty()) known.push_back(&name);
    if (known.empty()) return std::nullopt;
    return *known[random.below(known.size())];
}

std::uint64_t TimedKeys::version(const std::string& name) const {
    const Key& key = keys_.at(name);
    return key.wanted || key.content.is == Is::unknown ? 0 : key.version;
}

// The key is absent. Returns what is wrong with that, if anything.
std::optional<std::string> TimedKeys::absent(const std::string& name, Key& key, Moment now) const {
    const Content& content = key.content;
    if (content.is == Is::unknown || content.is == Is::absent) return std::nullopt;
    if (content.is == Is::kept) return "is gone, and was set without one: " + name;
    const auto passed_us = (now - content.asked).count() * fastest_ / 1'000'000;
    if (passed_us < static_cast<std::int64_t>(content.ttl_ms) * 1'000)
        return "is gone early: " + name + ", after " +
               std::to_string((now - content.asked).count()) + " us of " +
               std::to_string(content.ttl_ms) + " ms";
    if (!key.gone) key.gone = now;
    return std::nullopt;
}

std::optional<std::string> TimedKeys::read(const std::string& name, std::uint64_t version,
                                           const std::optional<std::string>& value, Moment begin,
                                           Moment now) {
    if (version == 0 || version != this->version(name)) return std::nullopt;
    Key& key = keys_.at(name);
    if (!value) return absent(name, key, now);
    if (key.content.is == Is::absent) return "was deleted, and is there: " + name;
    if (*value != key.content.value) return "has another value than it was set to: " + name;
    if (key.gone && *key.gone < begin) return "has come back: " + name;
    return std::nullopt;
}

std::optional<std::string> TimedKeys::outlasted(
    const std::function<bool(const std::string& name)>& there) const {
    for (const auto& [name, key] : keys_) {
        if (key.content.is == Is::unknown || key.wanted) continue;
        if (there(name) == (key.content.is == Is::kept)) continue;
        return key.content.is == Is::kept    ? "is gone, and was set without one: " + name
               : key.content.is == Is::timed ? "outlives it: " + name
                                             : "was deleted, and is there: " + name;
    }
    return std::nullopt;
}

std::size_t TimedKeys::seen_gone() const {
    return std::ranges::count_if(acknowledged_,
                                 [&](const auto& name) { return keys_.at(name).gone.has_value(); });
}

}  // namespace raftbus::sim
