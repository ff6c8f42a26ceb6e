// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/body.hpp"

#include <algorithm>

#include "messages/protocol/errors.hpp"

namespace raftbus::v1 {
namespace {

// In the order of Code, from Code::other.
constexpr std::string_view kCodeNames[] = {
    "OTHER",         "BAD_REQUEST",   "TOO_LARGE",    "CONDITION_FAILED", "NO_LEADER",
    "BUSY",          "NO_SPACE",      "DAMAGED",      "TIMEOUT",          "COMPACTED",
    "BAD_REVISION",  "UNSUPPORTED",   "UNAUTHORIZED", "SESSION_EXPIRED",  "UNREACHABLE",
    "CLOSED",        "LOCK_HELD",     "LOCK_LOST",    "BAD_CALL",         "NO_RESOURCES",
    "LEASE_EXPIRED", "QUOTA_EXCEEDED"};
static_assert(std::size(kCodeNames) == static_cast<std::size_t>(Code::quota_exceeded));

std::string_view name_of(Code code) {
    const std::size_t index = static_cast<std::size_t>(code) - 1;
    return kCodeNames[index < std::size(kCodeNames) ? index : 0];
}

}  // namespace

std::string Failure::text() const {
    const char* fate = executed == Executed::no ? "no" : "unknown";
    return detail::error_name(*this) + ": " + message + " (executed: " + fate + ")";
}

namespace detail {

std::uint64_t to_ms(Duration time) {
    return std::max<std::int64_t>(std::chrono::ceil<std::chrono::milliseconds>(time).count(), 1);
}

bool is_passing(const Failure& failure) {
    return failure.code == Code::unreachable ||
           client::retry_after(client::error_named(name_of(failure.code))) ==
               client::RetryWhen::soon;
}

Failure closed_failure() {
    return {Code::closed, "the client is closed"};
}

std::string error_name(const Failure& failure) {
    const std::string_view name = failure.reply[Field::error].text();
    return std::string(name.empty() ? name_of(failure.code) : name);
}

Failure read_failure(const Reply& reply) {
    const auto* name = std::ranges::find(kCodeNames, reply[Field::error].text());
    return {name == std::end(kCodeNames) ? Code::other : static_cast<Code>(name - kCodeNames + 1),
            std::string(reply[Field::message].text()),
            reply[Field::executed].text() == "no" ? Executed::no : Executed::unknown,
            reply.whole()};
}

}  // namespace detail
}  // namespace raftbus::v1
