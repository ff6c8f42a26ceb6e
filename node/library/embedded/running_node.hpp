// SPDX-License-Identifier: MPL-2.0
// running_node: what a raftbus::Node consists of.
//
// Owns: the node's life from start to stop, and every call of the user's callbacks.
#pragma once

#include <future>
#include <mutex>
#include <raftbus/node.hpp>
#include <thread>

#include "node/instance.hpp"
#include "node/library/embedded/call_thread.hpp"
#include "storage/machine/machine_type.hpp"

namespace raftbus::embedded {

// A thread of its own opens the instance, waits for its end, and closes it. The instance's threads
// therefore inherit a mask that blocks all signals, and a failed node releases its ports at once.
//
// Invariant: `instance_` is set exactly while the instance may be asked to stop.
class RunningNode {
public:
    // Returns once the node runs. Throws std::runtime_error if it cannot start.
    RunningNode(MachineType machine, Node::Options options);
    RunningNode(RunningNode&&) = delete;
    ~RunningNode();

    void start_call(cli::LocalCall call);
    Node::Result await_call(cli::LocalCall call);
    Node::Leadership leadership() const;
    void stop();

private:
    void live(std::promise<void>& started);
    cli::NodeHooks hooks();
    void on_leader(Term term, NodeId leader);
    void on_failure(const std::string& message, bool ends_process);
    void call_user(const char* name, const std::function<void()>& callback);

    const MachineType machine_;
    const Node::Options given_;
    const cli::Options options_;
    const cli::NodeSettings settings_;
    cli::NodeLogger logger_;
    cli::CallThread calls_;

    mutable std::mutex mutex_;  // It guards the following two members.
    cli::NodeInstance* instance_ = nullptr;
    Node::Leadership leadership_;

    std::mutex joining_;  // Several threads may call stop().
    std::thread life_;
};

}  // namespace raftbus::embedded
