// SPDX-License-Identifier: MPL-2.0
// machine: replicates your own state machine. Derive from Machine, and call run() from main().
// docs/start/tutorials/machine.md is a tutorial, and docs/reference/machine.md has the limits.
#pragma once

#include <chrono>
#include <cstdint>
#include <istream>
#include <memory>
#include <optional>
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
// The methods run on raftbus's threads, and need no locks: the non-const methods never overlap with
// another call on the same instance. Only the const methods may run at the same time.
class Machine {
public:
    // Receives the events of one call. A unit test of a machine may implement it.
    class Publisher {
    public:
        virtual bool publish(std::string_view topic, std::string_view value) = 0;

    protected:
        ~Publisher() = default;
    };

    // The place of a command in the log. All nodes see the same values.
    struct Entry {
        // The index grows with each command, but not always by one.
        std::uint64_t index = 0;
        // The cluster's time. It never decreases, and it pauses while the cluster has no leader.
        std::chrono::system_clock::time_point time;
        // The version of the machine that all members support. It never decreases.
        unsigned version = 1;
        // The wall clock of the node that received the command. Use it for dates: it does not fall
        // behind during an outage, but it may be wrong, and may decrease.
        std::chrono::system_clock::time_point wall_time = {};
        Publisher* publisher = nullptr;  // It is valid only during the call.

        // Sets the key "machine/" + topic to the value at this entry's index, so that watchers of
        // the key receive an event. Returns false, and does nothing, if the topic exceeds 1,024
        // bytes, or if the call would exceed 4,096 events or 1 MiB in all.
        bool publish(std::string_view topic, std::string_view value) const {
            return publisher == nullptr || publisher->publish(topic, value);
        }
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
    // Writes the whole state to a stream with the classic locale. An exception stops the node.
    virtual void save(std::ostream& out) const = 0;
    // Replaces the state of a new instance by what save() has written, perhaps in an earlier
    // version of the machine. An exception stops the node, or fails a restore.
    virtual void load(std::istream& in) = 0;

    // The following three methods are optional. An exception in one of them stops the node.

    // Returns the value of Entry::time at which wake() is due, or nullopt. The result must follow
    // from the state. Nodes ask after most commands, so the method should be fast.
    virtual std::optional<std::chrono::system_clock::time_point> wake_time() const { return {}; }
    // Runs at an entry of its own, soon after entry.time has reached wake_time(), even if no client
    // sends anything. It should handle everything that is due, and has the same rules as apply().
    // For a timer that a new version adds, it must do nothing until entry.version is that version.
    virtual void wake(const Entry& /*entry*/) {}
    // Returns a hash of the whole state, which the nodes compare to detect a divergence; 0 skips
    // the comparison. Equal states must have equal hashes, whatever their order in memory is.
    // A node also refuses a state that has another hash after load() than it had before save().
    virtual std::uint64_t hash() const { return 0; }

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
// from 1; raise it whenever apply(), wake() or hash() change their results, or save() its
// format.
template <class M>
int run(int argc, char** argv, std::string_view name, unsigned version = 1) {
    return run(argc, argv, name, version,
               []() -> std::unique_ptr<Machine> { return std::make_unique<M>(); });
}

}  // namespace raftbus
