// SPDX-License-Identifier: MPL-2.0
#include <algorithm>

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"
#include "sim/faults/bit_rot.hpp"
#include "sim/faults/families.hpp"
#include "sim/sim_base.hpp"
#include "storage/log/format.hpp"

namespace raftbus::sim {
namespace {

constexpr std::uint64_t kHardStateBytes = record_bytes(12);
constexpr std::uint64_t kEmptyRecordBytes = record_bytes(0);  // A seal and an end have this size.

// With less free space than this, a log can save the term of the next leader, but not another term
// and its seal before that.
constexpr std::uint64_t kNearlyFull = 2 * kHardStateBytes + kEmptyRecordBytes;

// Returns how many bytes of records the log's newest segment can still take.
std::uint64_t free_space_in_log(SimDisk& disk, std::uint64_t identity) {
    std::uint64_t newest = 0;
    for (const std::string& name : disk.list())
        newest = std::max(newest, segment_number(name).value_or(0));
    if (newest == 0) return 0;
    const std::string_view content = disk.content(segment_name(newest));
    std::uint64_t end = kSegmentHeaderBytes;
    while (const auto record = parse_record(content.substr(end), {identity, newest}, end))
        end += record->bytes;
    return content.size() - std::min(content.size(), end + kEmptyRecordBytes);
}

}  // namespace

DiskFaults::DiskFaults(const FaultFamily& base) : FaultFamily(base) {
    for (std::uint32_t n = 1; n <= cluster_.size(); ++n) {
        speeds_.push_back({Random(splitmix(plan_.asked.seed) + 10'000 + n)});
        cluster_.node(n).disk().set_pace(
            [this, n](SimDisk::Work work, std::uint64_t) { return latency(speeds_[n - 1], work); });
    }
}

Duration DiskFaults::latency(Speed& speed, SimDisk::Work work) const {
    const DiskTimes& times = plan_.disk;
    if (work == SimDisk::Work::read) return 0ms;
    if (work == SimDisk::Work::write) return up_to(speed.random, times.write_max) * speed.slowdown;
    if (work == SimDisk::Work::sync && speed.hang > 0ms) return std::exchange(speed.hang, 0ms);
    return between(speed.random, times.sync_min, times.sync_max) * speed.slowdown;
}

void DiskFaults::start(const FaultEvent& event, Random& random) {
    const std::uint32_t node = victim(random);
    SimDisk& disk = cluster_.node(node).disk();
    Speed& speed = speeds_[node - 1];
    if (event.fault == Fault::full_disk) return fill(event, node, random);
    if (event.fault == Fault::state_rot) return rot_state(event, node, random);
    if (event.fault == Fault::slow_disk) {
        speed.slowdown = 2 + random.below(100);
        report(event, names({node}) + " is " + std::to_string(speed.slowdown) + " times slower");
        after(event.lasts, [&speed] { speed.slowdown = 1; });
    } else if (event.fault == Fault::hang) {
        report(event, names({node}) + " " + length(event));
        speed.hang = event.lasts;
    } else if (event.fault == Fault::sync_error) {
        report(event, names({node}));
        disk.fail_sync_after(random.below(3));
        restart_later(node, event.lasts);
        restart_later(node, event.lasts * 2);
    } else if (state_.lost.contains(NodeId(node)) || state_.lost.size() < (plan_.nodes - 1) / 2) {
        if (cluster_.identities() && !state_.all_are_bound(cluster_)) return;
        if (!rot_a_bit(disk, cluster_.node(node).log_identity(), random)) return;
        report(event, names({node}));
        state_.lost.insert(NodeId(node));
    }
}

void DiskFaults::fill(const FaultEvent& event, std::uint32_t node, Random& random) {
    const std::uint64_t variant = has(plan_.faults, Fault::partition) ? random.below(3) : 2;
    if (variant == 1) return exhaust_log(event, random);
    report(event, names({node}) + " " + length(event));
    SimDisk& disk = cluster_.node(node).disk();
    Duration isolated{};
    if (variant == 0) {
        // The node is isolated first, so its disk is full when it has to truncate its log.
        const Nodes others = shuffled(random, node);
        cluster_.part({node}, others);
        isolated = plan_.node.raft.election_timeout_max + Duration(random.below(1'000'000));
        after(Duration(random.below(300'000)), [&disk] { disk.fill_up(); });
        after(isolated, [=, this] { cluster_.reunite({node}, others); });
    } else {
        if (random.below(2) != 0)
            disk.set_room(random.below(plan_.node.segment_bytes));
        else if (random.below(2) == 0)
            disk.fill_up();
        else
            disk.fill_with_state(random.below(4 * plan_.node.segment_bytes));
        if (random.below(3) == 0) disk.refuse_snapshots();
    }
    after(isolated + event.lasts, [&disk] { disk.set_room(UINT64_MAX); });
    restart_later(node, isolated + event.lasts + 10ms);
}

// An isolated leader appends entries until its disk is full. Newer terms then use up the reserve of
// its log, so that it cannot even truncate those entries when it is reconnected.
void DiskFaults::exhaust_log(const FaultEvent& event, Random& random) {
    const std::uint32_t node = cluster_.leader().value_or(NodeId()).value;
    if (node == 0) return;
    report(event, names({node}) + " is cut off, and its log is filled");
    const Nodes others = shuffled(random, node);
    cluster_.part({node}, others);
    after(20ms, [=, this] { cluster_.node(node).disk().fill_up(); });  // Some entries fit before.
    const Moment until = cluster_.now() + 4 * plan_.node.raft.election_timeout_max;
    keep_exhausting(node, others, until, event.lasts);
}

// Repeats until the log is nearly full and the others have a leader, whose entries differ. The disk
// then gets space for one segment, and later unlimited space.
void DiskFaults::keep_exhausting(std::uint32_t node, const Nodes& others, Moment until,
                                 Duration lasts) {
    SimNode& machine = cluster_.node(node);
    SimDisk& disk = machine.disk();
    const auto leader = cluster_.leader();
    const bool replaced = leader && *leader != NodeId(node);
    const bool works = machine.runs() && !disk.failed() && cluster_.now() < until;
    const bool leads = works && machine.replicator().leads();
    const bool full =
        works && !leads && free_space_in_log(disk, machine.log_identity()) < kNearlyFull;
    if (!works || (full && replaced)) {
        cluster_.reunite({node}, others);
        const Duration back = lasts + 4 * plan_.node.raft.election_timeout_max;
        after(back, [this, &disk] { disk.set_room(plan_.node.segment_bytes); });
        after(back + lasts, [&disk] { disk.set_room(UINT64_MAX); });
        return restart_later(node, back + lasts + 10ms);
    }
    const Term term = machine.election().term();
    if (leads && !machine.replicator().log().out_of_space())
        append_filler(NodeId(node), plan_.node.segment_bytes / 16);
    else if (!full && machine.replicator().saved_term() == term)
        cluster_.send({NodeId(node), ActorName::bus}, {NodeId(node), ActorName::election},
                      TermSeen{term.next()});
    after(2ms, [=, this] { keep_exhausting(node, others, until, lasts); });
}

// Only one state is damaged at a time, because a sound one has to repair it.
void DiskFaults::rot_state(const FaultEvent& event, std::uint32_t node, Random& random) {
    if (plan_.nodes < 3) return;
    for (std::uint32_t n = 1; n <= cluster_.size(); ++n)
        if (!cluster_.node(n).base().sound()) return;
    SimNode& machine = cluster_.node(node);
    if (random.below(2) == 0 && machine.base().rot_value(machine.disk(), random))
        report(event, "a large value of " + names({node}));
    else if (machine.base().rot(random))
        report(event, names({node}));
}

void DiskFaults::heal(std::uint32_t node) {
    speeds_[node - 1].slowdown = 1;
    speeds_[node - 1].hang = {};
    cluster_.node(node).disk().heal();
}

}  // namespace raftbus::sim
