// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/renewals.hpp"

#include "storage/commands/actions.hpp"
#include "storage/kv/metadata/leases.hpp"

namespace raftbus {
namespace {

// An entry that is slow or lost delays the next one for at most this long.
constexpr Duration kOverdueAfter = 10ms;
constexpr std::size_t kRenewedTogether = 4'096;  // leases, unless one request has more

}  // namespace

void GatewayRenewals::add(RequestKey key, LeaseQuery query) {
    if (covered(query.leases))
        return parts_.reads.add(key, client::Consistency::linearizable, std::move(query));
    const auth::Caller caller = parts_.in_flight.find(key)->caller;
    const Moment deadline = parts_.in_flight.find(key)->deadline;
    Entry& entry =
        gathering_.try_emplace({caller.holder, caller.rotations}, Entry{caller}).first->second;
    if (!entry.leases.empty() && entry.leases.size() + query.leases.size() > kRenewedTogether)
        send(std::exchange(entry, {caller}));
    entry.leases.append_range(query.leases);
    entry.deadline = std::max(entry.deadline, deadline);
    entry.requests.push_back({key, std::move(query)});
}

bool GatewayRenewals::covered(const std::vector<std::uint64_t>& leases) const {
    return std::ranges::all_of(leases, [&](std::uint64_t lease) {
        const auto until = covered_until_.find(lease);
        return until != covered_until_.end() && context_.now() < until->second;
    });
}

void GatewayRenewals::send_waiting() {
    for (const auto& [entry, outcome] : std::exchange(decided_, {})) answer(entry, outcome);
    if (!sent_.contains(newest_)) pause_.stop();
    if (gathering_.empty() || pause_.running()) return;
    for (auto& [caller, entry] : std::exchange(gathering_, {})) send(std::move(entry));
    pause_.start(kOverdueAfter);
}

void GatewayRenewals::send(Entry entry) {
    entry.sent = context_.now();
    const RequestKey key = parts_.in_flight.add({.op = client::kOp<client::NoOp>,
                                                 .deadline = entry.deadline,
                                                 .caller = entry.caller,
                                                 .internal = true});
    std::string bytes;
    Command command = commands::encode(commands::RenewLeases{entry.leases}, bytes);
    command.author = parts_.author(entry.caller);
    parts_.writes.add(key, command);
    sent_.emplace(key, std::move(entry));
    newest_ = key;
}

void GatewayRenewals::on_outcome(RequestKey entry, Outcome outcome) {
    if (auto sent = sent_.extract(entry))
        decided_.emplace_back(std::move(sent.mapped()), std::move(outcome));
}

void GatewayRenewals::answer(const Entry& entry, const Outcome& outcome) {
    if (const auto* failure = std::get_if<client::Failure>(&outcome)) {
        for (const Waiting& waiting : entry.requests) parts_.replies.give(waiting.key, *failure);
        return;
    }
    const auto& [ttls, denied] = std::get<Renewed>(outcome);
    CHECK(ttls.size() == entry.leases.size(), "the state tells of each");
    forget_old();
    auto ttl_ms = ttls.begin();
    for (const Waiting& waiting : entry.requests) {
        LeaseAnswer answer{.form = waiting.query.form, .with_version = waiting.query.with_version};
        for (const std::uint64_t lease : waiting.query.leases) {
            answer.leases.push_back({lease, *ttl_ms++});
            answer.denied = answer.denied || std::ranges::binary_search(denied, lease);
            const Moment until = entry.sent + renewal_slack(answer.leases.back().ttl_ms) / 2;
            if (until <= context_.now()) continue;
            covered_until_[lease] = until;
            to_forget_.emplace_back(until, lease);
        }
        parts_.in_flight.fix_revision(waiting.key, parts_.writes.last_change());
        parts_.reads.give_leases(waiting.key, answer, parts_.applied);
    }
}

void GatewayRenewals::forget_old() {
    for (; !to_forget_.empty() && to_forget_.front().first <= context_.now();
         to_forget_.pop_front()) {
        const auto at = covered_until_.find(to_forget_.front().second);
        if (at != covered_until_.end() && at->second <= context_.now()) covered_until_.erase(at);
    }
}

}  // namespace raftbus
