// SPDX-License-Identifier: MPL-2.0
// names: how a trace names requests and steps, and how the names that users type are recognized.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "messages/trace.hpp"

namespace raftbus::observe {

inline constexpr std::string_view kMarkEventType = "Mark";

// Returns the message's type, or for a mark the first word of its text, such as Set or Reply.
std::string_view step_name(const TraceEvent& event);

// Returns true for the mark that ends a request.
inline bool is_reply(const TraceEvent& event) {
    return event.kind == TraceKind::mark && step_name(event) == kReplyMark;
}

// Returns the names that marks have: one for each operation of the client protocol, Request,
// Reply and Expire.
std::vector<std::string> mark_names();

// Compares two names, ignoring case, blanks, hyphens and underscores: NO-OP is NoOp.
bool same_name(std::string_view a, std::string_view b);

// Returns the advice "did you mean …?" for the nearest name in any case, or else `fallback`.
std::string suggest_name(std::string_view typed, const std::vector<std::string>& names,
                         const std::string& fallback);

// Returns "n1-42" for n1-7f3a-42. The omitted part identifies one run of the node's process.
std::string short_request_text(RequestId request);

// A request ID as a user has typed it. The short form matches a request of every run of the node.
// A default-constructed name is false, and matches no request.
class RequestName {
public:
    RequestName() = default;
    // Accepts both forms. Throws Failure{refused}, whose message begins with `where`.
    static RequestName parse(std::string_view where, std::string_view text);

    explicit operator bool() const { return bool(id_); }
    bool matches(RequestId request) const;
    // Returns the ID, or nullopt for the short form.
    std::optional<RequestId> whole() const;
    std::string text() const;

private:
    RequestId id_;
    bool is_short_ = false;
};

}  // namespace raftbus::observe
