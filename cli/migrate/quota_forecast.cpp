// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/quota_forecast.hpp"

#include <fmt/format.h>

#include "base/program/display.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli::moving {

QuotaForecast::QuotaForecast(const Move& move, blocking::Client& target, Plan& plan) : move_(move) {
    const blocking::Reply reply = target.call(client::ListQuotas{}, blocking::Effect::reads);
    if (reply.error() == ErrorCode::unauthorized) {
        plan.unchecked.emplace_back("the target's quotas, which this user may not read");
        return;
    }
    for (const Value& quota : blocking::succeeded(reply).body[Field::quotas].list()) {
        const std::string prefix(quota[Field::prefix].text());
        if (move.own_quotas.contains(prefix)) continue;
        const auto usage = [&](std::string_view unit, Field used, Field most) {
            return Usage{unit, quota[most].number(), quota[used].number(), quota[used].number()};
        };
        quotas_.push_back({prefix, quota[Field::backend].is_true(),
                           usage("keys", Field::keys, Field::keys_max),
                           usage("bytes", Field::bytes, Field::bytes_max)});
        if (move.notes.starts_with(prefix)) quotas_.back().keys.replace(0, move.new_notes);
    }
    std::ranges::sort(quotas_, {}, &Quota::prefix);
}

void QuotaForecast::Usage::replace(std::uint64_t before, std::uint64_t after) {
    now = now - std::min(now, before) + after;
    if (after > before) peak = std::max(peak, now);
}

void QuotaForecast::replace(std::string_view key, std::optional<std::uint64_t> before,
                            std::optional<std::uint64_t> after) {
    for (; reached_ < quotas_.size() && quotas_[reached_].prefix <= key; ++reached_)
        open_.push_back(&quotas_[reached_]);
    std::erase_if(open_, [&](const Quota* quota) { return !key.starts_with(quota->prefix); });
    for (Quota* quota : open_) {
        quota->keys.replace(before.has_value(), after.has_value());
        quota->bytes.replace(before ? key.size() + *before : 0, after ? key.size() + *after : 0);
    }
}

void QuotaForecast::report(Plan& plan) const {
    for (const Quota& quota : quotas_) {
        for (const Usage& usage : {quota.keys, quota.bytes}) {
            const std::uint64_t at_end = usage.now > usage.first ? usage.now : 0;
            const std::uint64_t needed = move_.writes_in_order ? usage.peak : at_end;
            if (usage.most == 0 || needed <= usage.most) continue;
            const bool has_notes = move_.new_notes > 0 && move_.notes.starts_with(quota.prefix);
            plan.findings.push_back(
                {&Policy::capacity,
                 fmt::format("the cluster's quota on {} allows {} {}, but the {} needs {}{}",
                             in_quotes(quota.prefix), usage.most, usage.unit, move_.name, needed,
                             has_notes ? ", with its progress records" : ""),
                 quota.is_backend ? "restart the members with a larger --quota-backend-bytes"
                                  : "raise or remove the quota with raftbus quota"});
        }
    }
}

}  // namespace raftbus::cli::moving
