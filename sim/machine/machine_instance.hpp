// SPDX-License-Identifier: MPL-2.0
// machine_instance: one instance of a user's machine, under conditions that must not affect it.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <random>
#include <stdexcept>
#include <string>

#include "storage/machine/machine_image.hpp"

namespace raftbus::sim {

// The cause of the failure is in the user's code, and not in the cluster.
class MachineMistake : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// One call of the machine. A restart saves the instance, and loads the result into a new one.
struct MachineStep {
    enum class Kind : std::uint8_t { apply, query, wake_time, hash, check, save, load, restart };

    Kind kind = Kind::apply;
    std::string bytes = {};     // The command, the question, or the image to load.
    MachineCommand entry = {};  // Only `apply` has an entry. Its `bytes` are not used.

    // Returns words such as: the command "add 1".
    std::string text() const;
};

struct MachineOutcome {
    MachineReply reply;       // For a step without a reply, `value` has the method's result.
    std::string thrown = {};  // It describes the exception, and is empty if there was none.

    std::string text() const;
    bool operator==(const MachineOutcome&) const = default;
};

// Each of these differs between the nodes of a real cluster.
struct MachineConditions {
    bool other_clock = false;
    bool other_process = false;
    bool overwrites_commands = false;  // The bytes of a command change once apply() has returned.
    bool skips_queries = false;        // A replay omits the queries of its history.
    bool restarts = false;             // Without this, a restart step does nothing.
};

// The fake clocks follow from the number of commands, so equal steps have equal outcomes unless the
// machine is not deterministic.
class MachineInstance {
public:
    static constexpr char kOverwritten = '#';

    // Throws MachineMistake if the machine's constructor throws.
    MachineInstance(MachineType type, MachineConditions conditions);
    MachineInstance(MachineInstance&&) = delete;
    ~MachineInstance();

    MachineOutcome run(const MachineStep& step);
    // These two return an empty string if the machine draws no such request now. They throw
    // MachineMistake.
    std::string draw_command(std::mt19937_64& random);
    std::string draw_query(std::mt19937_64& random);

private:
    // Returns a description of the exception that `call` has thrown, or an empty string.
    std::string attempt(const std::function<void()>& call);
    MachineReply execute(const MachineStep& step);
    MachineReply apply(const MachineStep& step);
    std::string save() const;

    MachineType type_;
    const MachineConditions conditions_;
    // The bytes of all commands stay allocated, so a view that the machine keeps never dangles.
    std::deque<std::string> commands_;
    std::unique_ptr<Machine> machine_;
};

// Returns the bytes in quotes, escaped and shortened for a report.
std::string in_report(std::string_view bytes);
// Returns the bytes in ascending order. Images that differ only in the order of their records have
// equal results.
std::string sorted_bytes(std::string_view bytes);

}  // namespace raftbus::sim
