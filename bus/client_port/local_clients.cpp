// SPDX-License-Identifier: MPL-2.0
#include "bus/client_port/local_clients.hpp"

#include <cstring>
#include <random>

#include "base/os/peer_address.hpp"
#include "messages/auth/credential.hpp"
#include "messages/codec.hpp"
#include "messages/protocol/route.hpp"

namespace raftbus {
namespace {

constexpr std::size_t kLocalBurstMax = 512, kLocalBurstBytesMax = 4 << 20;
// Events wait in the gateway while this many bytes wait for the translator.
constexpr std::uint64_t kLocalQueueBytesMax = 16 << 20;

std::string random_mark() {
    std::random_device device;
    const std::uint32_t words[] = {device(), device(), device()};
    return {reinterpret_cast<const char*>(words), sizeof words};
}

}  // namespace

LocalClients::LocalClients(std::string_view protocol) : protocol_(protocol), mark_(random_mark()) {}

SharedBytes LocalClients::packed(std::uint64_t route) const {
    std::string frames;
    append_frame(frames, mark_ + std::string(reinterpret_cast<const char*>(&route), sizeof route));
    append_frame(frames, {});
    return SharedBytes::own(std::move(frames));
}

std::optional<std::uint64_t> LocalClients::number_of(const SharedBytes& route) const {
    std::string_view frames = route.view();
    const std::string_view first = take_frame(frames).value_or("");
    std::uint64_t number = 0;
    if (first.size() != mark_.size() + sizeof number || !first.starts_with(mark_))
        return std::nullopt;
    std::memcpy(&number, &first[mark_.size()], sizeof number);
    return number;
}

// ---- the translator's thread

void LocalClients::send(const LocalRoute& route, std::string request) {
    unflushed_.push_back({route, std::move(request)});
}

// No reply slows these reports down, so they are dropped while the bus is behind.
void LocalClients::trace(const LocalRoute& route, const client::AnsweredCall& call) {
    if (const std::lock_guard lock(mutex_);
        requests_.size() + unflushed_.size() >= 2 * kLocalBurstMax)
        return;
    unflushed_.push_back(
        {route, client::encode_answered({call.method, call.reply, peer_address(route.socket)}),
         ClientFault::answered});
}

void LocalClients::flush() {
    if (unflushed_.empty()) return;
    const std::lock_guard lock(mutex_);
    std::ranges::move(unflushed_, std::back_inserter(requests_));
    unflushed_.clear();
    signal_bus();
}

// The caller holds the mutex.
void LocalClients::signal_bus() {
    set_ready(true);
    if (bus_) bus_->signal();
}

void LocalClients::set_receiver(std::shared_ptr<Strand> receiver) {
    const std::lock_guard lock(mutex_);
    receiver_ = std::move(receiver);
}

void LocalClients::set_flow(std::uint64_t route, LocalFlow flow) {
    const std::lock_guard lock(mutex_);
    if (flow == LocalFlow::closed)
        paused_.erase(route);
    else
        paused_[route] = flow == LocalFlow::paused;
}

std::vector<LocalClients::Reply> LocalClients::take_replies() {
    replies_ready_.take(1);
    const std::lock_guard lock(mutex_);
    if (!queued_.clients.empty()) signal_bus();
    std::ranges::move(std::exchange(queued_.clients, {}), std::back_inserter(taken_.clients));
    reply_bytes_ = 0;
    return std::exchange(replies_, {});
}

// ---- the bus's thread

void LocalClients::attach(std::shared_ptr<Strand> bus, Handlers handlers) {
    handlers_ = std::move(handlers);
    const std::lock_guard lock(mutex_);
    bus_ = std::move(bus);
}

bool LocalClients::take(std::size_t) {
    std::vector<Request> burst;
    std::unique_lock lock(mutex_);
    for (std::size_t bytes = 0;
         !requests_.empty() && burst.size() < kLocalBurstMax && bytes < kLocalBurstBytesMax;
         requests_.pop_front())
        bytes += burst.emplace_back(std::move(requests_.front())).body.size();
    const bool more = !requests_.empty();
    const RepliesTaken taken = std::exchange(taken_, {});
    lock.unlock();

    if (!taken.clients.empty()) handlers_.on_taken(taken);
    ClientRequests requests;
    ClientFrame frame;
    for (std::size_t i = 0; i < burst.size(); ++i) {
        const LocalRoute& route = burst[i].route;
        if (i == 0 || route.number != burst[i - 1].route.number) {
            frame.route = packed(route.number);
            handlers_.on_route(frame.route.view(), route);
        }
        const std::string_view credential =
            route.credential.empty() ? auth::kNodeCredential : route.credential;
        if (frame.public_key.view() != credential) frame.public_key = SharedBytes::copy(credential);
        frame.body = SharedBytes::own(std::move(burst[i].body));
        frame.fault = burst[i].fault;
        requests.frames.push_back(frame);
    }
    if (!requests.frames.empty()) handlers_.on_requests(std::move(requests));
    return more;
}

void LocalClients::enqueue(Reply reply) {
    if (replies_.empty() && receiver_) receiver_->signal();
    if (replies_.empty() && !receiver_) replies_ready_.wake();
    reply_bytes_ += reply.body.size() + reply.shared.pairs.size();
    replies_.push_back(std::move(reply));
}

ClientReplies LocalClients::divert(const ClientReplies& replies) {
    ClientReplies others;
    const std::lock_guard lock(mutex_);
    for (const ClientFrame& frame : replies.frames) {
        if (!number_of(frame.route)) {
            others.frames.push_back(frame);
            continue;
        }
        enqueue({frame.body.value(), {}});
        // The gateway counts a reply of this size as unread until it is told otherwise.
        if (const std::uint64_t bytes = frame.body->size() + frame.route.size();
            bytes >= kInlineBytesMax)
            queued_.clients.push_back({frame.route.part(client_of(frame.route.view())), bytes});
    }
    return others;
}

StreamReplies LocalClients::divert(const StreamReplies& replies, std::vector<StreamStop>& stopped) {
    StreamReplies others{replies.burst, {}};
    const std::lock_guard lock(mutex_);
    StreamStop current;
    bool cut_short = false;
    for (const StreamFrame& frame : replies.frames) {
        const std::optional<std::uint64_t> route = number_of(frame.route);
        if (!route) {
            others.frames.push_back(frame);
            continue;
        }
        if (frame.stream != current.stream) current = {frame.stream}, cut_short = false;
        if (cut_short) continue;
        const auto paused = paused_.find(*route);
        current.gone = paused == paused_.end();
        cut_short = current.gone || paused->second || reply_bytes_ >= kLocalQueueBytesMax;
        if (cut_short) {
            stopped.push_back(current);
        } else {
            enqueue({frame.body, frame.shared});
            ++current.taken;
        }
    }
    return others;
}

}  // namespace raftbus
