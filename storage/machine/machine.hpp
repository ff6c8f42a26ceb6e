// SPDX-License-Identifier: MPL-2.0
// machine: replicates your own state machine. Derive from Machine, and call run() from main().
// docs/start/tutorials/machine.md is a tutorial, and docs/reference/machine.md has the limits.
#pragma once

#include <chrono>
#include <cstdint>
#include <istream>
#include <memory>
#include <ostream>
#include <random>
#include <string>
#include <string_view>
#include <utility>

namespace raftbus {

// Every node has its own instance, and gives it the same commands in the same order. The state
// must therefore follow from those commands and their entries alone: not from clocks, random
// numbers, files, addresses or global variables. A process may hold several instances.
//
// The methods run on raftbus's threads, and need no locks: apply() and load() never overlap with
// another call on the same instance. Only the const methods may run at the same time.
class Machine {
public:
    // The place of a command in the log. All nodes see the same values.
    struct Entry {
        // The index grows with each command, but not always by one.
        std::uint64_t index = 0;
        // The cluster's time. It never decreases, and it pauses while the cluster has no leader.
        std::chrono::system_clock::time_point time;
        // The version of the machine that all members support. It never decreases.
        unsigned version = 1;
    };

    // What the client receives. The value may hold any bytes, up to 1 MiB.
    struct Reply {
        std::string value;
        bool rejected = false;
    };
    static Reply reject(std::string reason) { return {std::move(reason), true}; }

    virtual ~Machine() = default;

    // Executes a committed command, which may hold any bytes. Reject a command that is invalid: an
    // exception stops every node at this entry, until the program is corrected.
    virtual Reply apply(std::string_view command, const Entry& entry) = 0;
    // Answers a question without changing the state. An exception fails only this request.
    virtual Reply query(std::string_view question) const = 0;
    // Writes the whole state. An exception stops the node.
    virtual void save(std::ostream& out) const = 0;
    // Replaces the state of a new instance by what save() has written, perhaps in an earlier
    // version of the machine. An exception stops the node, or fails a restore.
    virtual void load(std::istream& in) = 0;

    // Only `PROGRAM sim` calls the following methods.

    // These two return a request for a simulated client, or an empty string to send none.
    virtual std::string random_command(std::mt19937_64& /*random*/) const { return {}; }
    virtual std::string random_query(std::mt19937_64& /*random*/) const { return {}; }
    // Describes what is wrong with the state; returns an empty string if all invariants hold.
    virtual std::string check() const { return {}; }
};

// As run<M>(), with a function that makes each instance in the initial state.
int run(int argc, char** argv, std::string_view name, unsigned version,
        std::unique_ptr<Machine> (*make)());

// Runs the command line of raftbus, whose nodes then replicate an M, and returns the exit code.
// Call it once, from main(): a node handles the process's signals, and may end the process.
// `name` has 1 to 32 lower-case letters, digits or hyphens, and never changes. `version` counts
// from 1; raise it whenever apply() changes its results, or save() its format.
template <class M>
int run(int argc, char** argv, std::string_view name, unsigned version = 1) {
    return run(argc, argv, name, version,
               []() -> std::unique_ptr<Machine> { return std::make_unique<M>(); });
}

}  // namespace raftbus
