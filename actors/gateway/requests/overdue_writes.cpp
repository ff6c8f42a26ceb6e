// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/requests/overdue_writes.hpp"

#include "base/check.hpp"

namespace raftbus {

void OverdueWrites::add(const Propose& proposal, Moment now) {
    if (count_ + proposal.count > kWritesMax || proposals_.contains(proposal.proposal)) return;
    Overdue overdue{.since = now, .count = proposal.count};
    CommandReader reader(proposal.body.view());
    for (std::uint32_t position = 0; position < proposal.count; ++position) {
        const Command command = reader.next().value();
        if (command.seq == 0) continue;
        const WriteId id{command.session, command.seq};
        const Place place{.proposal = proposal.proposal,
                          .position = position,
                          .author = std::string(command.author.name),
                          .rotations = command.author.rotations};
        if (places_.emplace(id, place).second) overdue.writes.push_back(id);
    }
    count_ += proposal.count;
    proposals_.emplace(proposal.proposal, std::move(overdue));
}

bool OverdueWrites::has_attempt_of(const Command& command) const {
    const auto found = places_.find({command.session, command.seq});
    return found != places_.end() && found->second.author == command.author.name &&
           found->second.rotations == command.author.rotations;
}

void OverdueWrites::join(const Command& command, WritePacer::Write write) {
    const Place& place = places_.at({command.session, command.seq});
    retries_.push_back({.write = std::move(write),
                        .proposal = place.proposal,
                        .position = place.position,
                        .count = proposals_.at(place.proposal).count});
}

std::vector<OverdueWrites::Retry> OverdueWrites::take(ProposalNumber first, ProposalNumber last) {
    const auto begin = proposals_.lower_bound(first), end = proposals_.upper_bound(last);
    if (begin == end) return {};
    for (auto at = begin; at != end; ++at) {
        for (const WriteId& id : at->second.writes) places_.erase(id);
        count_ -= at->second.count;
    }
    proposals_.erase(begin, end);
    CHECK(places_.size() <= count_, "every place refers to a known proposal");
    std::vector<Retry> taken;
    for (Retry& retry : std::exchange(retries_, {})) {
        const bool ends = first <= retry.proposal && retry.proposal <= last;
        (ends ? taken : retries_).push_back(std::move(retry));
    }
    return taken;
}

ProposalNumber OverdueWrites::overdue_before(Moment time) const {
    ProposalNumber newest;
    for (const auto& [number, overdue] : proposals_)
        if (overdue.since < time) newest = number;
    return newest;
}

void OverdueWrites::prune(const InFlight& in_flight) {
    std::erase_if(retries_, [&](const Retry& retry) { return !in_flight.has(retry.write.key); });
}

}  // namespace raftbus
