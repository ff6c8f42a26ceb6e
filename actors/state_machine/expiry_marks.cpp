// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/expiry_marks.hpp"

#include <algorithm>
#include <utility>

#include "base/duration.hpp"
#include "messages/protocol/traced_keys.hpp"
#include "messages/trace.hpp"

namespace raftbus {
namespace {

std::string expiry_cause_text(const RecentExpiries::Cause& cause) {
    if (cause.lease == 0) return "TTL of revision " + std::to_string(cause.written);
    const std::string lease = "lease " + std::to_string(cause.lease);
    if (cause.lease_ttl_ms == 0) return lease + ", ended by a restore or recovery";
    return lease + ", not renewed for " + in_words(std::chrono::milliseconds(cause.lease_ttl_ms));
}

}  // namespace

void ExpiryMarks::mark_from_last(const RecentExpiries& expiries) {
    const std::uint64_t begin = std::exchange(marked_end_, expiries.end());
    const std::uint64_t first = std::max(begin, expiries.first());
    const auto is_wanted = [&](std::uint64_t number) {
        return expiries.at(number).revision > log_end_.value && context_.traced();
    };
    if (first > begin && is_wanted(first))
        context_.mark({},
                      std::string(kExpiryMark) + " (" + std::to_string(first - begin) +
                          " keys that are not listed)",
                      {.keys = encode_traced_keys({})});
    for (std::uint64_t number = first; number < expiries.end(); ++number)
        if (is_wanted(number)) mark(expiries.at(number));
}

void ExpiryMarks::mark(const RecentExpiries::Expiry& expiry) {
    const client::KeyUse key{client::KeyUse::Extent::key, expiry.key};
    const auto& [written, lease, lease_ttl_ms] = expiry.cause;
    context_.mark({},
                  std::string(kExpiryMark) + " " + client::to_text(key) + " (" +
                      expiry_cause_text(expiry.cause) + ")",
                  {.keys = encode_traced_keys({&key, 1}),
                   .revision = expiry.revision,
                   .written = written,
                   .lease = lease,
                   .lease_ttl_ms = lease_ttl_ms});
}

}  // namespace raftbus
