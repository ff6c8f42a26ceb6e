// SPDX-License-Identifier: MPL-2.0
// leaders: why a node leads, and why a term began.
#include <fmt/format.h>

#include "base/reminder.hpp"
#include "messages/protocol/field.hpp"
#include "messages/text.hpp"
#include "observe/why/chain.hpp"

namespace raftbus::observe {
namespace {

using namespace std::chrono_literals;

// A candidate that misses an election campaigns within this time, even on a busy machine.
constexpr Duration kRivalCampaignsWithin = 30s;
// From the handover of a leader that is told to stop to the end of its process, usually.
constexpr Duration kStopsWithin = 1s;

Evidence::Test in_term(Term term) {
    return [term](const Clue& clue) { return clue.term == term; };
}

// What the leader noted in the turn in which it began to hand over.
bool explain_resignation(const Evidence& evidence, const Clue& handing, Chain& chain) {
    const Clue* reason = evidence.last(
        handing.node,
        {Incident::prefers, Incident::disk_hangs, Incident::disk_full, Incident::state_unfit,
         Incident::saves_machine, Incident::no_voter, Incident::apply_stalled},
        handing.at, [&](const Clue& clue) { return clue.at == handing.at; });
    if (!reason) return false;
    const std::string name = to_text(handing.node);
    switch (reason->kind) {
        case Incident::prefers:
            return chain.end("priority", reason->at,
                             fmt::format("{} has a higher --priority than {}, and was healthy",
                                         to_text(reason->other), name));
        case Incident::disk_hangs:
            return chain.end("disk-hangs", reason->at,
                             fmt::format("the disk of {} did not answer", name));
        case Incident::disk_full:
            return chain.end("disk-full", reason->at, fmt::format("the disk of {} was full", name));
        case Incident::state_unfit:
            return chain.end(
                "state-wrong", reason->at,
                fmt::format("the state of {} was damaged, or differed from the others'", name));
        case Incident::apply_stalled:
            return chain.end("apply-stalled", reason->at, name + " had stopped applying entries");
        case Incident::saves_machine:
            return chain.end("slow-save", reason->at,
                             name + " had to save its machine, which is slow");
        default:
            return chain.end("members", reason->at, name + " was removed or demoted");
    }
}

// `told`: a TimeoutNow. `asked`: an operator's request in the same term; may be null.
void explain_handover(const Evidence& evidence, const Clue& told, const Clue* asked, Chain& chain) {
    const std::string name = to_text(told.other);
    chain.add(told.at, fmt::format("{} handed over to {}", name, to_text(told.node)));
    const Clue* handing =
        evidence.last(told.other, {Incident::hands_over}, Moment::max(), in_term(told.term));
    if (handing && explain_resignation(evidence, *handing, chain)) return;
    if (asked) {
        chain.end("operator", asked->at,
                  fmt::format("an operator asked {} to lead (raftbus elect)", to_text(told.node)));
    } else if (!handing && explain_absence(evidence, told.other, told.at + kStopsWithin, chain)) {
        chain.links.push_back({{}, "a leader hands over when it is told to stop", true});
    } else {
        chain.add({}, fmt::format("no journal records the reason: see the server log of {}", name));
    }
}

// Both ends ran. Whether the leader's messages still arrived tells which way was cut.
void explain_cut(const Evidence& evidence, const Clue& loss, Chain& chain) {
    const NodeId leader = loss.other;
    const std::string name = to_text(leader);
    const Clue* stepped_down =
        evidence.last(leader, {Incident::quorum_lost}, Moment::max(), in_term(loss.term));
    const Clue* silent =
        loss.kind == Incident::leader_silent
            ? &loss
            : evidence.last({}, {Incident::leader_silent}, Moment::max(), in_term(loss.term));
    const bool heard_on = stepped_down && silent && silent->took > 0s &&
                          silent->began() > stepped_down->at - stepped_down->took / 2;
    const std::vector<NodeId> voters = evidence.voters();
    Chain causes;
    const auto absent = std::ranges::count_if(voters, [&](NodeId voter) {
        return stepped_down && voter != leader &&
               explain_absence(evidence, voter, stepped_down->at, causes,
                               stepped_down->took * 3 / 4);
    });
    // A follower that resumes after a pause also notes that its leader was silent.
    const bool quorum_absent = 2 * absent >= std::ssize(voters);
    if (!stepped_down || (silent && !heard_on && !quorum_absent)) {
        chain.end("cut", {},
                  fmt::format("{} kept running, but a network fault blocked its messages", name));
        return;
    }
    if (stepped_down != &loss)
        chain.add(stepped_down->at, fmt::format("{} had stepped down: no quorum responded for {}",
                                                name, lasting_text(stepped_down->took)));
    const auto witnesses = std::ranges::count_if(
        voters, [&](NodeId voter) { return evidence.witnessed(voter, stepped_down->at); });
    if (!quorum_absent && witnesses + absent < std::ssize(voters)) {
        causes.end(Chain::kUnknown, {},
                   "the state of the other voters is unknown, because some have no journal for "
                   "that time");
    } else if (!quorum_absent) {
        causes.end(heard_on ? "cut-one-way" : "cut", stepped_down->began(),
                   fmt::format("the other voters were running{}, but a network fault kept "
                               "their replies from {}",
                               heard_on ? " and heard it" : "", name));
    }
    chain.end_with_all(causes);
}

const Clue* campaign_of(const Evidence& evidence, NodeId node, Term term) {
    return evidence.last(node, {Incident::campaigns, Incident::campaigns_at_once}, Moment::max(),
                         in_term(term));
}

// Returns the oldest campaign between two terms, or null.
const Clue* first_campaign_between(const Evidence& evidence, Term after, Term before) {
    return evidence.first(
        {}, {Incident::campaigns, Incident::campaigns_at_once}, Moment::min(),
        [&](const Clue& clue) { return after < clue.term && clue.term < before; });
}

// True if `term` had a winner, but a rival campaigned before the winner's first messages had
// reached it. No node has then lost a leader, and the election has only continued in the next term.
bool was_overtaken(const Evidence& evidence, Term term, NodeId candidate) {
    const auto noted = [&](Evidence::Kinds kinds) {
        return evidence.last({}, kinds, Moment::max(), in_term(term));
    };
    const Clue* elected = noted({Incident::elected});
    const Clue* rival = first_campaign_between(evidence, term, Term(UINT64_MAX));
    if (!elected || !rival || rival->kind == Incident::campaigns_at_once ||
        rival->at - elected->at > kRivalCampaignsWithin ||
        noted({Incident::leader_disconnected, Incident::leader_silent}))
        return false;
    return !noted({Incident::quorum_lost}) ||
           (!noted({Incident::follows}) && evidence.witnessed(candidate, elected->at));
}

// Returns a clue about the last leader that was established before the campaign, or null. Any node
// may have noted it, because the candidate may have restarted since.
const Clue* leader_before(const Evidence& evidence, const Clue& campaign) {
    return evidence.last(
        {}, {Incident::elected, Incident::follows}, campaign.at, [&](const Clue& clue) {
            return clue.term < campaign.term && !was_overtaken(evidence, clue.term, campaign.node);
        });
}

void explain_term(const Evidence& evidence, NodeId candidate, Term term, Chain& chain) {
    if (const Clue* campaign = campaign_of(evidence, candidate, term))
        return explain_campaign(evidence, *campaign, chain);
    const Clue* loss =
        evidence.last({}, kLeaderLosses, Moment::max(), in_term(Term(term.value - 1)));
    if (loss) return explain_loss(evidence, *loss, chain);
    chain.add(
        {}, fmt::format("no journal records how term {} began: its node is down, or has restarted",
                        term.value));
}

void explain_no_leader(const Evidence& evidence, NodeId node, Chain& chain) {
    const Moment now(evidence.now.at);
    const std::vector<NodeId> voters = evidence.voters();
    const auto answers = [&](NodeId voter) { return evidence.look_of(voter)->status.has_value(); };
    if (const auto there = std::ranges::count_if(voters, answers);
        2 * there <= std::ssize(voters)) {
        chain.add({}, fmt::format("no quorum: only {} of {} voters respond", there, voters.size()));
        Chain causes;
        for (const NodeId voter : voters)
            if (!answers(voter)) explain_absence(evidence, voter, now, causes);
        return chain.end_with_all(causes);
    }
    const Clue* led = evidence.last(node, {Incident::elected, Incident::follows});
    const auto since = [&](const Clue& clue) { return !led || clue.at >= led->at; };
    if (const Clue* said = evidence.last(node, {Incident::leaderless}, now, since))
        chain.add(said->at, fmt::format("{} says: {}", to_text(said->node), said->text));
    const Clue* loss = evidence.last(node, kLeaderLosses, now, since);
    for (const NodeId voter : voters) {
        const Duration wait = evidence.look_of(voter)->health().lease_wait;
        if (wait.count() == 0) continue;
        const std::string text =
            fmt::format("{} does not vote for another {}: it has promised that for a leader lease",
                        to_text(voter), lasting_text(wait));
        if (loss)
            chain.add({}, text);
        else
            chain.end("lease", {}, text);
        break;
    }
    if (loss) explain_loss(evidence, *loss, chain);
}

}  // namespace

bool explain_absence(const Evidence& evidence, NodeId node, Moment at, Chain& chain,
                     Duration least) {
    const std::string name = to_text(node);
    const auto covers = [&](const Clue& clue) {
        return clue.took >= least && clue.began() <= at && at <= clue.at + kJournalsApart;
    };
    if (const Clue* stall = evidence.last(node, {Incident::stalled}, Moment::max(), covers))
        return chain.end(
            "stalled", stall->began(),
            fmt::format(
                "{} did not run for up to {}: it was paused or starved, or its machine slept", name,
                lasting_text(stall->took)));
    // That it has ended since says nothing about that time, unless its peers missed it then.
    const Moment now(evidence.now.at);
    if (const Clue* start = evidence.first(node, {Incident::started}, at))
        return evidence.disconnected(node, std::min(at, start->at - kJournalsApart),
                                     start->at - kJournalsApart) &&
               chain.end("restarted", {},
                         fmt::format("the process of {} had ended, and was started again {} later",
                                     name, lasting_text(start->at - at)));
    const NodeLook* look = evidence.look_of(node);
    if (!look || look->status) return false;
    if (look->refused)
        return (at >= now || evidence.disconnected(node, at, Moment::max())) &&
               chain.end(
                   "down", {},
                   fmt::format("the process of {} has ended: its port refuses connections", name));
    return now - at < 1min && chain.end("unreachable", {},
                                        fmt::format("{} does not answer now either ({}): it is "
                                                    "paused, or its machine hangs or is cut off",
                                                    name, look->reason));
}

void explain_loss(const Evidence& evidence, const Clue& loss, Chain& chain) {
    const std::string name = to_text(loss.node), leader = to_text(loss.other);
    if (loss.kind == Incident::leader_disconnected)
        chain.add(loss.at,
                  fmt::format("the connection of {} to its leader {} broke", name, leader));
    else if (loss.kind == Incident::quorum_lost)
        chain.add(loss.at, fmt::format("{} stepped down: no quorum responded for {}", name,
                                       lasting_text(loss.took)));
    else
        chain.add(loss.at,
                  fmt::format("{} stopped receiving heartbeats from its leader {}", name, leader));
    const Duration least = loss.took > 0s ? loss.took * 3 / 4 : 1s;
    for (const NodeId node : {loss.other, loss.node})
        if (explain_absence(evidence, node, loss.at, chain, least)) return;
    const Clue* handing =
        evidence.last(loss.other, {Incident::hands_over}, loss.at, in_term(loss.term));
    if (handing && loss.at - handing->at < 10s && explain_resignation(evidence, *handing, chain))
        return;
    if (evidence.witnessed(loss.other, loss.at)) return explain_cut(evidence, loss, chain);
    chain.add({}, fmt::format("the cause is unknown: {} has no journal for that time", leader));
}

void explain_campaign(const Evidence& evidence, const Clue& campaign, Chain& chain) {
    const NodeId node = campaign.node;
    const bool forced = campaign.kind == Incident::campaigns_at_once;
    const Clue* led = leader_before(evidence, campaign);
    const Clue* first_try =
        forced ? nullptr
               : first_campaign_between(evidence, led ? led->term : Term(), campaign.term);
    if (first_try)
        chain.links.push_back(
            {{},
             fmt::format(
                 "the election took {} terms, because votes were split or messages were late",
                 campaign.term.value - first_try->term.value + 1),
             true});
    chain.add(
        campaign.at,
        fmt::format("{} campaigned in term {}, {}", to_text(node), campaign.term.value,
                    forced ? "without a pre-vote" : "after a majority had agreed in a pre-vote"));
    const Evidence::Test just_before = in_term(Term(campaign.term.value - 1));
    const Clue* asked = evidence.last(
        node, {Incident::asked_to_lead}, campaign.at,
        [&](const Clue& clue) { return campaign.at - clue.at < 10s && just_before(clue); });
    if (const Clue* told =
            evidence.last(node, {Incident::told_to_campaign}, campaign.at, just_before);
        told && forced)
        return explain_handover(evidence, *told, asked, chain);
    if (asked && forced) {
        chain.end("operator", asked->at,
                  fmt::format("an operator asked {} to lead (raftbus elect)", to_text(node)));
        return;
    }
    const auto since = [&](const Clue& clue) {
        return led && clue.term >= led->term && clue.term < campaign.term;
    };

    const Clue* loss = evidence.last(node, kLeaderLosses, campaign.at, since);
    if (!loss) loss = evidence.last({}, kLeaderLosses, campaign.at + kJournalsApart, since);
    const auto awaited = [&](const Clue& clue) { return !led || since(clue); };
    const Clue* wait = evidence.last(node, {Incident::lease_awaited}, campaign.at, awaited);
    if (wait)
        chain.add(wait->at,
                  fmt::format("{} waited for the end of a lease that it had promised: up to {}",
                              to_text(node), lasting_text(wait->took)));
    if (loss) {
        const std::size_t link = chain.links.size();
        explain_loss(evidence, *loss, chain);
        // A node that waits for a lease notes the leader's silence only after that wait.
        if (wait && wait->at < loss->at) chain.links[link].at = std::min(loss->began(), wait->at);
        return;
    }
    if (first_try && first_try->kind == Incident::campaigns_at_once)
        return explain_campaign(evidence, *first_try, chain);
    if (const Clue* start = evidence.last(node, {Incident::started}, campaign.at); start && !led)
        chain.end("start", start->at,
                  fmt::format("{} had started, and found no leader", to_text(node)));
    else
        chain.add({}, "no journal records what happened to the previous leader");
}

Chain why_leader(const Evidence& evidence, NodeId node) {
    Chain chain;
    const NodeId leader = evidence.leader();
    const Clue* elected = evidence.last(node ? node : leader, {Incident::elected});
    const NodeLook* look = evidence.look_of(node);
    if (leader && look && look->status && (*look)[Field::leader].number() == 0) {
        chain.add({}, fmt::format("{} knows no leader, although {} leads", to_text(node),
                                  to_text(leader)));
        explain_no_leader(evidence, node, chain);
    } else if (node && node != leader && elected) {
        chain.add(elected->at, fmt::format("{} does not lead now. It was last elected in term {}",
                                           to_text(node), elected->term.value));
        explain_term(evidence, node, elected->term, chain);
    } else if (!leader) {
        chain.add({}, "no node leads");
        explain_no_leader(evidence, node, chain);
    } else {
        const Term term((*evidence.now.leader())[Field::term].number());
        elected = evidence.last(leader, {Incident::elected}, Moment::max(), in_term(term));
        std::string by;
        for (const NodeId voter : elected ? elected->voters : std::vector<NodeId>())
            by += (by.empty() ? "elected by " : ", ") + to_text(voter);
        chain.add(elected ? std::optional(elected->at) : std::nullopt,
                  fmt::format("{} leads term {}: {}", to_text(leader), term.value,
                              by.empty() ? "it was elected" : by));
        explain_term(evidence, leader, term, chain);
    }
    return chain;
}

Chain why_elected(const Evidence& evidence, const Clue& election) {
    Chain chain;
    explain_term(evidence, election.node, election.term, chain);
    return chain;
}

Chain why_term(const Evidence& evidence, NodeId node) {
    Chain chain;
    const Term term(node ? (*evidence.look_of(node))[Field::term].number() : evidence.now.term());
    if (node && explain_absence(evidence, node, Moment(evidence.now.at), chain)) return chain;
    chain.add({},
              fmt::format("{} is in term {}", node ? to_text(node) : "the cluster", term.value));
    if (term.value < evidence.now.term())
        chain.end(
            "cut", {},
            fmt::format("no message of the newer term {} has reached it", evidence.now.term()));
    else if (term)
        explain_term(evidence, {}, term, chain);
    else
        explain_no_leader(evidence, node, chain);
    return chain;
}

}  // namespace raftbus::observe
