// SPDX-License-Identifier: MPL-2.0
// nemesis_disks: disks without room for a truncation of the log.
#include <algorithm>

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"
#include "messages/crc32c.hpp"
#include "messages/text.hpp"
#include "sim/faults/nemesis.hpp"
#include "storage/kv/commands/command.hpp"
#include "storage/log/format.hpp"

namespace raftbus::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration kExhaustEvery = 2ms;
constexpr Duration kFullAfter = 20ms;  // some entries are written before
constexpr std::uint64_t kHardStateBytes = record_bytes(12);
constexpr std::uint64_t kEmptyRecordBytes = record_bytes(0);  // a segment's end, a seal

// The log can still save the term of the next leader, and hardly anything more: after another term
// with its seal there would be no room for that one.
constexpr std::uint64_t kNearlyFull = 2 * kHardStateBytes + kEmptyRecordBytes;

// How many bytes of records the log's newest segment can still take.
std::uint64_t room_in_log(SimDisk& disk, std::uint64_t identity) {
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

// Deletions of a key that nobody sets, which a nearly full log takes too: `bytes` of them or a few
// more. The number is the run's time, so no gateway has used it.
Propose filler(Term term, std::uint64_t bytes, Moment now) {
    const auto number = static_cast<std::uint64_t>(now.time_since_epoch().count());
    Propose propose{term, ProposalNumber(number | std::uint64_t{1} << 63), 0, 0, {}};
    std::string body;
    for (; body.size() < bytes; ++propose.count)
        append_command(body, {.kind = CommandKind::erase, .key = "-"});
    propose.body_crc = crc32c(body);
    propose.body = SharedBytes::own(std::move(body));
    return propose;
}

}  // namespace

void Nemesis::append_filler(NodeId leader, std::uint64_t bytes) {
    cluster_.send({leader, ActorName::gateway}, {leader, ActorName::replicator},
                  filler(cluster_.node(leader).replicator().fence(), bytes, cluster_.now()));
}

// A leader is cut off and appends entries that no other node gets, until its disk is full. Then it
// hears of newer terms, which use up what the log keeps in reserve. So when it comes back and has
// to truncate those entries, there is no room even for that. Later there is room for one segment.
void Nemesis::exhaust_log(const Strike& strike, Random& random) {
    const auto leader = cluster_.leader();
    if (!leader) return;
    note(strike, to_text(*leader) + " is cut off, and its log is filled");
    Nodes others = shuffled(random);
    std::erase(others, leader->value);
    cluster_.part({leader->value}, others);
    after(kFullAfter, [this, node = *leader] { cluster_.node(node).disk().fill_up(); });
    const Moment until = cluster_.now() + 4 * plan_.node.raft.election_timeout_max;
    go_on_exhausting(leader->value, others, until, strike.lasts);
}

// Ends when the log is nearly full and the others have a leader, whose entries differ.
void Nemesis::go_on_exhausting(std::uint32_t node, const Nodes& others, Moment until,
                               Duration lasts) {
    SimNode& victim = cluster_.node(node);
    SimDisk& disk = victim.disk();
    const auto leader = cluster_.leader();
    const bool replaced = leader && *leader != NodeId(node);
    const bool works = victim.runs() && !disk.failed() && cluster_.now() < until;
    const bool leads = works && victim.replicator().leads();
    const bool full = works && !leads && room_in_log(disk, victim.log_identity()) < kNearlyFull;
    if (!works || (full && replaced)) {
        for (const std::uint32_t other : others) cluster_.heal(node, other);
        const Duration back = lasts + 4 * plan_.node.raft.election_timeout_max;
        after(back, [this, &disk] { disk.set_room(plan_.node.segment_bytes); });
        after(back + lasts, [&disk] { disk.set_room(UINT64_MAX); });
        return restart_later(node, back + lasts + 10ms);
    }
    const Replicator& replicator = victim.replicator();
    const Term term = victim.election().term();
    if (leads && !replicator.log().out_of_space())
        append_filler(NodeId(node), plan_.node.segment_bytes / 16);
    else if (!full && replicator.saved_term() == term)  // the term before is saved
        cluster_.send({NodeId(node), ActorName::bus}, {NodeId(node), ActorName::election},
                      TermSeen{term.next()});
    after(kExhaustEvery,
          [this, node, others, until, lasts] { go_on_exhausting(node, others, until, lasts); });
}

}  // namespace raftbus::sim
