// SPDX-License-Identifier: MPL-2.0
// faults: the commands that break a cluster on purpose, and heal it. Thread-safe.
//
// Owns: the record of the nodes that it has killed or paused. The nodes themselves report their cut
// links and slow disks. Each command applies to the members that the cluster has at that moment.
// Must not know: how its processes are started.
#pragma once

#include <functional>
#include <mutex>
#include <set>

#include "observe/health/questions.hpp"

namespace raftbus::observe::page {

inline constexpr std::string_view kFaultCommands =
    "kill 2               kill a node, as in a crash\n"
    "start 2              restart a node\n"
    "pause 2, resume 2    freeze or unfreeze a node\n"
    "cut 1|2,3            partition the network into groups; cut 1 isolates one node\n"
    "slow-disk 3 [300ms]  delay each disk sync of a node\n"
    "heal                 undo all faults\n";

class Faults {
public:
    // Does "kill", "start", "pause" or "resume" to a node, also twice. May throw Failure.
    using Control = std::function<void(const std::string& action, std::uint64_t node)>;

    // Without `control`, only links and disks can be broken and healed. Throws Failure if no node
    // answers.
    explicit Faults(const blocking::Client& like, Control control = {});

    static bool knows(std::string_view command);
    // One of kFaultCommands. Throws Failure.
    void cause(std::string_view line);
    // Returns a sentence for each fault that is in force, including those of other programs.
    // Throws Failure if the nodes refuse the credential.
    std::vector<std::string> active();

private:
    // The faults of one node. They stay while the node does not answer, so that `start` can inject
    // them again.
    struct Injected {
        std::string_view process;   // "killed" or "paused"; empty if the node should run.
        std::uint64_t deaf_to = 0;  // A bit for each peer whose messages the node drops.
        Duration sync_delay{};
    };

    void survey_members();
    void read_reports();
    std::set<std::uint64_t> members_named(std::string_view list) const;
    void control(const std::string& action, std::uint64_t node);
    void cut(std::string_view groups);
    void heal();
    // Sends a node its faults. The record changes only if the node accepts them.
    void tell(std::uint64_t node, const Injected& faults);

    std::mutex mutex_;
    const blocking::Client like_;
    const Control control_;
    const Duration patience_;                              // How long a survey waits for a node.
    std::map<std::uint64_t, blocking::NodeView> members_;  // As of the last survey with an answer.
    std::map<std::uint64_t, Injected> injected_;           // Its keys are members.
    Moment surveyed_{};                                    // When the last survey ended.
};

}  // namespace raftbus::observe::page
