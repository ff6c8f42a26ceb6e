// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/names.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "base/program/options.hpp"
#include "base/suggest.hpp"
#include "messages/protocol/protocol.hpp"
#include "messages/text.hpp"

namespace raftbus::observe {
namespace {

// The low half of a request's number counts the requests of one run.
std::uint32_t count_in(RequestId request) {
    return static_cast<std::uint32_t>(request.number);
}

std::string folded_name(std::string_view name) {
    std::string folded;
    for (const unsigned char c : name)
        if (c != ' ' && c != '-' && c != '_') folded += static_cast<char>(std::tolower(c));
    return folded;
}

}  // namespace

std::string_view step_name(const TraceEvent& event) {
    if (event.type != kMarkEventType || event.text.empty()) return event.type;
    return std::string_view(event.text).substr(0, event.text.find(' '));
}

std::vector<std::string> mark_names() {
    std::vector<std::string> names;
    for (const client::OpInfo& operation : client::kOperations.rows)
        if (!operation.has(client::kInternal)) names.push_back(client::camel_case(operation.name));
    names.emplace_back(kOtherRequestMark);
    names.emplace_back(kReplyMark);
    names.emplace_back(kExpiryMark);
    return names;
}

bool same_name(std::string_view a, std::string_view b) {
    return folded_name(a) == folded_name(b);
}

std::string suggest_name(std::string_view typed, const std::vector<std::string>& names,
                         const std::string& fallback) {
    std::vector<std::string> folded;
    for (const std::string& name : names) folded.push_back(folded_name(name));
    const auto found = std::ranges::find(folded, nearest(folded_name(typed), folded));
    if (found == folded.end()) return fallback;
    return fmt::format("did you mean {}?", names[found - folded.begin()]);
}

std::string short_request_text(RequestId request) {
    return fmt::format("n{}-{}", request.node.value, count_in(request));
}

RequestName RequestName::parse(std::string_view where, std::string_view text) {
    RequestName name;
    name.is_short_ = std::ranges::count(text, '-') == 1;
    std::string whole(text);
    if (name.is_short_) whole.insert(whole.find('-'), "-0");
    name.id_ = request_from_text(whole).value_or(RequestId());
    if (!name)
        refuse(where, text, "is not a request ID", "a request ID looks like n1-42 or n1-7f3a-42");
    return name;
}

bool RequestName::matches(RequestId request) const {
    if (!request || request.node != id_.node) return false;
    return is_short_ ? count_in(request) == count_in(id_) : request == id_;
}

std::optional<RequestId> RequestName::whole() const {
    return is_short_ || !id_ ? std::nullopt : std::optional(id_);
}

std::string RequestName::text() const {
    return is_short_ ? short_request_text(id_) : to_text(id_);
}

}  // namespace raftbus::observe
