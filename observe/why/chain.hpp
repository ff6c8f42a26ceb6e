// SPDX-License-Identifier: MPL-2.0
// chain: an answer to "why": what is so, then its cause, then the cause of that. Pure.
//
// Owns: which incident explains which (docs/operations/tracing.md). A chain never guesses:
// where the evidence ends, its last link says so. Must not know: how the evidence was gathered.
#pragma once

#include "observe/trace/names.hpp"
#include "observe/why/evidence.hpp"

namespace raftbus::observe {

// Journals of two nodes agree only this well, and a stall is noticed within it.
inline constexpr Duration kJournalsApart = std::chrono::milliseconds(100);

struct Chain {
    struct Link {
        std::optional<Moment> at;  // nullopt: it is so now, or the time is not known
        std::string text;
        bool besides = false;  // not the cause of the link before it, but a further fact
    };
    static constexpr std::string_view kUnknown = "unknown";

    std::vector<Link> links;
    std::string_view cause = kUnknown;  // a word for the last link, for scripts

    void add(std::optional<Moment> at, std::string text) { links.push_back({at, std::move(text)}); }
    // Adds causes that work together.
    void end_with_all(const Chain& causes) {
        for (const Link& link : causes.links)
            links.push_back({link.at, link.text, &link != causes.links.data()});
        cause = causes.cause;
    }
    // Adds the last link. Returns true, for those who try one explanation after the other.
    bool end(std::string_view word, std::optional<Moment> at, std::string text) {
        cause = word;
        add(at, std::move(text));
        return true;
    }
    // Returns the link that has the root cause. There is at least one link.
    const Link& root() const;
    // Ensures that no link has a later time than the links before it.
    void order_times();
};

// `node`: 0 for the cluster, or for any node. `request`: false for the newest.
Chain why_leader(const Evidence& evidence, NodeId node);
Chain why_term(const Evidence& evidence, NodeId node);
Chain why_commit(const Evidence& evidence, NodeId node);
Chain why_refused(const Evidence& evidence, NodeId node, const RequestName& request);
Chain why_slow(const Evidence& evidence, NodeId node, const RequestName& request);
// These explain one entry of a journal.
Chain why_refused(const Evidence& evidence, const Clue& refusal);
Chain why_slow(const Evidence& evidence, const Clue& request);
Chain why_elected(const Evidence& evidence, const Clue& election);

// ---- their parts. Each adds links; false: it does not apply, and has added none.

// The node was not running at that time. A stall that is shorter than `least` explains nothing.
bool explain_absence(const Evidence& evidence, NodeId node, Moment at, Chain& chain,
                     Duration least = {});
// What led to this campaign.
void explain_campaign(const Evidence& evidence, const Clue& campaign, Chain& chain);
// Why a node has lost its leader, or its lead.
void explain_loss(const Evidence& evidence, const Clue& loss, Chain& chain);

}  // namespace raftbus::observe
