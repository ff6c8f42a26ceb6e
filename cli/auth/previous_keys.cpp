// SPDX-License-Identifier: MPL-2.0
#include "cli/auth/previous_keys.hpp"

#include <algorithm>

#include "base/duration.hpp"
#include "base/os/clock.hpp"
#include "clients/cpp/blocking/survey.hpp"
#include "messages/raft/versions.hpp"

namespace raftbus::cli::keys {
namespace {

constexpr std::uint64_t kInUseWithinMs = 3'000;  // A running client sends a request every second.

}  // namespace

PreviousKeys::PreviousKeys(blocking::Client& client, const Value& keyring) {
    const auto now_ms = static_cast<std::uint64_t>(wall_now().value / 1000);
    for (const Value& entry : keyring[Field::names].list())
        if (entry[Field::previous_until_ms].number() > now_ms &&
            entry[Field::standing].text() != "revoked")
            idle_ms_.emplace(entry[Field::name].text(), std::nullopt);
    if (empty()) return;

    const auto patience = std::min<Duration>(client.timeout(), std::chrono::seconds(1));
    std::vector<std::string> endpoints;
    for (const blocking::NodeView& view : blocking::survey(client, patience)) {
        if (view.status && (*view.status)[Field::speaks][1].number() >= kKnowsPreviousUses)
            endpoints.push_back(view.client);
        else if (!view.connected)
            complete_ = false;
    }
    for (const blocking::Answer& answer :
         client.ask_each(endpoints, client::Keys{}, client.timeout())) {
        if (!answer.reply || !answer.reply->ok()) {
            complete_ = false;
            continue;
        }
        for (const Value& use : answer.reply->body[Field::previous_uses].list())
            if (const auto user = idle_ms_.find(use[Field::name].text()); user != idle_ms_.end())
                user->second =
                    std::min(user->second.value_or(UINT64_MAX), use[Field::idle_ms].number());
    }
}

Value PreviousKeys::cell_of(const Value& entry) const {
    const auto user = idle_ms_.find(entry[Field::name].text());
    if (user == idle_ms_.end()) return {};
    const std::optional<std::uint64_t> idle_ms = user->second;
    if (idle_ms && *idle_ms < kInUseWithinMs) return "in use";
    if (!complete_) return "unknown";
    if (!idle_ms) return "unused";
    return "unused for " + in_words(std::chrono::seconds(*idle_ms / 1000));
}

void PreviousKeys::add_use_to(Value& entry) const {
    const auto user = idle_ms_.find(entry[Field::name].text());
    if (user == idle_ms_.end()) return;
    const Value cell = cell_of(entry);
    auto& fields = std::get<Value::Map>(entry.data);
    fields.emplace_back("old_key", cell);
    if (user->second) fields.emplace_back("old_key_idle_ms", *user->second);
}

}  // namespace raftbus::cli::keys
