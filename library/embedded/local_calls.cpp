// SPDX-License-Identifier: MPL-2.0
#include "library/embedded/local_calls.hpp"

#include <utility>

namespace raftbus::embedded {
namespace {

using CallStatus = embedded::Node::Status;
using v1::detail::Reply;
using v1::detail::Request;

// The public enumeration has the same order as the native one.
static_assert(int(embedded::Node::Consistency::lease) == int(client::Consistency::lease) &&
              int(embedded::Node::Consistency::local) == int(client::Consistency::local));

// A query counts as a plain read, because it can never move on to another node.
Request request_for(const LocalCall& call) {
    const Duration timeout = call.deadline - steady_now();
    if (call.writes) return {Request::Kind::write, client::ApplyToMachine{call.value}, timeout};
    return {Request::Kind::read,
            client::QueryMachine{call.value, static_cast<client::Consistency>(call.consistency)},
            timeout};
}

LocalCall::Result result_in(const Reply& reply, bool writes) {
    return {.status = reply[Field::rejected].is_true() ? CallStatus::rejected : CallStatus::ok,
            .value = std::string(reply[Field::value].text()),
            .index = reply[writes ? Field::revision : Field::at].number()};
}

v1::detail::Cluster cluster_behind(LocalClients& gateway) {
    const auto send = [&gateway](std::string_view body) { gateway.send({}, std::string(body)); };
    return {.seeds = {"this node"}, .rules = {.standing = false, .send_locally = send}};
}

}  // namespace

LocalCall::Result not_executed(std::string error, std::string message) {
    return {CallStatus::not_executed, std::move(message), std::move(error)};
}

LocalCall::Result node_has_stopped() {
    return not_executed("STOPPED", "the node has stopped");
}

LocalCalls::LocalCalls(v1::detail::Loop& loop, LocalClients& gateway)
    : gateway_(gateway), nodes_(loop, cluster_behind(gateway)), calls_(loop, nodes_) {}

void LocalCalls::start(LocalCall call) {
    if (draining_) return call.done(node_has_stopped());
    if (!health_.error.empty()) return call.done(not_executed(health_.error, health_.message));
    Request request = request_for(call);
    calls_.start(std::move(request), [this, writes = call.writes, done = std::move(call.done)](
                                         const v1::Outcome<Reply>& reply) {
        done(reply ? result_in(reply.value(), writes) : result_of(reply.failure()));
    });
}

LocalCall::Result LocalCalls::result_of(const v1::Failure& failure) const {
    LocalCall::Result result = not_executed(v1::detail::error_name(failure), failure.message);
    if (failure.code == v1::Code::closed)
        result = health_.error.empty() ? node_has_stopped()
                                       : not_executed(health_.error, health_.message);
    if (failure.executed == v1::Executed::unknown) result.status = CallStatus::unknown;
    return result;
}

void LocalCalls::read_replies() {
    v1::detail::Link& link = *nodes_.pick();
    for (const LocalClients::Reply& reply : gateway_.take_replies())
        link.receive(reply.body.view());
}

void LocalCalls::set_health(embedded::Node::Health health) {
    health_ = std::move(health);
    if (!health_.error.empty()) calls_.close();
}

void LocalCalls::drain() {
    draining_ = true;
    calls_.drain();
}

void LocalCalls::close() {
    drain();
    read_replies();
    calls_.close();
}

}  // namespace raftbus::embedded
