// SPDX-License-Identifier: MPL-2.0
#include "library/embedded/running_node.hpp"

#include <optional>

#include "base/os/thread.hpp"
#include "library/embedded/embedded_settings.hpp"
#include "library/ports.hpp"
#include "node/startup/start_report.hpp"

namespace raftbus::embedded {
namespace {

// Marks the calling thread as being inside a callback of a node, while the object exists. Such a
// thread must not wait for a node, because it could wait for itself.
class CallbackScope {
public:
    // `holds_node`: the node cannot stop until the callback returns.
    CallbackScope(const RunningNode* node, bool holds_node)
        : node_(node), holds_node_(holds_node), outer_(std::exchange(innermost_, this)) {}
    CallbackScope(CallbackScope&&) = delete;
    ~CallbackScope() { innermost_ = outer_; }

    static bool any() { return innermost_ != nullptr; }
    // The next two methods assume the worst for a node's thread that is in no callback, because
    // that thread runs a method of some machine.
    static bool belongs_to(const RunningNode* node) {
        for (const CallbackScope* scope = innermost_; scope != nullptr; scope = scope->outer_)
            if (scope->node_ == node) return true;
        return in_machine();
    }
    static bool holds(const RunningNode* node) {
        for (const CallbackScope* scope = innermost_; scope != nullptr; scope = scope->outer_)
            if (scope->node_ == node && scope->holds_node_) return true;
        return in_machine();
    }

private:
    static bool in_machine() { return is_node_thread && !any(); }

    static inline thread_local const CallbackScope* innermost_ = nullptr;
    const RunningNode* const node_;
    const bool holds_node_;
    const CallbackScope* const outer_;
};

Node::Result call_in_child() {
    return not_executed(
        "BAD_CALL",
        "a child of fork() has none of the node's threads; start the node after the fork");
}

Node::LogLevel public_level(spdlog::level::level_enum level) {
    if (level >= spdlog::level::err) return Node::LogLevel::error;
    if (level == spdlog::level::warn) return Node::LogLevel::warning;
    return level == spdlog::level::info ? Node::LogLevel::info : Node::LogLevel::debug;
}

Node::Health health_of(const std::set<node::NodeTrouble>& troubles) {
    if (troubles.empty()) return {};
    switch (*troubles.begin()) {
        case node::NodeTrouble::removed:
            return {"REMOVED",
                    "this node was removed from the cluster; stop it, and move its data directory "
                    "away"};
        case node::NodeTrouble::data_lost:
            return {"DATA_LOST",
                    "the cluster knows this node with another data directory; stop the node, and "
                    "restore that directory or run raftbus repair --force"};
        case node::NodeTrouble::diverged:
            break;
    }
    return {"DIVERGED",
            "this node's state differs from that of the other nodes, as its log explains; stop the "
            "node, and run raftbus repair --force"};
}

}  // namespace

RunningNode::RunningNode(MachineType machine, Node::Options options)
    : machine_(std::move(machine)),
      given_(std::move(options)),
      options_(embedded_options(given_)),
      settings_(embedded_settings(options_, machine_, given_.allow_unbounded_client_port)),
      logger_(settings_.log_level, settings_.log_format, log_output()) {
    callbacks_.set_paused(true);
    callbacks_.start("raftbus-user");
    std::promise<void> promise;
    std::future<void> started = promise.get_future();
    life_ = std::thread([this, promise = std::move(promise)]() mutable { live(promise); });
    try {
        started.get();
        exit_hook_.emplace([this] { stop_at_exit(); });
    } catch (...) {
        begin_stop();
        join();
        throw;
    }
    callbacks_.set_paused(false);
}

RunningNode::~RunningNode() {
    stop();
    join();  // A callback of another node may destroy this one.
}

void RunningNode::live(std::promise<void>& started) {
    enter_thread("raftbus-node");
    std::optional<node::NodeInstance> instance;
    try {
        node::log_settings(settings_, *logger_.logger());
        instance.emplace(
            options_, settings_, [this] { return options_; }, logger_,
            ports_for(settings_, options_), hooks());
        instance->start();
    } catch (...) {
        instance.reset();
        return started.set_exception(std::current_exception());
    }
    std::unique_lock lock(mutex_);
    instance_ = &*instance;
    lock.unlock();
    started.set_value();

    instance->wait();
    lock.lock();
    instance_ = nullptr;
    const Term term(leadership_.term);
    lock.unlock();
    on_leader(term, NodeId());
    try {
        instance->close();
    } catch (const std::exception& error) {
        logger_.logger()->error("fatal: {}", error.what());
        on_failure(error.what(), /*ends_process=*/true);
    }
    instance.reset();
    calls_.close();
    closed_.count_down();
}

node::NodeHooks RunningNode::hooks() {
    return {.clients = &calls_.gateway(),
            .on_leader = std::bind_front(&RunningNode::on_leader, this),
            .on_trouble = std::bind_front(&RunningNode::on_trouble, this),
            .on_failure = [this](const std::string& message, bool of_machine) {
                on_failure(message, /*ends_process=*/!of_machine);
            }};
}

node::NodeLogger::Output RunningNode::log_output() {
    if (!given_.on_log) return {};
    return [this](spdlog::level::level_enum level, std::string_view line) {
        if (!exiting_) return on_log(public_level(level), line);
        callbacks_.post(
            [this, level, kept = std::string(line)] { on_log(public_level(level), kept); });
    };
}

void RunningNode::on_log(Node::LogLevel level, std::string_view line) try {
    const CallbackScope scope(this, /*holds_node=*/true);
    given_.on_log(level, line);
} catch (...) {
    return;  // The log is the only place that could report this exception.
}

void RunningNode::on_leader(Term term, NodeId leader) {
    const Node::Leadership now{leader.value, term.value, leader == settings_.id};
    {
        const std::scoped_lock lock(mutex_);
        const Node::Leadership before = std::exchange(leadership_, now);
        if (before.leader == now.leader && (!leader || before.term == now.term)) return;
    }
    if (!given_.on_leadership) return;
    callbacks_.post(
        [this, now] { call_user("on_leadership", [&] { given_.on_leadership(now); }); });
}

// The lock keeps the changes in order, and each call after the callback sees the change.
void RunningNode::on_trouble(node::NodeTrouble trouble, bool present) {
    const std::scoped_lock lock(mutex_);
    const Node::Health before = health_of(troubles_);
    if (present)
        troubles_.insert(trouble);
    else
        troubles_.erase(trouble);
    const Node::Health now = health_of(troubles_);
    if (now.error == before.error) return;
    calls_.post([now](LocalCalls& calls) { calls.set_health(now); });
    if (!given_.on_health) return;
    callbacks_.post([this, now] { call_user("on_health", [&] { given_.on_health(now); }); });
}

void RunningNode::on_failure(const std::string& message, bool ends_process) {
    const CallbackScope scope(this, /*holds_node=*/true);
    if (given_.on_failure && !exiting_)
        call_user("on_failure", [&] { given_.on_failure({message, ends_process}); });
    if (!ends_process) return;
    logger_.logger()->flush();
    std::_Exit(static_cast<int>(Exit::fatal));
}

void RunningNode::call_user(const char* name, const std::function<void()>& callback) try {
    const CallbackScope scope(this, /*holds_node=*/false);
    callback();
} catch (...) {
    logger_.logger()->error("the callback {} threw an exception: {}", name,
                            current_exception_text());
}

void RunningNode::start_call(LocalCall call) {
    const auto done = std::make_shared<Node::Callback>(std::move(call.done));
    const auto deliver = [this, done](Node::Result result) {
        call_user("of a call", [&] {
            // The destructors of what the callback has captured are the user's code too.
            if (const Node::Callback own = std::exchange(*done, nullptr)) own(std::move(result));
        });
    };
    if (is_in_child()) return deliver(call_in_child());
    call.done = [this, deliver](Node::Result result) {
        callbacks_.post(
            [deliver, result = std::move(result)]() mutable { deliver(std::move(result)); });
    };
    if (submit(std::move(call))) return;
    if (!late_callbacks_.run([deliver] { deliver(node_has_stopped()); }))
        logger_.logger()->error(
            "callbacks keep calling this stopped node, so their further calls get no result; do "
            "not repeat a call after the error STOPPED");
}

Node::Result RunningNode::await_call(LocalCall call) {
    if (is_in_child()) return call_in_child();
    if (CallbackScope::any())
        return not_executed(
            "BAD_CALL", "a callback must not wait for a node; pass a callback to the call instead");
    const auto promise = std::make_shared<std::promise<Node::Result>>();
    std::future<Node::Result> result = promise->get_future();
    call.done = [promise](Node::Result ended) { promise->set_value(std::move(ended)); };
    return submit(std::move(call)) ? result.get() : node_has_stopped();
}

// Returns false, and drops the call, if the node has stopped.
bool RunningNode::submit(LocalCall call) {
    return calls_.post(
        [call = std::move(call)](LocalCalls& calls) mutable { calls.start(std::move(call)); });
}

Node::Leadership RunningNode::leadership() const {
    if (is_in_child()) return {};
    const std::scoped_lock lock(mutex_);
    return leadership_;
}

void RunningNode::begin_stop() {
    calls_.post(&LocalCalls::drain);
    const std::scoped_lock lock(mutex_);
    if (instance_ != nullptr) instance_->stop();
}

void RunningNode::join() {
    const std::scoped_lock lock(joining_);
    if (life_.joinable()) life_.join();
    callbacks_.finish();
}

void RunningNode::stop() {
    if (is_in_child() || (exiting_ && CallbackScope::holds(this))) return;
    begin_stop();
    if (!CallbackScope::any() && can_be_destroyed()) join();
}

bool RunningNode::can_be_destroyed() const {
    return !is_in_child() && !CallbackScope::belongs_to(this);
}

// The callbacks may refer to objects that are gone, so they run only if the program still stops or
// destroys the node.
void RunningNode::stop_at_exit() {
    callbacks_.set_paused(true);
    exiting_ = true;
    if (CallbackScope::holds(this)) return;
    begin_stop();
    closed_.wait();
}

}  // namespace raftbus::embedded
