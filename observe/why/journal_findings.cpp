// SPDX-License-Identifier: MPL-2.0
#include "observe/why/journal_findings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>

#include "base/program/display.hpp"
#include "base/reminder.hpp"
#include "messages/protocol/errors.hpp"
#include "messages/protocol/op_kinds.hpp"
#include "messages/text.hpp"
#include "observe/health/look.hpp"
#include "observe/why/chain.hpp"
#include "observe/why/lock_findings.hpp"

namespace raftbus::observe {
namespace {

using namespace std::chrono_literals;

// A busy machine pauses nodes and delays requests too, but not for this long.
constexpr Duration kLongDelay = 1s;
// A problem persists while its incidents recur at shorter intervals.
constexpr Duration kRecursWithin = 5s;
// This bounds the findings of one kind about clients, and the elections that are examined.
constexpr std::size_t kSeriesMax = 5;
// Elections with these causes were intended.
constexpr std::string_view kIntendedElections[] = {"start",   "operator", "priority",
                                                   "members", "lease",    "slow-save"};

// The recent incidents of one kind about one subject, the newest first. There is at least one.
using IncidentSeries = std::vector<const Clue*>;

std::string by_node(const Clue& clue) {
    return to_text(clue.node);
}

std::string by_client(const Clue& clue) {
    return to_text(clue.node) + ' ' + clue.sender;
}

// Other operations, such as a backup or a change of members, may take long.
bool is_data_operation(std::string_view name) {
    const auto& operations = client::kOperations.rows;
    const auto* found = std::ranges::find(operations, name, &client::OpInfo::name);
    if (found == std::end(operations)) return false;
    const auto op = static_cast<client::Op>(found - operations);
    return client::is_write(op) || client::is_query(op);
}

// Returns ", because …", or nothing if the chain has found no cause beyond its first link.
std::string because_of(const Chain& chain) {
    if (chain.cause == Chain::kUnknown || &chain.root() == &chain.links.front()) return {};
    return ", because " + chain.root().text;
}

// Applies each rule to the evidence once. Invariant: the findings are in the order of the rules.
class JournalReview {
public:
    explicit JournalReview(const Evidence& evidence)
        : evidence_(evidence), now_(evidence.read_at) {}

    std::vector<Finding> findings() && {
        full_disks();
        stalls();
        elections();
        pauses();
        restarts();
        slow_disks();
        logged_errors();
        const std::size_t of_nodes = findings_.size();
        floods();
        large_scans();
        dropped_watches();
        findings_.append_range(stale_lock_findings(evidence_.now, evidence_));
        hot_keys();
        for (Finding& finding : findings_ | std::views::drop(of_nodes))
            finding.concern = Concern::application;
        slow_requests();
        refusals();
        return std::move(findings_);
    }

private:
    using Subject = std::string (*)(const Clue&);

    // Groups the recent incidents by subject. The series with the newest incident comes first.
    std::vector<IncidentSeries> series_of(Incident::Kind kind, Subject subject,
                                          const Evidence::Test& test = {}) const {
        std::vector<IncidentSeries> all;
        std::map<std::string, std::size_t> places;
        for (const Clue& clue : std::views::reverse(evidence_.clues)) {
            if (now_ - clue.at > kRecent) break;
            if (clue.kind != kind || (test && !test(clue))) continue;
            const auto [place, is_new] = places.try_emplace(subject(clue), all.size());
            if (is_new) all.emplace_back();
            all[place->second].push_back(&clue);
        }
        return all;
    }

    std::vector<IncidentSeries> newest_series_of(Incident::Kind kind, Subject subject,
                                                 const Evidence::Test& test = {}) const {
        std::vector<IncidentSeries> all = series_of(kind, subject, test);
        all.resize(std::min(all.size(), kSeriesMax));
        return all;
    }

    // Adds a finding about the clue's node and time.
    Finding& add(std::string_view kind, const Clue& clue, std::string text, std::string advice) {
        return findings_.emplace_back(Finding{.kind = kind,
                                              .node = clue.node.value,
                                              .text = std::move(text),
                                              .advice = std::move(advice),
                                              .ago = now_ - clue.at});
    }

    // Like add(), but the problem persists if its incidents still recur.
    Finding& add_recurring(std::string_view kind, const IncidentSeries& series, std::string text,
                           std::string advice) {
        Finding& finding = add(kind, *series[0], std::move(text), std::move(advice));
        if (series.size() > 1 && now_ - series[0]->at < kRecursWithin &&
            series[0]->at - series[1]->at < kRecursWithin)
            finding.ago.reset();
        return finding;
    }

    // Returns the prefix and the clue's keys, or nothing if they are unknown or hidden.
    std::string keys_after(std::string_view prefix, const Clue& clue) const {
        return evidence_.hides_keys || clue.keys.empty() ? "" : std::string(prefix) + clue.keys;
    }

    std::string sender_of(const Clue& clue) const {
        return evidence_.hides_keys || clue.sender.empty() ? "from a client" : clue.sender;
    }

    // Until a node knows its first leader, its requests wait or fail as a matter of course.
    bool has_started(NodeId node, Moment at) const {
        return evidence_.last(node, {Incident::elected, Incident::follows}, at) != nullptr;
    }

    bool has_fast_syncs(NodeId node) const {
        const NodeLook* look = evidence_.look_of(node);
        const TimeBuckets syncs =
            look ? look->since(evidence_.before.find(look->node)).syncs : TimeBuckets();
        return count_of(syncs) > 0 && mean_of(syncs) < kSlowFrom;
    }

    // ---- nodes

    void full_disks() {
        for (const IncidentSeries& series : series_of(Incident::log_full, by_node))
            add("full-disk", *series[0], by_node(*series[0]) + "'s disk had no space for the log.",
                "Check the free space on the node's data disk: `df -h`.");
    }

    void stalls() {
        for (const IncidentSeries& series : series_of(Incident::apply_stalled, by_node))
            add("stalled", *series[0], by_node(*series[0]) + " had stopped applying entries.",
                "Check the node's disk. The server log names the entry.");
    }

    // Reports the last election that a fault has caused.
    void elections() {
        const Subject by_term = [](const Clue& clue) { return std::to_string(clue.term.value); };
        for (const IncidentSeries& series : newest_series_of(Incident::elected, by_term)) {
            const Clue& election = *series[0];
            const Chain chain = why_elected(evidence_, election);
            if (std::ranges::contains(kIntendedElections, chain.cause)) continue;
            const bool is_known = chain.cause != Chain::kUnknown;
            const Clue* loss = evidence_.last({}, kLeaderLosses, election.at + kJournalsApart);
            if (!is_known && (!loss || now_ - loss->at > kRecent)) continue;
            Finding& finding = add(
                "election", election,
                fmt::format("the cluster elected {} in term {}{} {}.", by_node(election),
                            election.term.value, is_known ? ", because" : ";", chain.root().text),
                fmt::format("See `raftbus trace why leader --node {}`.", election.node.value));
            finding.node = 0;
            return;
        }
    }

    void pauses() {
        const auto is_long = [](const Clue& clue) { return clue.took >= kLongDelay; };
        for (const IncidentSeries& series : series_of(Incident::stalled, by_node, is_long)) {
            const Clue& pause = *series[0];
            const Clue* role = evidence_.last(
                pause.node, {Incident::elected, Incident::follows, Incident::quorum_lost},
                pause.began() + kLongDelay / 2);
            const bool led = role && role->kind == Incident::elected;
            add("paused", pause,
                fmt::format("{} was frozen for up to {}{}.", by_node(pause),
                            lasting_text(pause.took),
                            led ? " as the leader, so requests waited on all nodes"
                                : ", so its clients waited"),
                "Look for a pause, swapping or a lack of CPU on its machine: `vmstat 1`.");
        }
    }

    void restarts() {
        for (const IncidentSeries& series : series_of(Incident::started, by_node)) {
            const Clue& start = *series[0];
            const auto of_it = [&](const Clue& clue) { return clue.other == start.node; };
            if (const Clue* lost = evidence_.last({}, {Incident::peer_lost}, start.at, of_it))
                add("restarted", start,
                    fmt::format("{} was restarted, {} after its peers had lost it.", by_node(start),
                                lasting_text(start.at - lost->at)),
                    "If that was not intended, read its server log.");
        }
    }

    void slow_disks() {
        for (const IncidentSeries& series : series_of(Incident::slow_disk, by_node)) {
            const Clue& syncs = *series[0];
            Finding& finding = add_recurring("slow-disk", series, {}, std::string(kSlowDiskAdvice));
            if (has_fast_syncs(syncs.node)) finding.ago = now_ - syncs.at;
            finding.text = fmt::format("{}'s disk {} slow: {} for a sync.", by_node(syncs),
                                       finding.ago ? "was" : "is", lasting_text(syncs.took));
        }
    }

    // An error persists while its next repetition is not overdue. A task that fails pauses for up
    // to twice as long each time.
    void logged_errors() {
        for (const NodeLook& node : evidence_.now.nodes)
            for (const node::LoggedError& error : std::views::reverse(node.figures.errors)) {
                const bool persists = error.count > 1 && error.pause < 3 * kRecent &&
                                      error.ago < std::max(kRecursWithin, 2 * error.pause);
                if (!persists && error.ago > kRecent) continue;
                findings_.push_back(
                    {.kind = "error",
                     .node = node.node,
                     .text = fmt::format(
                         "{} has logged an error{}{}.", node.name(),
                         error.count > 1 ? fmt::format(" {} times", error.count) : "",
                         evidence_.hides_keys ? "" : ": " + with_control_escapes(error.text)),
                     .advice = "The node's server log has the context.",
                     .label = "errors in its server log",
                     .ago = persists ? std::nullopt : std::optional(error.ago)});
            }
    }

    // ---- clients

    void floods() {
        for (const IncidentSeries& series : newest_series_of(Incident::flood, by_client)) {
            const Clue& slow = *series[0];
            add_recurring("flood", series,
                          fmt::format("{} has had a flood {}: {}, such as a {}{} that took {}.",
                                      by_node(slow), sender_of(slow), slow.text, slow.code,
                                      keys_after(" of ", slow), lasting_text(slow.took)),
                          "Let that client wait for its replies. `raftbus top` shows its rate.");
        }
    }

    void large_scans() {
        for (const IncidentSeries& series : newest_series_of(Incident::large_scans, by_client)) {
            const Clue& scan = *series[0];
            add_recurring("large-scan", series,
                          fmt::format("{} has answered large scans{} {}: {}.", by_node(scan),
                                      keys_after(" of ", scan), sender_of(scan), scan.text),
                          "Let that client read a narrower range, or watch it. `raftbus top` "
                          "shows its rate.");
        }
    }

    void dropped_watches() {
        const auto fell_behind = [](const Clue& clue) {
            return clue.reason == Incident::Reason::fell_behind;
        };
        for (const IncidentSeries& series :
             newest_series_of(Incident::refused, by_client, fell_behind)) {
            const Clue& end = *series[0];
            add("dropped-watch", end,
                fmt::format("{} ended a watch{} {}, because the client did not read it.",
                            by_node(end), keys_after(" of ", end), sender_of(end)),
                "Find out what blocks that client. See `raftbus trace last 5m --errors`.");
        }
    }

    void hot_keys() {
        const Subject by_key = [](const Clue& clue) { return clue.keys; };
        for (const IncidentSeries& series : newest_series_of(Incident::hot_key, by_key)) {
            const Clue& failure = *series[0];
            Finding& finding = add_recurring(
                "hot-key", series,
                fmt::format("clients compete for the key{}: {}, the last one {}.",
                            keys_after(" ", failure), failure.text, sender_of(failure)),
                "Let the clients back off, or use INCREMENT or a lock. `raftbus trace last 5m "
                "--errors` shows all of them.");
            finding.node = 0;
        }
    }

    void slow_requests() {
        const Subject all_alike = [](const Clue&) { return std::string(); };
        const auto is_long = [&](const Clue& clue) {
            return clue.took >= kLongDelay && is_data_operation(clue.code) &&
                   has_started(clue.node, clue.began());
        };
        for (const IncidentSeries& series : series_of(Incident::slow_request, all_alike, is_long)) {
            const Clue& slow = *series[0];
            add("slow-request", slow,
                fmt::format("{} took {} for a {}{} {}{}.", by_node(slow), lasting_text(slow.took),
                            slow.code, keys_after(" of ", slow), sender_of(slow),
                            because_of(why_slow(evidence_, slow))),
                fmt::format("See `raftbus trace why slow {}`.", short_request_text(slow.request)));
        }
    }

    // Reports the last refusal of each code and reason. A node that starts or stops refuses
    // requests as a matter of course.
    void refusals() {
        const Subject by_error = [](const Clue& clue) {
            return fmt::format("{} {}", clue.code, to_string(clue.reason));
        };
        const auto is_unusual = [&](const Clue& clue) {
            return clue.reason != Incident::Reason::stopping &&
                   clue.reason != Incident::Reason::fell_behind && has_started(clue.node, clue.at);
        };
        for (const IncidentSeries& series :
             newest_series_of(Incident::refused, by_error, is_unusual)) {
            const Clue& refusal = *series[0];
            const bool may_take_effect = client::error_named(refusal.code)
                                             .transform(client::may_be_executed)
                                             .value_or(false);
            const std::string cause = because_of(why_refused(evidence_, refusal));
            const std::string error =
                cause.empty() && !evidence_.hides_keys ? refusal.text : refusal.code + cause;
            add("refused", refusal,
                fmt::format(
                    "{} {} a request{} {}: {}{}.", by_node(refusal),
                    may_take_effect ? "gave up on" : "refused", keys_after(" for ", refusal),
                    sender_of(refusal), error,
                    series.size() > 1 ? fmt::format(" (at least {} times)", series.size()) : ""),
                "See `raftbus trace last 5m --errors`.");
        }
    }

    const Evidence& evidence_;
    const Moment now_;
    std::vector<Finding> findings_;
};

}  // namespace

std::vector<Finding> journal_findings(const Evidence& evidence) {
    return JournalReview(evidence).findings();
}

}  // namespace raftbus::observe
