// SPDX-License-Identifier: MPL-2.0
// node: runs a member of a cluster inside your own program. Link raftbus::node.
// docs/reference/node.md describes the settings, the threads and the limits.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <raftbus/machine.hpp>
#include <string>
#include <string_view>

namespace raftbus {
inline namespace embedded {

class RunningNode;  // It is no part of the interface.

// A node replicates one Machine on threads of its own. It installs no signal handler, reads no
// RAFTBUS_… variable, and changes no setting of the process. A process may hold several nodes.
//
// Any thread may call any method. Callbacks run on the node's threads, and must not destroy it.
// exit() stops a node that still runs. A child of fork() cannot use its parent's node.
class Node {
public:
    enum class LogLevel : std::uint8_t { debug, info, warning, error };
    enum class Consistency : std::uint8_t { linearizable, lease, local };
    static constexpr std::chrono::milliseconds kTimeout{5'000};

    // What this node knows. Another node may already lead a later term.
    struct Leadership {
        std::uint32_t leader = 0;  // The leader's ID; 0 while the node knows no leader.
        std::uint64_t term = 0;
        bool is_leader = false;  // The leader is this node.
    };

    struct Failure {
        std::string message;
        // If this is true, a disk write has failed or an invariant of raftbus is broken, and the
        // process exits with 70 when the handler returns. Otherwise a method of the machine has
        // failed, and only the node stops.
        bool ends_process = false;
    };

    // Whether this node can serve. A node with an error keeps running, but each call fails at once
    // with that error. A missing leader or quorum is no such error.
    struct Health {
        std::string error;  // DIVERGED, REMOVED or DATA_LOST; it is empty if the node serves again.
        std::string message;  // The cause and the remedy.
    };

    struct Options {
        // The options of `raftbus node` without their hyphens, such as {"id", "1"}. They override
        // the file. A switch takes "true" or "false".
        std::map<std::string, std::string> settings;
        std::string config_file;  // It may be empty.
        // The setting "client" needs this consent: nothing bounds the memory that partly received
        // requests take in an embedded node.
        bool allow_unbounded_client_port = false;

        // Receives each line of the log, one call at a time. It delays the node, so it must not
        // block. If it is empty, the lines go to stderr.
        std::function<void(LogLevel level, std::string_view line)> on_log;
        // Receives each change in order, perhaps before start() has returned.
        std::function<void(const Leadership&)> on_leadership;
        std::function<void(const Failure&)> on_failure;
        // Receives each change, in order with those of on_leadership. A node begins as healthy.
        std::function<void(const Health&)> on_health = {};
    };

    enum class Status : std::uint8_t {
        ok,
        rejected,      // The machine has rejected the command or the question.
        not_executed,  // The call has changed nothing, and never will.
        unknown,       // The command may have been executed, or may still be, but at most once.
    };

    struct Result {
        Status status = Status::not_executed;
        std::string value;  // The machine's reply, or else the message of the error.
        std::string error;  // A code such as NO_LEADER; it is empty if the machine has replied.
        std::uint64_t index = 0;  // The command's entry, or the last entry that a query has seen.

        explicit operator bool() const { return status == Status::ok; }
    };
    using Callback = std::function<void(Result)>;

    // Opens the data directory and the ports, and returns without waiting for a leader. `name` and
    // `version` are those of run(). Throws std::runtime_error if the node cannot start.
    static Node start(std::string_view name, unsigned version,
                      std::function<std::unique_ptr<Machine>()> make, Options options);
    template <class M>
    static Node start(std::string_view name, unsigned version, Options options) {
        return start(name, version, [] { return std::make_unique<M>(); }, std::move(options));
    }

    // A node that was moved from may only be destroyed or assigned to.
    Node(Node&& other) noexcept;
    Node& operator=(Node&& other) noexcept;
    ~Node();  // It calls stop().

    // Executes the command once, also on a follower and across a change of the leader. Inside a
    // callback, the blocking methods return the error BAD_CALL.
    Result apply(std::string_view command, std::chrono::milliseconds timeout = kTimeout);
    Result query(std::string_view question, Consistency consistency = Consistency::linearizable,
                 std::chrono::milliseconds timeout = kTimeout);
    // These two return at once, and call `done` exactly once. Concurrent calls may be executed in
    // any order. After the node has stopped, `done` runs before the method returns; if `done`
    // calls again, the next callback follows it, and such a chain is cut off after two seconds.
    void apply(std::string_view command, Callback done,
               std::chrono::milliseconds timeout = kTimeout);
    void query(std::string_view question, Callback done,
               Consistency consistency = Consistency::linearizable,
               std::chrono::milliseconds timeout = kTimeout);

    Leadership leadership() const;

    // Hands leadership over, ends all calls, and releases the data directory and the ports. No
    // callback runs after it has returned. Inside a callback, it only begins the stop.
    void stop();

private:
    explicit Node(std::unique_ptr<RunningNode> running);

    // The node owns this object. During an exit() in a callback, other threads may still use it.
    RunningNode* running_;
};

}  // namespace embedded
}  // namespace raftbus
