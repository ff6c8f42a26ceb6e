// SPDX-License-Identifier: MPL-2.0
// nemesis: carries out a plan's strikes, and in the end heals everything.
//
// Owns: what is broken at the moment, and by which strike. Must not know: rules, clients.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "sim/cluster.hpp"
#include "sim/faults/plan.hpp"

namespace raftbus::sim {

class Nemesis {
public:
    // Both outlive it. The strikes' times count from now on.
    Nemesis(Cluster& cluster, const Plan& plan);

    // Everything heals: links, disks, clocks; nodes that are down start again. No strike follows.
    void heal();
    // Nodes whose disks were damaged or replaced: they cannot come back, and need not.
    const std::set<NodeId>& lost() const { return rotten_; }
    // It is down, and comes back by itself.
    bool rebuilds(NodeId node) const { return repairing_ == node; }

private:
    using Nodes = std::vector<std::uint32_t>;

    void strike(const Strike& strike);
    void strike_links(const Strike& strike, Random& random);
    void strike_processes(const Strike& strike, Random& random);
    void strike_disk(const Strike& strike, std::uint32_t node, Random& random);
    bool all_are_bound();
    void lose_disk(const Strike& strike, std::uint32_t node, Random& random);
    void mix_up(const Strike& strike, Random& random);
    void bring_back(const Strike& strike, Random& random);
    bool has_its_own(std::uint32_t node) const;
    void give(std::uint32_t node, const DataDirectory& directory, const Strike& strike,
              Random& random);
    void give_back(std::uint32_t node);
    void rot_state(const Strike& strike, std::uint32_t node, Random& random);
    void strike_clock(const Strike& strike, std::uint32_t node, Random& random);
    void elect(const Strike& strike, std::uint32_t node, Random& random);
    void chase(std::uint64_t seed, Moment until, std::vector<std::uint32_t> cut_off);
    void part_and_fill(const Strike& strike, std::uint32_t node, Random& random);
    void append_filler(NodeId leader, std::uint64_t bytes);
    void exhaust_log(const Strike& strike, Random& random);
    void go_on_exhausting(std::uint32_t node, const Nodes& others, Moment until, Duration lasts);
    void suspend(const Strike& strike, std::uint32_t node, Random& random);
    void forge(std::uint32_t liar, std::uint64_t seed, Moment until);
    void restore(const Strike& strike, Random& random);
    void repair(const Strike& strike, Random& random);
    void rebuild(const Member& member, ChangeNumber change, std::uint64_t disk);
    void rebuild_who_is_kept_out();
    void go_on_repairing(int looks);
    void interrupt_catching_up(std::uint32_t node, int looks);
    bool others_do_without(NodeId node, int looks);
    void recover(const Strike& strike, Random& random);
    bool may_survive(std::uint32_t node) const;
    bool is_no_majority(std::uint32_t node) const;
    void grow(ChangeNumber change);
    void move(const Strike& strike, Random& random);
    void update_lost_addresses();
    void change_members(const Strike& strike, Random& random);
    void change_members_under_a_new_leader(Term old, std::uint64_t number, MemberChange change,
                                           int tries);
    void cut_off(std::uint32_t node, Duration time, Random& random);
    MemberChange think_of_change(const Configuration& now, Random& random) const;
    void down(std::uint32_t node, const Strike& strike, Random& random);
    void revive();
    void restart_later(std::uint32_t node, Duration wait);
    void after(Duration wait, std::function<void()> action);
    void note(const Strike& strike, const std::string& what) const;

    // Often the leader.
    std::uint32_t victim(Random& random) const;
    // One, a minority, a majority, or all.
    Nodes victims(Random& random) const;
    Nodes shuffled(Random& random) const;

    struct DiskState {
        Random random;
        std::uint64_t slower = 1;  // times
        Duration hang{};           // of the next sync
    };
    Duration disk_takes(std::uint32_t node, SimDisk::Work work, std::uint64_t bytes);

    Cluster& cluster_;
    const Plan& plan_;
    std::vector<DiskState> disks_;  // by node
    std::set<NodeId> rotten_;
    bool bound_ = false;  // all nodes know that all are bound to their data directories
    // By node: what was in its directory before that was replaced for good, and before it got
    // another one for some time.
    std::map<std::uint32_t, DataDirectory> old_, own_;
    std::set<std::uint32_t> uses_old_;  // now
    // The node that is being rebuilt, one at a time; 0: none. It stays down until its data is gone.
    NodeId repairing_;
    MemberChange demotion_;
    ChangeNumber change_;
    std::optional<LogIndex> demoted_at_;  // the commit index when its demotion was first seen
    bool recovered_ = false;              // one node has continued alone
    bool healed_ = false;
};

}  // namespace raftbus::sim
