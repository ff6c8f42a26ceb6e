// SPDX-License-Identifier: MPL-2.0
#include <algorithm>
#include <raftbus/node.hpp>
#include <utility>

#include "library/embedded/running_node.hpp"
#include "library/machine_name.hpp"

namespace raftbus::embedded {
namespace {

// A longer timeout could overflow the clock, and the gateway allows no longer one.
Moment deadline_after(std::chrono::milliseconds timeout) {
    constexpr std::chrono::milliseconds kTimeoutMax = std::chrono::hours(24);
    return steady_now() + std::clamp(timeout, std::chrono::milliseconds(0), kTimeoutMax);
}

LocalCall command_call(std::string_view command, std::chrono::milliseconds timeout,
                       Node::Callback done = {}) {
    return {.writes = true,
            .value = std::string(command),
            .deadline = deadline_after(timeout),
            .done = std::move(done)};
}

LocalCall query_call(std::string_view question, Node::Consistency consistency,
                     std::chrono::milliseconds timeout, Node::Callback done = {}) {
    return {.value = std::string(question),
            .consistency = consistency,
            .deadline = deadline_after(timeout),
            .done = std::move(done)};
}

void destroy_or_leak(const RunningNode* running) {
    if (running != nullptr && running->can_be_destroyed()) delete running;
}

}  // namespace

Node Node::start(std::string_view name, unsigned version,
                 std::function<std::unique_ptr<Machine>()> make, Options options) {
    if (!is_valid_machine(name, version) || !make)
        throw std::runtime_error("Node::start() needs " + std::string(kMachineRule));
    try {
        return Node(std::make_unique<RunningNode>(
            MachineType{.name = std::string(name), .version = version, .make = std::move(make)},
            std::move(options)));
    } catch (const program::Failure& failure) {
        throw std::runtime_error(failure.text("; "));
    } catch (const std::exception& error) {
        throw std::runtime_error(error.what());
    }
}

Node::Node(std::unique_ptr<RunningNode> running) : running_(running.release()) {}
Node::Node(Node&& other) noexcept : running_(std::exchange(other.running_, nullptr)) {}

// The callbacks that a stop ends may still call this node, so it stops before it loses its parts.
Node& Node::operator=(Node&& other) noexcept {
    if (this == &other) return *this;
    stop();
    destroy_or_leak(std::exchange(running_, std::exchange(other.running_, nullptr)));
    return *this;
}

Node::~Node() {
    stop();
    destroy_or_leak(running_);
}

Node::Result Node::apply(std::string_view command, std::chrono::milliseconds timeout) {
    return running_->await_call(command_call(command, timeout));
}

Node::Result Node::query(std::string_view question, Consistency consistency,
                         std::chrono::milliseconds timeout) {
    return running_->await_call(query_call(question, consistency, timeout));
}

void Node::apply(std::string_view command, Callback done, std::chrono::milliseconds timeout) {
    running_->start_call(command_call(command, timeout, std::move(done)));
}

void Node::query(std::string_view question, Callback done, Consistency consistency,
                 std::chrono::milliseconds timeout) {
    running_->start_call(query_call(question, consistency, timeout, std::move(done)));
}

Node::Leadership Node::leadership() const {
    return running_->leadership();
}

void Node::stop() {
    if (running_) running_->stop();
}

}  // namespace raftbus::embedded
