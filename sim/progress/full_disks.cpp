// SPDX-License-Identifier: MPL-2.0
#include "sim/progress/full_disks.hpp"

#include <algorithm>
#include <utility>

#include "actors/replicator/replicator.hpp"
#include "base/crc32c.hpp"
#include "storage/commands/actions.hpp"

namespace raftbus::sim {
namespace {

class FullDisks {
public:
    FullDisks(Cluster& cluster, std::uint64_t seed)
        : cluster_(cluster),
          options_(cluster.options().node),
          random_(splitmix(seed) + 17),
          observer_(cluster.on_delivery) {
        cluster_.on_delivery = [this](const Delivery& delivery) {
            const auto* reply = delivery.message.get_if<ReadIndexReply>();
            if (reply && reply->read.value >= kFirstNumber) answered_ = reply->read.value;
            // An earlier bit flip may be detected only now. That node needs a snapshot before it
            // can compact its log, so it gets free space, as the manual tells operators.
            const auto* judged = delivery.message.get_if<StateJudged>();
            if (judged && judged->damaged)
                cluster_.node(delivery.envelope.from.node).disk().set_room(UINT64_MAX);
            if (observer_) observer_(delivery);
        };
    }
    ~FullDisks() { cluster_.on_delivery = observer_; }

    Broken run() {
        if (!cluster_.run_until([this] { return cluster_.leader().has_value(); }, kPatience))
            return "no leader";
        fill();
        for (int round = 0; round < kRounds; ++round) {
            flood();
            if (random_.below(3) == 0)
                restart();
            else
                elect();
            flood();
            if (!reads()) return "reads make no progress on full disks";
            if (!commits(CommandKind::erase)) return "deletions make no progress on full disks";
            if (!commits(CommandKind::renew)) return "renewals make no progress on full disks";
        }
        return std::nullopt;
    }

private:
    static constexpr int kRounds = 8;
    static constexpr Duration kPatience = 30s, kAskAgainAfter = 500ms;
    // Proposals and reads are numbered above those of gateways and of the nemesis.
    static constexpr std::uint64_t kFirstNumber = std::uint64_t{3} << 62;

    // Most disks are full. Those with room must not let the leader run ahead of the others.
    void fill() {
        const Configuration configuration = *cluster_.configuration();
        for (const NodeId voter : configuration.voters())
            if (cluster_.node(voter).runs()) nodes_.push_back(voter.value);
        const bool can_spare_one = 2 * (nodes_.size() - 1) > configuration.voters().size();
        if (can_spare_one && random_.below(3) != 0) leave_one_behind();
        for (const std::uint32_t node : nodes_) {
            if (random_.below(4) == 0) continue;
            cluster_.node(node).disk().fill_with_state(4 * options_.segment_bytes);
            cluster_.node(node).disk().refuse_snapshots();
        }
    }

    // That node has room for entries, but none for the snapshot that it needs first.
    void leave_one_behind() {
        const std::uint32_t late =
            NodeId(nodes_.front()) == cluster_.leader() ? nodes_.back() : nodes_.front();
        std::erase(nodes_, late);
        cluster_.part({late}, nodes_);
        cluster_.node(late).disk().refuse_snapshots();
        commits(CommandKind::erase);
        cluster_.run(kAskAgainAfter);
        for (const std::uint32_t node : nodes_)
            tell(NodeId(node), ActorName::state_machine, FlushState{});
        cluster_.run(1s);
        for (const std::uint32_t node : nodes_) {
            if (!cluster_.node(node).runs()) continue;
            const LogIndex flushed = cluster_.node(node).kv().flushed().index;
            cluster_.send({NodeId(node), ActorName::replicator}, {NodeId(node), ActorName::storage},
                          Compact{flushed, /*keep_for_followers=*/false, 0});
        }
        restart();
        cluster_.heal();
    }

    void elect() {
        const NodeId node(nodes_[random_.below(nodes_.size())]);
        tell(node, ActorName::election, Campaign{});
        cluster_.run_until([&] { return cluster_.leader() == node; }, kAskAgainAfter);
    }

    void restart() {
        cluster_.run(1s);
        for (const std::uint32_t node : nodes_) {
            if (!cluster_.node(node).alive()) continue;
            cluster_.kill(node);
            cluster_.start(node);
        }
        cluster_.run_until([this] { return cluster_.leader().has_value(); }, kPatience);
    }

    // Writes that may be refused: a burst, and then one after the other.
    void flood() {
        for (int write = 0; write < 6; ++write) {
            if (const auto leader = cluster_.leader()) propose(*leader, CommandKind::set);
            if (write >= 3) cluster_.run(50ms);
        }
    }

    bool reads() {
        const std::uint64_t before = number_;
        return insist(
            [this](NodeId leader) {
                tell(leader, ActorName::replicator, ReadIndex{ReadNumber(++number_), {}});
            },
            [&] { return answered_ > before; });
    }

    bool commits(CommandKind kind) {
        const std::uint64_t before = number_;
        const std::vector<Committed>& log = cluster_.rules().committed();
        std::size_t seen = log.size();
        return insist(
            [&](NodeId leader) { propose(leader, kind); },
            [&] {
                while (seen < log.size() && log[seen].batch.header.proposal.value <= before) ++seen;
                return seen < log.size();
            });
    }

    bool insist(const std::function<void(NodeId leader)>& ask, const std::function<bool()>& done) {
        for (const Moment end = cluster_.now() + kPatience; cluster_.now() < end;) {
            if (const auto leader = cluster_.leader()) ask(*leader);
            if (cluster_.run_until(done, kAskAgainAfter)) return true;
        }
        return false;
    }

    // A command that changes no key. All rounds together fill several segments with such commands.
    // Bodies that travel in small pieces stay short, so that they take few round trips.
    void propose(NodeId leader, CommandKind kind) {
        const std::uint64_t bytes =
            std::min(options_.segment_bytes / 6, 4 * options_.raft.pieces.piece_bytes);
        const std::string key(bytes, '-');
        std::string body, leases;
        if (kind == CommandKind::renew)
            append_command(body, commands::encode(commands::RenewLeases{{0}}, leases));
        else
            append_command(body, {.kind = kind, .key = key, .if_revision = 1});
        const Term term = cluster_.node(leader).replicator().fence();
        tell(leader, ActorName::replicator,
             Propose{term, ProposalNumber(++number_), 1, crc32c(body), SharedBytes::copy(body)});
    }

    void tell(NodeId node, ActorName actor, const AnyMessage& message) {
        cluster_.send({node, ActorName::gateway}, {node, actor}, message);
    }

    Cluster& cluster_;
    const NodeOptions& options_;
    Random random_;
    const std::function<void(const Delivery&)> observer_;
    std::vector<std::uint32_t> nodes_;  // the voters that run and keep up
    std::uint64_t number_ = kFirstNumber;
    std::uint64_t answered_ = 0;  // the number of the last read that was confirmed
};

}  // namespace

bool ends_on_full_disks(const Plan& plan) {
    return has(plan.faults, Fault::full_disk) && splitmix(plan.asked.seed + 17) % 4 == 0;
}

Broken check_progress_on_full_disks(Cluster& cluster, std::uint64_t seed) {
    return FullDisks(cluster, seed).run();
}

}  // namespace raftbus::sim
