// SPDX-License-Identifier: MPL-2.0
// families: one class for each family of faults.
//
// start() injects the fault of an event, and draws the details from `random`. It does nothing if
// the cluster could not recover from the fault. heal() undoes what is left when the time for faults
// is over. Must not know: rules, clients, and the order of events.
#pragma once

#include <map>
#include <optional>

#include "sim/faults/family.hpp"

namespace raftbus::sim {

// Breaks the links between nodes: cut, partition, clog, disconnect and chase.
class LinkFaults : public FaultFamily {
public:
    void start(const FaultEvent& event, Random& random);
    void heal();

private:
    void chase(std::uint64_t seed, Moment until, std::uint32_t isolated);
};

// Disturbs processes and their clocks: crash, power, pause, elect, stop, suspend, clock, jump and
// forge.
class ProcessFaults : public FaultFamily {
public:
    void start(const FaultEvent& event, Random& random);
    void heal(std::uint32_t node);

private:
    void crash(const FaultEvent& event, Random& random);
    void elect(const FaultEvent& event, std::uint32_t node, Random& random);
    void suspend(const FaultEvent& event, std::uint32_t node, Random& random);
    void forge(std::uint32_t node, std::uint64_t seed, Moment until);
};

// Sets the speed of all disks, and injects slow-disk, hang, sync-error, full-disk, rot and
// state-rot.
class DiskFaults : public FaultFamily {
public:
    explicit DiskFaults(const FaultFamily& base);
    void start(const FaultEvent& event, Random& random);
    void heal(std::uint32_t node);

private:
    struct Speed {
        Random random;
        std::uint64_t slowdown = 1;  // This factor applies to every write and sync.
        Duration hang{};             // If this is not zero, the next sync takes so long.
    };
    Duration latency(Speed& speed, SimDisk::Work work) const;
    void fill(const FaultEvent& event, std::uint32_t node, Random& random);
    void exhaust_log(const FaultEvent& event, Random& random);
    void keep_exhausting(std::uint32_t node, const Nodes& others, Moment until, Duration lasts);
    void rot_state(const FaultEvent& event, std::uint32_t node, Random& random);

    std::vector<Speed> speeds_;  // Node n has index n - 1.
};

// Starts nodes with data directories that are not their own: lost-disk, mixed-disks and old-disk.
class DirectoryFaults : public FaultFamily {
public:
    explicit DirectoryFaults(const FaultFamily& base) : FaultFamily(base) {}
    // Returns false if the event needs an old directory, and only a rebuild can leave one.
    bool start(const FaultEvent& event, Random& random);
    void heal(std::uint32_t node);

    // Returns true if the node has another directory than its own for a limited time.
    bool is_swapped(std::uint32_t node) const { return own_.contains(node); }
    // Returns true if the node has the directory by which its peers know it, undamaged.
    bool is_intact(std::uint32_t node) const;
    // Copies the directory of a node that is about to be emptied, for a later old-disk event.
    void keep_copy(std::uint32_t node) { old_[node] = cluster_.node(node).directory(); }

private:
    void lose(const FaultEvent& event, std::uint32_t node, Random& random);
    void mix_up(const FaultEvent& event, Random& random);
    bool bring_back(const FaultEvent& event, Random& random);
    void swap_in(const FaultEvent& event, std::uint32_t node, const DataDirectory& directory,
                 Random& random);
    void swap_back(std::uint32_t node);

    std::map<std::uint32_t, DataDirectory> old_;  // Each node had this before it was emptied.
    std::map<std::uint32_t, DataDirectory> own_;  // Each swapped node gets this back.
    std::set<std::uint32_t> uses_old_;            // These nodes are swapped to their old directory.
};

// Changes the configuration: membership and restore.
class MemberFaults : public FaultFamily {
public:
    MemberFaults(const FaultFamily& base, const DirectoryFaults& directories)
        : FaultFamily(base), directories_(directories) {}
    void start(const FaultEvent& event, Random& random);
    // Starts the members that were added and have never run.
    void heal();

private:
    MemberChange draw_change(const Configuration& now, Random& random) const;
    void send_to_next_leader(Term old, const ChangeMembers& request, int tries);

    const DirectoryFaults& directories_;
};

// Restarts nodes at other addresses: move.
class AddressFaults : public FaultFamily {
public:
    void start(const FaultEvent& event, Random& random);
    // Updates the addresses of the members that cannot find the leader.
    void heal();
};

// Empties one node at a time and rebuilds it from its peers: repair.
class RepairFaults : public FaultFamily {
public:
    RepairFaults(const FaultFamily& base, DirectoryFaults& directories)
        : FaultFamily(base), directories_(directories) {}
    void start(const FaultEvent& event, Random& random);
    // Rebuilds a member that is kept out, because its demotion came after its repair was abandoned.
    void heal();

private:
    void rebuild(const Member& member, ChangeNumber change, std::uint64_t disk);
    void poll_later(int polls_left);
    void poll(int polls_left);
    bool demotion_is_proven(int polls_left);
    void interrupt_catch_up(std::uint32_t node, int polls_left);

    DirectoryFaults& directories_;
    ChangeMembers demotion_;              // The request that demotes the node being rebuilt.
    std::optional<LogIndex> demoted_at_;  // The commit index when the demotion was first seen.
};

// Loses the majority for good, so that one node continues alone and new nodes join it: recover.
// This happens at most once in a run, and cannot be healed.
class SurvivorFault : public FaultFamily {
public:
    SurvivorFault(const FaultFamily& base, const DirectoryFaults& directories)
        : FaultFamily(base), directories_(directories) {}
    void start(const FaultEvent& event, Random& random);
    bool has_happened() const { return happened_; }

private:
    bool may_survive(std::uint32_t node) const;
    void grow(ChangeNumber change);

    const DirectoryFaults& directories_;
    bool happened_ = false;
};

}  // namespace raftbus::sim
