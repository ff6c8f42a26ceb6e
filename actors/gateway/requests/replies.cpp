// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/requests/replies.hpp"

#include <algorithm>
#include <utility>

#include "messages/check.hpp"

namespace raftbus {
namespace {
constexpr std::size_t kReservedMax = 64 << 10;
}

client::Failure state_damaged(const std::string& what) {
    return {.code = client::ErrorCode::damaged,
            .message =
                "this node's state is damaged, so the node serves no data: send the request to "
                "another node (if all nodes are damaged, restore a backup; " +
                (what.empty() ? "the server log describes the damage" : what) + ")",
            .reason = Incident::Reason::state_wrong};
}

void Replies::refuse(const SharedBytes& route, std::string_view id, const client::Failure& failure,
                     const KeySummary& keys) {
    tally_.add(std::nullopt, failure.code, Duration(0));
    note_refusal(failure, nullptr, keys);
    const std::size_t begin = bytes_.size();
    client::append_reply(bytes_, {id, {}}, failure);
    const std::size_t size = bytes_.size() - begin;
    CHECK(size > 0);
    if (const double weight = sampler_.weight_of(size, context_.now()); weight > 0)
        add_load(route, {}, keys.first(), weight, weight * static_cast<double>(size));
    if (unread_.beyond(route.view(), size)) return bytes_.resize(begin);
    frames_.push_back({route, begin, {}});
    unread_.given(route.view(), size);
}

void Replies::add_load(const SharedBytes& route, auth::Caller caller,
                       std::optional<std::string_view> key, double requests, double bytes) {
    context_.add_load({route.view(), caller ? user_name_(caller) : "", key, requests, bytes});
}

bool Replies::worth_a_note(Moment& next, const InFlightRequest* request) const {
    constexpr Duration kNoteEvery = std::chrono::milliseconds(200);
    if (context_.now() < next) return request && request->trace;
    next = context_.now() + kNoteEvery;
    return true;
}

void Replies::note_refusal(const client::Failure& failure, const InFlightRequest* request,
                           const KeySummary& keys) {
    constexpr std::size_t kMessageMax = 500;                          // it may quote the request
    if (failure.code == client::ErrorCode::condition_failed) return;  // an answer like any other
    if (!worth_a_note(next_refusal_note_[failure.code], request)) return;
    Incident incident{.kind = Incident::refused,
                      .code = std::string(to_string(failure.code)),
                      .reason = failure.reason,
                      .keys = keys.text()};
    if (request)
        incident.took = context_.now() - request->taken, incident.request = request->request;
    context_.note(incident, incident.code + ": " + failure.message.substr(0, kMessageMax));
}

void Replies::note_slow(const InFlightRequest& request, const KeySummary& keys) {
    if (!worth_a_note(next_slow_note_, &request)) return;
    const std::string op(info_of(request.op).name);
    context_.note({.kind = Incident::slow_request,
                   .took = context_.now() - request.taken,
                   .request = request.request,
                   .code = op,
                   .keys = keys.text()},
                  op + "; other requests in flight: " + std::to_string(in_flight_.size()));
}

void Replies::flush() {
    if (frames_.empty()) return;
    const std::size_t size = bytes_.size();
    const SharedBytes all = SharedBytes::own(std::exchange(bytes_, {}));
    bytes_.reserve(std::min(size, kReservedMax));  // the next replies will be about as long
    ClientReplies replies;
    replies.frames.reserve(frames_.size());
    std::size_t end = all.size();
    for (std::size_t i = 0; i < frames_.size(); ++i) {
        const std::size_t begin = frames_[i].begin;
        end = i + 1 < frames_.size() ? frames_[i + 1].begin : all.size();
        CHECK(begin <= end, "replies are in the buffer in their order");
        SharedBytes& whole = frames_[i].whole;
        CHECK(whole.empty() != (begin == end), "a reply is in the buffer, or has its own memory");
        replies.frames.push_back(
            {std::move(frames_[i].route),
             whole.empty() ? all.part(all.view().substr(begin, end - begin)) : std::move(whole)});
    }
    frames_.clear();
    context_.tell(ActorName::bus, std::move(replies), context_.cause_for({}));  // for many clients
}

}  // namespace raftbus
