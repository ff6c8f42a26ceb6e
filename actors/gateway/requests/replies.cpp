// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/requests/replies.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "messages/trace.hpp"

namespace raftbus {
namespace {
constexpr std::size_t kReservedMax = 64 << 10;
// A client that has this many requests in flight has caused their delay itself.
constexpr std::uint64_t kFloodFrom = 2'000;

// A long message quotes the request, and ends with the remedy, so it loses its middle.
void note_refusal(Context& context, Incident incident, std::string message) {
    constexpr std::size_t kKeptAtEachEnd = 400;
    if (message.size() > 2 * kKeptAtEachEnd)
        message.replace(kKeptAtEachEnd, message.size() - 2 * kKeptAtEachEnd, " ... ");
    incident.kind = Incident::refused;
    context.note(incident, incident.code + ": " + message);
}

}  // namespace

client::Failure state_damaged(const std::string& what) {
    return {.code = client::ErrorCode::damaged,
            .message =
                "this node's state is damaged, so the node serves no data: send the request to "
                "another node (if all nodes are damaged, restore a backup; " +
                (what.empty() ? "the server log describes the damage" : what) + ")",
            .reason = Incident::Reason::state_wrong};
}

void Replies::refuse(const ArrivedRequest& request, const client::Failure& failure) {
    const SharedBytes& route = request.frame.route;
    const std::string code(to_string(failure.code));
    const std::string name = request.asks_for_name() ? to_text(request.name) : std::string();
    KeySummary keys;
    if (const auto* valid = std::get_if<client::Request>(&request.decoded.outcome))
        keys.describe(valid->operation);
    tally_.add(std::nullopt, failure.code, Duration(0));
    if (worth_a_note(next_refusal_note_[{failure.code, failure.reason}], !name.empty()))
        note_refusal(context_,
                     {.request = request.name,
                      .code = code,
                      .reason = failure.reason,
                      .keys = keys.text(),
                      .sender = sender_text(marks_.sender_of(request.frame))},
                     failure.message);
    const std::size_t begin = bytes_.size();
    client::append_reply(bytes_, {request.decoded.id, name}, failure);
    const std::size_t size = bytes_.size() - begin;
    CHECK(size > 0);
    if (context_.traces_failures()) marks_.refused(request, {0, code, failure.message}, size);
    if (const double weight = sampler_.weight_of(size, context_.now()); weight > 0)
        count_refusal(request, keys, weight, size);
    if (unread_.beyond(route.view(), size)) return bytes_.resize(begin);
    frames_.push_back({route, begin, {}});
    unread_.given(route.view(), size);
}

void Replies::settle(RequestKey key, const client::ReplySummary& outcome) {
    const std::optional<InFlightRequest> request = in_flight_.take(key);
    if (request && context_.traced()) marks_.ended(*request, in_flight_.keys(key), outcome, 0);
}

void Replies::trace_answered(const ClientFrame& frame, RequestId name) {
    const client::AnsweredCall call = client::decode_answered(frame.body.value().view());
    const std::string& error = call.reply.error;
    RequestSender sender = marks_.sender_of(frame);
    sender.address = call.address;
    if (error.empty() ? context_.traced() : context_.traces_failures())
        marks_.answered(name, sender, call);
    if (error.empty() || error == to_string(client::ErrorCode::condition_failed)) return;
    if (worth_a_note(next_call_note_, false))
        note_refusal(context_, {.request = name, .code = error, .sender = sender_text(sender)},
                     client::printable(call.reply.explanation, call.reply.explanation.size()));
}

void Replies::report_end_of_watch(const InFlightRequest& watch, const KeySummary& keys,
                                  const client::Failure& failure) {
    note_failure(failure, watch, keys);
    if (context_.traces_failures())
        marks_.ended(watch, keys, {0, std::string(to_string(failure.code)), failure.message}, 0);
}

void Replies::mark_last_reply(const InFlightRequest& request, const KeySummary& keys) {
    const Frame& last = frames_.back();
    const std::string_view reply =
        last.whole.empty() ? std::string_view(bytes_).substr(last.begin) : last.whole.view();
    marks_.ended(request, keys, client::summarize_reply(reply), reply.size());
}

void Replies::count_reply(const InFlightRequest& request, const KeySummary& keys, double weight,
                          std::size_t reply_bytes, SampledOutcome outcome) {
    context_.add_load({.route = request.route.view(),
                       .user = marks_.user_name(request.caller),
                       .key = keys.first(),
                       .requests = weight,
                       .bytes = weight * static_cast<double>(request.bytes + reply_bytes),
                       .op = request.held ? "" : info_of(request.op).name,
                       .outcome = outcome});
}

void Replies::count_refusal(const ArrivedRequest& request, const KeySummary& keys, double weight,
                            std::size_t reply_bytes) {
    const auto* valid = std::get_if<client::Request>(&request.decoded.outcome);
    context_.add_load({.route = request.frame.route.view(),
                       .user = marks_.user_name(marks_.caller_of(request.frame)),
                       .key = keys.first(),
                       .requests = weight,
                       .bytes = weight * static_cast<double>(reply_bytes),
                       .op = valid ? info_of(client::op_of(valid->operation)).name : "",
                       .outcome = SampledOutcome::failed});
}

void Replies::count_lock_write(const InFlightRequest& request, const KeySummary& keys,
                               std::uint64_t revision) {
    context_.add_lock_write({.route = request.route.view(),
                             .user = marks_.user_name(request.caller),
                             .key = keys.first().value_or("").substr(0, client::kShownKeyBytes),
                             .revision = revision,
                             .ttl_ms = request.op == client::kOp<client::Set> ? keys.ttl_ms() : 0});
}

bool Replies::worth_a_note(Moment& next, bool named) const {
    constexpr Duration kNoteEvery = std::chrono::milliseconds(200);
    if (context_.now() < next) return named;
    next = context_.now() + kNoteEvery;
    return true;
}

void Replies::note_failure(const client::Failure& failure, const InFlightRequest& request,
                           const KeySummary& keys) {
    if (failure.code == client::ErrorCode::condition_failed) return;  // an answer like any other
    if (!worth_a_note(next_refusal_note_[{failure.code, failure.reason}], request.trace)) return;
    Incident incident = marks_.incident_of(Incident::refused, request, keys);
    incident.code = to_string(failure.code);
    incident.reason = failure.reason;
    note_refusal(context_, std::move(incident), failure.message);
}

void Replies::note_slow(const InFlightRequest& request, const KeySummary& keys) {
    if (!worth_a_note(next_slow_note_, request.trace)) return;
    Incident incident = marks_.incident_of(Incident::slow_request, request, keys);
    incident.code = info_of(request.op).name;
    context_.note(incident, incident.code +
                                "; other requests in flight: " + std::to_string(in_flight_.size()));
    if (const std::uint64_t own = in_flight_.requests_of(request.route.view()); own >= kFloodFrom) {
        incident.kind = Incident::flood;
        context_.note(incident, std::to_string(own) + " requests in flight");
    }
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
