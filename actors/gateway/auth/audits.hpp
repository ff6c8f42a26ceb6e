// SPDX-License-Identifier: MPL-2.0
// audits: AUDIT, a page of which the state machine reads.
//
// Owns: which request waits for which page. Takes AuditRead; sends ReadAudit.
#pragma once

#include <map>

#include "actors/gateway/requests/replies.hpp"

namespace raftbus {

class GatewayAudits {
public:
    GatewayAudits(Context& context, Replies& replies) : context_(context), replies_(replies) {}

    // Takes an AUDIT request that is in flight.
    void add(RequestKey key, const client::Audit& audit) {
        if (asked_.size() >= kAskedMax)
            return busy(key, "too many pages of the audit are being read");
        const LogIndex from = std::clamp(audit.from, LogIndex(1), LogIndex(kIndexEnd));
        asked_[++last_ask_] = {key, from};
        context_.tell(ActorName::state_machine, ReadAudit{.ask = last_ask_,
                                                          .from = from,
                                                          .key = SharedBytes::copy(audit.key),
                                                          .by = SharedBytes::copy(audit.by),
                                                          .offset = audit.offset,
                                                          .refused = audit.refused});
    }

    void on_read(const AuditRead& page) {
        const auto asked = asked_.extract(page.ask);
        CHECK(!asked.empty(), "only what was asked is answered");
        const auto [key, from] = asked.mapped();
        if (page.next == from && page.offset == 0 && from <= page.applied)
            return busy(key, "this node's state is being replaced");
        replies_.give(key, client::AuditReply{page});
    }

private:
    static constexpr std::size_t kAskedMax = 16;

    void busy(RequestKey key, const std::string& why) {
        replies_.give(key, client::Failure{client::ErrorCode::busy, why + ": try again"});
    }

    Context& context_;
    Replies& replies_;
    std::map<std::uint64_t, std::pair<RequestKey, LogIndex>> asked_;
    std::uint64_t last_ask_ = 0;
    RAFTBUS_STATE(asked_, last_ask_);
};

}  // namespace raftbus
