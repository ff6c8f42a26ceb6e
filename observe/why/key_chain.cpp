// SPDX-License-Identifier: MPL-2.0
#include "observe/why/key_chain.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>

#include "base/duration.hpp"
#include "base/program/display.hpp"
#include "messages/protocol/traced_keys.hpp"
#include "observe/trace/draw.hpp"

namespace raftbus::observe {
namespace {

bool begins_write(const TraceEvent& mark) {
    return std::ranges::any_of(client::kOperations.rows, [&](const client::OpInfo& op) {
        return op.kind == client::OpKind::write && same_name(op.name, step_name(mark));
    });
}

// Builds the chain for one key. The evidence must outlive it.
class KeyExplainer {
public:
    using Mark = KeyEvidence::Mark;

    explicit KeyExplainer(const KeyEvidence& evidence)
        : evidence_(evidence), key_(with_unicode_escapes(in_quotes(evidence.key))) {
        for (const Mark& mark : evidence.marks)
            if (is_reply(mark.event)) replies_.try_emplace(mark.event.request, &mark.event.facts);
    }

    Chain explain() && {
        if (!evidence_.last)
            explain_without_log();
        else if (evidence_.last->event == KeyEvent::expire)
            explain_expiry(evidence_.last->revision);
        else
            explain_request(*evidence_.last);
        return std::move(chain_);
    }

private:
    // ---- the marks

    const MarkFacts* outcome_of(const Mark& request) const {
        const auto reply = replies_.find(request.event.request);
        return reply == replies_.end() || is_reply(request.event) ? nullptr : reply->second;
    }

    // A read or a failed condition reports the revision of another request. Only a transaction can
    // write although its condition has failed.
    const Mark* write_at(std::uint64_t revision) const {
        for (const Mark& mark : evidence_.marks) {
            const MarkFacts* outcome = outcome_of(mark);
            if (outcome == nullptr || outcome->revision != revision) continue;
            const bool is_txn = same_name(step_name(mark.event), client::kInfo<client::Txn>.name);
            if (begins_write(mark.event) && (outcome->error.empty() || is_txn)) return &mark;
        }
        return nullptr;
    }

    bool is_expiry_of_key(const Mark& mark) const {
        return step_name(mark.event) == kExpiryMark &&
               traced_keys_include(mark.event.facts.keys, evidence_.key);
    }

    // Each node marks an expiry when it applies the entry, so the first mark has the best time.
    const Mark* expiry_at(std::uint64_t revision) const {
        for (const Mark& mark : evidence_.marks)
            if (mark.event.facts.revision == revision && is_expiry_of_key(mark)) return &mark;
        return nullptr;
    }

    const Mark* last_renewal_before(const Mark& expiry) const {
        for (const Mark& mark : std::views::reverse(evidence_.marks)) {
            if (mark.at > expiry.at || mark.event.facts.lease != expiry.event.facts.lease) continue;
            if (const MarkFacts* outcome = outcome_of(mark); outcome && outcome->error.empty())
                return &mark;
        }
        return nullptr;
    }

    // ---- the links

    static std::string request_text(const Mark& mark) {
        return fmt::format("{} ({})",
                           with_readable_utf8(with_control_escapes(whole_text(mark.event))),
                           short_request_text(mark.event.request));
    }

    // `deed` is a clause such as `"colour" was deleted`.
    Chain::Link link_of_write(const std::string& deed, const LoggedChange& change) const {
        if (const Mark* write = write_at(change.revision))
            return {write->at, fmt::format("{} at revision {}: {}", deed, change.revision,
                                           request_text(*write))};
        const std::string user =
            change.user.empty() ? "" : " by the user " + with_control_escapes(change.user);
        return {std::nullopt, fmt::format("{} at revision {}{}; no node remembers that request",
                                          deed, change.revision, user)};
    }

    void add_fact(Chain::Link link) {
        link.besides = true;
        chain_.links.push_back(std::move(link));
    }

    void explain_request(const LoggedChange& change) {
        const bool deleted = change.event == KeyEvent::erase;
        if (evidence_.ttl_ms != 0)
            chain_.add(
                std::nullopt,
                fmt::format("{} expires in {}{}", key_,
                            in_words(std::chrono::milliseconds(evidence_.ttl_ms)),
                            evidence_.lease != 0
                                ? fmt::format(", unless lease {} is renewed", evidence_.lease)
                                : ""));
        chain_.links.push_back(
            link_of_write(key_ + (deleted ? " was deleted" : " was last written"), change));
        if (chain_.links.back().at) chain_.cause = deleted ? "delete" : "write";
    }

    void explain_expiry(std::uint64_t revision) {
        const Mark* expiry = expiry_at(revision);
        const std::string effect = fmt::format("{} expired at revision {}", key_, revision);
        if (expiry == nullptr) {
            chain_.add(std::nullopt,
                       effect + "; no node remembers whether its TTL or a lease ended");
        } else if (expiry->event.facts.lease != 0) {
            explain_lease(*expiry, effect);
        } else {
            chain_.end("ttl", expiry->at, effect + ", because its TTL ended");
            chain_.links.push_back(link_of_write(
                key_ + " was last written",
                evidence_.earlier.value_or(LoggedChange{.revision = expiry->event.facts.written})));
            return;
        }
        if (evidence_.earlier)
            add_fact(link_of_write(key_ + " was last written", *evidence_.earlier));
    }

    void explain_lease(const Mark& expiry, const std::string& effect) {
        // A renewal lasts up to a second longer than it promises, and the clock advances in steps.
        constexpr Duration kLateByMax = std::chrono::seconds(2);
        const std::uint64_t lease = expiry.event.facts.lease;
        const Duration ttl = std::chrono::milliseconds(expiry.event.facts.lease_ttl_ms);
        if (ttl == Duration()) {
            chain_.end(
                "lease-expired", expiry.at,
                fmt::format("{}, because a restore or recovery ended lease {}", effect, lease));
            return;
        }
        chain_.end("lease-expired", expiry.at,
                   fmt::format("{}, because lease {} was not renewed within its TTL of {}", effect,
                               lease, in_words(ttl)));
        const Mark* renewal = last_renewal_before(expiry);
        if (renewal != nullptr && expiry.at - renewal->at <= ttl + kLateByMax)
            return chain_.add(renewal->at, fmt::format("lease {} was last renewed: {}", lease,
                                                       request_text(*renewal)));
        chain_.add(expiry.at - ttl,
                   fmt::format("lease {} was last granted or renewed before this time", lease));
        if (renewal != nullptr)
            add_fact({renewal->at, "its last remembered renewal was " + request_text(*renewal)});
    }

    // The marks of expiries can outlast the log.
    void explain_without_log() {
        const auto newest = std::ranges::find_last_if(
            evidence_.marks, [&](const Mark& mark) { return is_expiry_of_key(mark); });
        if (newest.empty()) return;
        chain_.add(std::nullopt,
                   fmt::format("{} does not exist; the log was searched only from revision {} on, "
                               "so it may have changed again before that",
                               key_, evidence_.searched_from));
        explain_expiry(newest.front().event.facts.revision);
    }

    const KeyEvidence& evidence_;
    const std::string key_;  // As it is displayed.
    std::map<RequestId, const MarkFacts*> replies_;
    Chain chain_;
};

}  // namespace

Chain why_key(const KeyEvidence& evidence) {
    return KeyExplainer(evidence).explain();
}

}  // namespace raftbus::observe
