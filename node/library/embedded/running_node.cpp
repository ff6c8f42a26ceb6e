// SPDX-License-Identifier: MPL-2.0
#include "node/library/embedded/running_node.hpp"

#include <absl/cleanup/cleanup.h>

#include <optional>

#include "node/library/embedded/embedded_settings.hpp"
#include "os/thread.hpp"

namespace raftbus::embedded {
namespace {

// A callback that waited for a node could wait for its own thread.
thread_local bool inside_callback = false;

void as_callback(const std::function<void()>& callback) {
    const absl::Cleanup leave = [was_inside = std::exchange(inside_callback, true)] {
        inside_callback = was_inside;
    };
    callback();
}

Node::LogLevel public_level(spdlog::level::level_enum level) {
    if (level >= spdlog::level::err) return Node::LogLevel::error;
    if (level == spdlog::level::warn) return Node::LogLevel::warning;
    return level == spdlog::level::info ? Node::LogLevel::info : Node::LogLevel::debug;
}

cli::NodeLogger::Output log_output(const Node::Options& given) {
    if (!given.on_log) return {};
    return [&given](spdlog::level::level_enum level, std::string_view line) {
        try {
            as_callback([&] { given.on_log(public_level(level), line); });
        } catch (...) {
            return;  // The log is the only place that could report this exception.
        }
    };
}

}  // namespace

RunningNode::RunningNode(MachineType machine, Node::Options options)
    : machine_(std::move(machine)),
      given_(std::move(options)),
      options_(cli::embedded_options(given_)),
      settings_(cli::embedded_settings(options_, machine_, given_.allow_unbounded_client_port)),
      logger_(settings_.log_level, settings_.log_format, log_output(given_)) {
    std::promise<void> promise;
    std::future<void> started = promise.get_future();
    life_ = std::thread([this, promise = std::move(promise)]() mutable { live(promise); });
    try {
        started.get();
    } catch (...) {
        life_.join();
        throw;
    }
}

RunningNode::~RunningNode() {
    stop();
    if (life_.joinable()) life_.join();  // A callback of another node may destroy this one.
}

void RunningNode::live(std::promise<void>& started) {
    enter_thread("raftbus-node");
    std::optional<cli::NodeInstance> instance;
    try {
        cli::log_settings(settings_, *logger_.logger());
        instance.emplace(
            options_, settings_, [this] { return options_; }, logger_, hooks());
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
}

cli::NodeHooks RunningNode::hooks() {
    return {.clients = &calls_.gateway(),
            .on_leader = std::bind_front(&RunningNode::on_leader, this),
            .on_failure = [this](const std::string& message, bool of_machine) {
                on_failure(message, /*ends_process=*/!of_machine);
            }};
}

void RunningNode::on_leader(Term term, NodeId leader) {
    const Node::Leadership now{leader.value, term.value, leader == settings_.id};
    {
        const std::scoped_lock lock(mutex_);
        const Node::Leadership before = std::exchange(leadership_, now);
        if (before.leader == now.leader && (!leader || before.term == now.term)) return;
    }
    if (!given_.on_leadership) return;
    calls_.post([this, now](cli::LocalCalls& /*calls*/) {
        call_user("on_leadership", [&] { given_.on_leadership(now); });
    });
}

void RunningNode::on_failure(const std::string& message, bool ends_process) {
    if (given_.on_failure)
        call_user("on_failure", [&] { given_.on_failure({message, ends_process}); });
    if (!ends_process) return;
    logger_.logger()->flush();
    std::_Exit(static_cast<int>(cli::Exit::fatal));
}

void RunningNode::call_user(const char* name, const std::function<void()>& callback) try {
    as_callback(callback);
} catch (...) {
    logger_.logger()->error("the callback {} threw an exception: {}", name,
                            current_exception_text());
}

void RunningNode::start_call(cli::LocalCall call) {
    call.done = [this, done = std::move(call.done)](Node::Result result) {
        if (done) call_user("of a call", [&] { done(std::move(result)); });
    };
    const auto shared = std::make_shared<cli::LocalCall>(std::move(call));
    if (!calls_.post([shared](cli::LocalCalls& calls) { calls.start(std::move(*shared)); }))
        shared->done(cli::node_has_stopped());
}

Node::Result RunningNode::await_call(cli::LocalCall call) {
    if (inside_callback)
        return cli::not_executed(
            "BAD_CALL", "a callback must not wait for a node; pass a callback to the call instead");
    const auto promise = std::make_shared<std::promise<Node::Result>>();
    std::future<Node::Result> result = promise->get_future();
    call.done = [promise](Node::Result ended) { promise->set_value(std::move(ended)); };
    start_call(std::move(call));
    return result.get();
}

Node::Leadership RunningNode::leadership() const {
    const std::scoped_lock lock(mutex_);
    return leadership_;
}

void RunningNode::stop() {
    calls_.post(&cli::LocalCalls::drain);
    {
        const std::scoped_lock lock(mutex_);
        if (instance_ != nullptr) instance_->stop();
    }
    if (inside_callback) return;
    const std::scoped_lock lock(joining_);
    if (life_.joinable()) life_.join();
}

}  // namespace raftbus::embedded
