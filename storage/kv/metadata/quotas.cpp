// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/metadata/quotas.hpp"

#include "messages/protocol/flag_quota.hpp"
#include "storage/commands/numbers.hpp"

namespace raftbus {
namespace {

std::string_view prefix_of_quota(const Quota& quota) {
    return quota.prefix.view();
}

}  // namespace

const Quota* Quotas::find(std::string_view prefix) const {
    const auto at = std::ranges::find(all_, prefix, prefix_of_quota);
    return at == all_.end() ? nullptr : &*at;
}

void Quotas::set(Quota quota) {
    std::erase_if(all_, [&](const Quota& old) { return old.prefix == quota.prefix; });
    if (quota.prefix.empty()) backend_of_ = refused_at_ = std::nullopt;
    if (!quota.keys_max && !quota.bytes_max && !quota.backend) return;
    const auto at = std::ranges::lower_bound(all_, quota.prefix.view(), {}, prefix_of_quota);
    all_.insert(at, std::move(quota));
}

void Quotas::set_backend(Quota quota, NodeId by) {
    CHECK(quota.prefix.empty() && quota.keys_max == 0, "it limits the bytes of all keys");
    quota.backend = true;
    set(std::move(quota));
    backend_of_ = by;
}

// An empty store cannot shrink, so nothing would end its alarm.
void Quotas::note_refusal(const Obstructed& refusal, NodeId node) {
    const Quota* const quota = backend();
    if (quota == nullptr || quota->bytes == 0 || refused_at_) return;
    if (refusal.by == Obstacle::quota_bytes && refusal.subject.empty()) refused_at_ = node;
}

std::vector<NodeAlarm> Quotas::alarms() const {
    std::vector<NodeAlarm> alarms;
    const Quota* const quota = backend();
    const bool exceeded =
        quota != nullptr && quota->bytes_max > 0 && quota->bytes > quota->bytes_max;
    if (const std::optional<NodeId> node = exceeded ? backend_of_ : refused_at_)
        alarms.push_back({*node, AlarmCause::quota});
    if (manual_alarm_) alarms.push_back({*manual_alarm_, AlarmCause::manual});
    return alarms;
}

void Quotas::convert_mark(NodeId node) {
    const Quota* const marked = find("");
    if (marked == nullptr || marked->keys_max < kFlagQuotaMark) return;
    const bool manual = marked->keys_max == kManualAlarmMark;
    const std::uint64_t bytes_at_refusal = manual ? 0 : marked->keys_max - kFlagQuotaMark;
    // A manual alarm has overwritten the limit, which the members therefore apply again.
    const Quota quota{
        .bytes_max = manual ? 0 : marked->bytes_max, .keys = marked->keys, .bytes = marked->bytes};
    set_backend(quota, node);
    if (bytes_at_refusal > 0 && quota.bytes >= bytes_at_refusal) refused_at_ = node;
    manual_alarm_ = manual ? std::optional(node) : std::nullopt;
}

void Quotas::count(std::string_view key, Size before, Size after) {
    const auto bytes = [&](Size size) { return size ? key.size() + *size : 0; };
    growth_ += static_cast<std::int64_t>(bytes(after)) - static_cast<std::int64_t>(bytes(before));
    if (bytes(after) < bytes(before)) refused_at_.reset();
    for (Quota& quota : all_) {
        if (!key.starts_with(quota.prefix.view())) continue;
        CHECK(quota.keys >= before.has_value() && quota.bytes >= bytes(before), "all is counted");
        quota.keys = quota.keys - before.has_value() + after.has_value();
        quota.bytes = quota.bytes - bytes(before) + bytes(after);
    }
}

std::optional<Obstructed> Quotas::obstacle(const Quotas& planned) const {
    CHECK(planned.all_.size() == all_.size(), "it is a copy");
    if (manual_alarm_ && planned.growth_ > growth_) return Obstructed{Obstacle::manual_alarm};
    for (std::size_t i = 0; i < all_.size(); ++i) {
        const Quota &now = all_[i], &then = planned.all_[i];
        if (now.keys_max && then.keys > std::max(now.keys, now.keys_max))
            return Obstructed{Obstacle::quota_keys, now.keys_max, then.keys,
                              Obstructed::subject_of(now.prefix.view())};
        if (now.bytes_max && then.bytes > std::max(now.bytes, now.bytes_max))
            return Obstructed{Obstacle::quota_bytes, now.bytes_max, then.bytes,
                              Obstructed::subject_of(now.prefix.view())};
    }
    return std::nullopt;
}

std::optional<std::uint64_t> Quotas::fullest(std::uint64_t Quota::* used,
                                             std::uint64_t Quota::* limit) const {
    std::optional<std::uint64_t> most;
    for (const Quota& quota : all_) {
        if (quota.*limit == 0) continue;
        const double ratio = static_cast<double>(quota.*used) / static_cast<double>(quota.*limit);
        most = std::max(most.value_or(0), static_cast<std::uint64_t>(std::min(ratio, 1.0) * 1e6));
    }
    return most;
}

std::string Quotas::encode() const {
    std::string bytes;
    for (const Quota& quota : all_) {
        append_sized(bytes, quota.prefix.view());
        for (const std::uint64_t number :
             {quota.keys_max, quota.bytes_max, quota.keys, quota.bytes})
            append_varint(bytes, number);
    }
    return bytes;
}

bool Quotas::load(std::string_view content) {
    VarintReader in(content);
    while (!in.done())
        all_.push_back(
            {SharedBytes::copy(in.sized()), in.number(), in.number(), in.number(), in.number()});
    return in.ok();
}

// Each node is stored as its id plus 1, and 0 stands for none.
std::string Quotas::encode_alarms() const {
    std::string bytes;
    if (!backend_of_ && !manual_alarm_) return bytes;
    for (const std::optional<NodeId>& node : {backend_of_, refused_at_, manual_alarm_})
        append_varint(bytes, node ? std::uint64_t{node->value} + 1 : 0);
    return bytes;
}

bool Quotas::load_alarms(std::string_view content) {
    if (content.empty()) return true;
    VarintReader in(content);
    for (std::optional<NodeId>* const node : {&backend_of_, &refused_at_, &manual_alarm_})
        if (const std::uint64_t stored = in.number())
            *node = NodeId(static_cast<NodeId::rep>(stored - 1));
    if (!backend_of_) return in.ok();
    if (find("") == nullptr) return false;
    all_.front().backend = true;
    return in.ok();
}

}  // namespace raftbus
