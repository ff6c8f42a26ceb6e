// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/metadata/quotas.hpp"

#include "storage/kv/numbers.hpp"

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
    if (!quota.keys_max && !quota.bytes_max) return;
    const auto at = std::ranges::lower_bound(all_, quota.prefix.view(), {}, prefix_of_quota);
    all_.insert(at, std::move(quota));
}

void Quotas::count(std::string_view key, Size before, Size after) {
    const auto bytes = [&](Size size) { return size ? key.size() + *size : 0; };
    for (Quota& quota : all_) {
        if (!key.starts_with(quota.prefix.view())) continue;
        CHECK(quota.keys >= before.has_value() && quota.bytes >= bytes(before), "all is counted");
        quota.keys = quota.keys - before.has_value() + after.has_value();
        quota.bytes = quota.bytes - bytes(before) + bytes(after);
    }
}

std::optional<Obstructed> Quotas::obstacle(const Quotas& planned) const {
    CHECK(planned.all_.size() == all_.size(), "it is a copy");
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

std::optional<std::uint64_t> Quotas::fullest(std::uint64_t Quota::*used,
                                             std::uint64_t Quota::*limit) const {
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

}  // namespace raftbus
