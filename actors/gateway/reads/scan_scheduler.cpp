// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/reads/scan_scheduler.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace raftbus {
namespace {

using namespace std::chrono_literals;

// The groups of scans of one kind that the state machine has, and the scans in one group.
constexpr std::size_t kScanGroupsMax = 4, kScansInGroup = 32;
// A very long scan lets the other connections have their turns after this time.
constexpr Duration kLongTurn = 500ms;

// A user's query can take any time, so it counts as a scan.
bool is_scan(const Query& query) {
    if (const auto* leases = std::get_if<LeaseQuery>(&query)) return leases->leases.size() != 1;
    return !std::holds_alternative<GetQuery>(query) && !std::holds_alternative<TtlQuery>(query) &&
           !std::holds_alternative<QuotaQuery>(query);
}

// A scan at a fixed revision usually continues earlier work, which a refusal would waste.
bool begins_a_scan(const Query& query) {
    if (const auto* range = std::get_if<RangeQuery>(&query)) return !range->as_of;
    return std::holds_alternative<ScanQuery>(query) || std::holds_alternative<MachineQuery>(query);
}

bool is_long(const Query& query) {
    const auto* range = std::get_if<RangeQuery>(&query);
    return range != nullptr && !range->on_trial;
}

client::Failure too_many_scans() {
    constexpr auto kReason = Incident::Reason::scan_overload;
    return {.code = client::ErrorCode::busy,
            .message = "overload: " + std::string(overload_text(kReason)) +
                       ": send fewer of them, or read less with each",
            .reason = kReason};
}

}  // namespace

void ScanScheduler::take_scans(std::vector<ClientRead>& reads, bool resumed) {
    if (std::ranges::none_of(reads, is_scan, &ClientRead::query)) return;
    using End = WaitingReads::Queue::End;
    if (resumed) std::ranges::reverse(reads);  // Each then goes to the front.
    for (ClientRead& read : std::exchange(reads, {})) {
        if (!is_scan(read.query)) {
            reads.push_back(std::move(read));
            continue;
        }
        const bool proved_long = is_long(read.query);
        read.refusable = proved_long ? !resumed : begins_a_scan(read.query);
        waiting_.add(std::move(read),
                     proved_long ? ReadPhase::awaits_long_scan : ReadPhase::awaits_scan,
                     resumed ? End::front : End::back);
    }
}

WaitingReads::Queue& ScanScheduler::queue_for(ReadKind kind, ReadPhase phase) {
    return waiting_.in(
        kind, phase == ReadPhase::scanning ? ReadPhase::awaits_scan : ReadPhase::awaits_long_scan);
}

bool ScanScheduler::has_group(ReadKind kind, ReadPhase phase, std::size_t running) {
    return !queue_for(kind, phase).empty() &&
           running < (phase == ReadPhase::scanning ? kScanGroupsMax : 1);
}

// The state machine may answer only the first read of a group, so each group begins with another
// connection.
ReadGroup ScanScheduler::next_group(ReadKind kind, ReadPhase phase) {
    WaitingReads::Queue& queue = queue_for(kind, phase);
    const std::size_t reads_max = phase == ReadPhase::scanning ? kScansInGroup : 1;
    const Moment now = context_.now();
    ReadGroup group{.began = now};
    std::string first_client;
    while (group.reads.size() < reads_max) {
        std::optional<ClientRead> scan = queue.take_next(in_flight_);
        if (!scan) break;
        const InFlightRequest& request = *in_flight_.find(scan->key);
        if (scan->refusable && !queue.empty() &&
            times_[kind, phase].too_late(request.taken, request.deadline, now)) {
            overloaded_until_ = now + kOverloadShownFor;
            replies_.give(scan->key, too_many_scans());
            continue;
        }
        if (group.reads.empty()) first_client = queue.last_connection();
        if (group.reads.empty() || request.trace) group.request = request.request;
        group.reads.push_back(*std::move(scan));
    }
    queue.continue_after(std::move(first_client));
    group.enter(phase);
    return group;
}

void ScanScheduler::on_answers(const ReadGroup& group, const StateRead& state) {
    const auto* part = std::get_if<Unfinished>(&state.answers.front());
    const bool continues = part && !part->rest.on_trial && in_flight_.has(group.reads.front().key);
    const ReadPhase phase = group.phase();
    if (phase == ReadPhase::scanning || (phase == ReadPhase::long_scan && !continues))
        times_[group.kind(), phase].served(group.began, context_.now());
}

bool ScanScheduler::keeps_turn(const ReadGroup& unfinished) const {
    return unfinished.phase() == ReadPhase::long_scan &&
           context_.now() - unfinished.began < kLongTurn;
}

}  // namespace raftbus
