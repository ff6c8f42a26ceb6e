// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/requests/request_keys.hpp"

#include <algorithm>

namespace raftbus {
namespace {

using client::KeyUse;

constexpr std::size_t kShownKeysMax = 8;

// Collects the first distinct keys of an operation, the written ones first. It holds one more than
// are shown, which tells that there are more.
class FirstKeys {
public:
    explicit FirstKeys(const client::Operation& operation) {
        for (const bool writes : {true, false})
            client::for_each_key(operation, [&](const KeyUse& use) {
                if (use.writes == writes) add(use);
            });
    }
    std::span<const KeyUse> shown() const { return {uses_.data(), std::min(size_, kShownKeysMax)}; }
    bool has_more() const { return size_ > kShownKeysMax; }

private:
    void add(const KeyUse& use) {
        const auto same = [&](const KeyUse& known) { return known.same_keys_as(use); };
        if (!has_more() && std::ranges::none_of(shown(), same)) uses_[size_++] = use;
    }

    std::array<KeyUse, kShownKeysMax + 1> uses_;
    std::size_t size_ = 0;
};

std::string keys_text(std::span<const KeyUse> uses, bool has_more) {
    std::string text;
    for (const KeyUse& use : uses) text += (text.empty() ? "" : ", ") + client::to_text(use);
    return has_more ? text + " and more" : text;
}

}  // namespace

std::string mark_text_of(const client::Operation& operation) {
    std::string text = client::to_text(operation);
    if (const auto* txn = std::get_if<client::Txn>(&operation)) {
        const FirstKeys first(operation);
        // The keys come first, because a narrow terminal cuts off the end.
        if (!first.shown().empty())
            text = "Txn " + keys_text(first.shown(), first.has_more()) + " (if " +
                   std::to_string(txn->parts->conditions.size()) + ", then " +
                   std::to_string(txn->parts->then.size()) + ", else " +
                   std::to_string(txn->parts->otherwise.size()) + ")";
    }
    if (const auto* get = std::get_if<client::Get>(&operation); get && !get->list.empty()) {
        const FirstKeys first(operation);
        text = "Get " + keys_text(first.shown(), first.has_more());
    }
    return text;
}

void KeySummary::describe(const client::Operation& operation) {
    if (const auto* set = std::get_if<client::Set>(&operation)) {
        ttl_ms_ = set->ttl_ms.value_or(0);
        return describe_key(set->key);
    }
    if (const auto* get = std::get_if<client::Get>(&operation); get && get->list.empty())
        return describe_key(get->key);
    describe_other(operation);
}

// Nearly every request takes this path, which costs a third of the general one.
void KeySummary::describe_key(std::string_view key) {
    const std::size_t size = std::min(key.size(), kPartBytesMax);
    bytes_[0] = static_cast<char>(KeyUse::Extent::key);
    bytes_[1] = static_cast<char>(size);
    bytes_[2] = 0;
    size_ = static_cast<std::uint8_t>(kHeadBytes + size);
    omitted_ = false;
    key.copy(&bytes_[kHeadBytes], size);
}

[[gnu::noinline]] void KeySummary::describe_other(const client::Operation& operation) {
    if (std::holds_alternative<client::Txn>(operation) ||
        std::holds_alternative<client::Get>(operation))
        return describe_many(operation);
    clear();
    std::visit(
        [this](const auto& one) {
            if (const auto use = client::keys_of(one)) append(*use);
        },
        operation);
}

void KeySummary::describe_many(const client::Operation& operation) {
    clear();
    const FirstKeys first(operation);
    for (const KeyUse& use : first.shown()) append(use);
    omitted_ = omitted_ || first.has_more();
}

// The first use always fits, because the end of a range gives way.
[[gnu::always_inline]] inline void KeySummary::append(const KeyUse& use) {
    const std::string_view key = use.key.substr(0, kPartBytesMax);
    if (size_ + kHeadBytes + key.size() > bytes_.size()) {
        omitted_ = true;
        return;
    }
    char* const head = &bytes_[size_];
    const std::size_t room = bytes_.size() - size_ - kHeadBytes - key.size();
    const std::string_view end = use.end.value_or("").substr(0, std::min(room, kPartBytesMax));
    head[0] = static_cast<char>(use.extent);
    head[1] = static_cast<char>(key.size());
    head[2] = static_cast<char>(end.size());
    std::ranges::copy(end, std::ranges::copy(key, head + kHeadBytes).out);
    size_ += static_cast<std::uint8_t>(kHeadBytes + key.size() + end.size());
}

std::vector<KeyUse> KeySummary::uses() const {
    std::vector<KeyUse> all;
    for (std::string_view rest(bytes_.data(), size_); !rest.empty();) {
        const auto key = static_cast<std::uint8_t>(rest[1]),
                   end = static_cast<std::uint8_t>(rest[2]);
        all.push_back({static_cast<KeyUse::Extent>(rest[0]), rest.substr(kHeadBytes, key),
                       rest.substr(kHeadBytes + key, end)});
        rest.remove_prefix(kHeadBytes + key + end);
    }
    return all;
}

std::string KeySummary::text() const {
    return keys_text(uses(), omitted_);
}

}  // namespace raftbus
