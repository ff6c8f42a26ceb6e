// SPDX-License-Identifier: MPL-2.0
// running_node: what a raftbus::Node consists of.
//
// Owns: the node's life from start to stop, and every call of the user's callbacks.
#pragma once

#include <unistd.h>

#include <atomic>
#include <future>
#include <latch>
#include <mutex>
#include <optional>
#include <raftbus/node.hpp>
#include <set>
#include <thread>

#include "base/os/task_threads.hpp"
#include "library/embedded/call_thread.hpp"
#include "library/embedded/exit_hook.hpp"
#include "library/embedded/late_callbacks.hpp"
#include "node/instance.hpp"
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

    void start_call(LocalCall call);
    Node::Result await_call(LocalCall call);
    Node::Leadership leadership() const;
    void stop();
    // Returns false if the destructor could not wait for the node's threads: in a child of fork(),
    // or in an exit() that one of those threads has called. The owner must then leak the object.
    bool can_be_destroyed() const;

private:
    void live(std::promise<void>& started);
    bool is_in_child() const { return ::getpid() != process_; }
    bool submit(LocalCall call);
    void begin_stop();
    void join();
    void stop_at_exit();
    node::NodeHooks hooks();
    node::NodeLogger::Output log_output();
    void on_log(Node::LogLevel level, std::string_view line);
    void on_leader(Term term, NodeId leader);
    void on_trouble(node::NodeTrouble trouble, bool present);
    void on_failure(const std::string& message, bool ends_process);
    void call_user(const char* name, const std::function<void()>& callback);

    const pid_t process_ = ::getpid();
    std::atomic<bool> exiting_ = false;
    const MachineType machine_;
    const Node::Options given_;
    const Options options_;
    const node::NodeSettings settings_;
    node::NodeLogger logger_;
    LateCallbacks late_callbacks_;
    // Only the user's callbacks run here, so a callback that waits delays only later callbacks.
    TaskThreads callbacks_;
    CallThread calls_;

    mutable std::mutex mutex_;  // It guards the following three members.
    node::NodeInstance* instance_ = nullptr;
    Node::Leadership leadership_;
    std::set<node::NodeTrouble> troubles_;

    std::mutex joining_;  // Several threads may call stop().
    std::thread life_;
    std::latch closed_{1};  // It opens when the instance is gone, and all calls have ended.
    std::optional<ExitHook> exit_hook_;  // It is last, because it uses the other members.
};

}  // namespace raftbus::embedded
