// SPDX-License-Identifier: MPL-2.0
// sim_node_directory: a node's data directory: whose it is, copies of it, and what operators do to
// it while the node is down.
#include <algorithm>

#include "sim/sim_base.hpp"
#include "sim/sim_node.hpp"
#include "storage/kv/commands/command_body.hpp"
#include "storage/log/recovery.hpp"
#include "storage/sole_survivor.hpp"

namespace raftbus::sim {

std::shared_ptr<SimBase> SimNode::new_base() {
    return std::make_shared<SimBase>([this] { return disk_.room_for_flush(); },
                                     [this] { return disk_.takes_snapshots(); });
}

std::uint64_t SimNode::log_identity() const {
    return identity_hash(Identity{.cluster = {}, .node = id_, .members = {}});
}

LogOptions SimNode::log_options() const {
    return {.identity = log_identity(),
            .segment_bytes = options_.segment_bytes,
            .keep_bytes = options_.keep_bytes,
            .keep_entries = options_.keep_entries};
}

// As a real node does, except that it does not look whose directory it is: then its log has to
// refuse another node's. nullopt: refusal_ says why not.
std::optional<Identity> SimNode::identify(Disk& disk) {
    if (!options_.identified) {
        Identity none{.cluster = {}, .node = id_, .members = {}};
        none.rejoin_at = options_.raft.rejoin_at;
        return none;
    }
    const auto known = load_identity(disk);
    if (!known) {
        refusal_ = known.error().message;
        return std::nullopt;
    }
    if (*known) return **known;
    Identity fresh{.cluster = {}, .node = id_, .members = {}};
    fresh.disk = random_.next() | 1;
    if (save_identity(disk, fresh)) return fresh;
    refusal_ = "there is no room for its identity";
    return std::nullopt;
}

void SimNode::empty(Term term, const std::optional<Identity>& identity) {
    disk_.begin(std::max(world_.schedule().now(), disk_.busy_until()));
    for (const std::string& name : disk_.list()) disk_.remove(name);
    base_ = new_base();
    CHECK(!identity || save_identity(disk_, *identity), "an empty disk has room");
    const auto log = Log::open(disk_, log_options(), kCommandPolicy);
    CHECK(log.ok() && (*log)->stage(HardState{term, NodeId()}), "an empty disk has room");
    (*log)->sync();
    disk_.kill();
}

DataDirectory SimNode::directory() const {
    const auto state = std::make_shared<SimBase>();
    state->become(*base_);
    return {disk_.copy(), state};
}

void SimNode::put_back(const DataDirectory& directory) {
    CHECK(!alive());
    disk_.begin(std::max(world_.schedule().now(), disk_.busy_until()));
    disk_.put_back(directory.files);
    base_ = new_base();
    base_->become(*directory.state);
    disk_.kill();
}

SoleSurvivor SimNode::survive_alone(std::uint64_t random) {
    CHECK(!alive());
    disk_.begin(std::max(world_.schedule().now(), disk_.busy_until()));
    Inspection found;
    found.identity = identify(disk_);
    found.identity->members = options_.raft.members;
    found.log = report_of(judge_log(disk_, log_options()).value());
    found.state = base_->progress();
    const Result<SoleSurvivor> plan = plan_sole_survivor(found, random);
    CHECK(plan.ok(), plan.error().message);
    const Status done = become_sole_survivor(disk_, found, *plan, log_options());
    CHECK(done.ok(), done.error().message);
    disk_.kill();
    return *plan;
}

}  // namespace raftbus::sim
