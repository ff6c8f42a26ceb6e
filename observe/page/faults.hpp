// SPDX-License-Identifier: MPL-2.0
// faults: the commands that break a cluster on purpose, and heal it. Thread-safe.
//
// Must not know: how its processes are started.
#pragma once

#include <functional>
#include <mutex>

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

    // Throws Failure if no node answers.
    Faults(const blocking::Client& like, Control control);

    static bool knows(std::string_view command);
    // One of kFaultCommands. Throws Failure.
    void cause(std::string_view line);

private:
    void cut(std::string_view groups);
    void heal();
    void tell(const blocking::NodeView& node, Value::Map faults);

    std::mutex mutex_;
    blocking::Client client_;
    const Control control_;
    const std::vector<blocking::NodeView> nodes_;     // as at the start
    std::map<std::uint64_t, std::uint64_t> deaf_to_;  // by node, a bit for each peer
};

}  // namespace raftbus::observe::page
