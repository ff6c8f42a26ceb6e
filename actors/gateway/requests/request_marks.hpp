// SPDX-License-Identifier: MPL-2.0
// request_marks: adds the arrival and the outcome of each client request to the trace.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "actors/context.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "messages/protocol/reply_summary.hpp"

namespace raftbus {

// A request that is not in flight. `decoded` has a failure if the frame has no body.
struct ArrivedRequest {
    const ClientFrame& frame;
    const client::Decoded& decoded;
    RequestId name;

    // Returns true if the reply is to contain the name.
    bool asks_for_name() const;
};

// Returns the sender as the journal has it: "from 10.0.0.7:51324 user=shop".
std::string sender_text(const RequestSender& sender);

// Formats the gateway's marks. That is expensive, so callers first ask the context whether a mark
// is wanted.
//
// Invariants: a mark has only printable ASCII, no value, and no key while the node must hide keys.
// Marks influence no message, so no picture has this class.
class RequestMarks {
public:
    explicit RequestMarks(Context& context) : context_(context) {}

    struct Users {
        std::function<auth::Caller(std::string_view credential)> identify;
        std::function<std::string_view(auth::Caller)> name;
        std::function<bool()> may_see_keys;
    };
    void know_users(Users users) { users_ = std::move(users); }
    // The name is empty if the caller is no user.
    std::string_view user_name(auth::Caller caller) const {
        return caller ? users_.name(caller) : "";
    }
    auth::Caller caller_of(const ClientFrame& frame) const {
        return users_.identify(frame.public_key.view());
    }
    RequestSender sender_of(const SharedBytes& route, auth::Caller caller) const;
    RequestSender sender_of(const ClientFrame& frame) const;
    // Describes a request that is being answered, for the journal.
    Incident incident_of(Incident::Kind kind, const InFlightRequest& request,
                         const KeySummary& keys) const;

    void arrived(const ArrivedRequest& request);
    // `bytes` is the size of the reply, or 0 if the request has no reply of its own.
    void refused(const ArrivedRequest& request, const client::ReplySummary& reply,
                 std::size_t bytes);
    void ended(const InFlightRequest& request, const KeySummary& keys,
               const client::ReplySummary& reply, std::size_t bytes);
    // Adds both marks of a call that a translator has answered.
    void answered(RequestId name, const RequestSender& sender, const client::AnsweredCall& call);

private:
    MarkFacts facts_of(const ArrivedRequest& request) const;
    void add_reply(RequestId name, const client::ReplySummary& reply, std::size_t bytes,
                   MarkFacts facts);
    void add(RequestId name, std::string text, MarkFacts& facts);

    Context& context_;
    Users users_;
};

}  // namespace raftbus
