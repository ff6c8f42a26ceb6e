// SPDX-License-Identifier: MPL-2.0
#include "observe/health/diagnosis.hpp"

#include <fmt/format.h>

#include "messages/check.hpp"
#include "messages/duration.hpp"
#include "messages/protocol/field.hpp"
#include "observe/health/mismatch.hpp"
#include "toolkit/display.hpp"
#include "toolkit/progress.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

// What a busy cluster shows for a moment is a fault only if it lasts this long.
constexpr Duration kLasting = 1400ms;

Duration longest_lease_wait(const Look& look) {
    Duration longest{};
    for (const NodeLook& node : look.nodes)
        if (node.status) longest = std::max<Duration>(longest, NodeHealth(*node.status).lease_wait);
    return longest;
}

class Examination {
public:
    explicit Examination(const Looks& looks)
        : looks_(looks), now_(looks.back()), then_(looks.before(kLasting)), leader_(now_.leader()) {
        for (const NodeLook& node : now_.nodes) {
            if (node.kind != "voter") continue;
            ++voters_;
            working_ += works(node);
        }
    }

    Diagnosis diagnosis() && {
        using E = Examination;
        for (const auto rule : {&E::state, &E::presence, &E::room, &E::disk, &E::links})
            for (const NodeLook& node : now_.nodes) (this->*rule)(node);
        majority();
        elections();
        for (const auto rule : {&E::lag, &E::clock, &E::clients, &E::garbage, &E::version})
            for (const NodeLook& node : now_.nodes)
                if (node.status) (this->*rule)(node);
        options();
        for (const NodeLook& node : now_.nodes)
            if (node.status && !node.vitals.error.empty())
                made_.unknown.push_back(fmt::format(
                    "Disk latency, clock and message metrics of {} are unavailable: {}.",
                    node.name(), node.vitals.error));
        conclude();
        return std::move(made_);
    }

private:
    // In `advice`, {} is the node's id.
    void add(std::string_view kind, const NodeLook& node, const std::string& text,
             std::string_view advice) {
        made_.findings.push_back(
            {kind, node.node, node.name() + text, fmt::format(fmt::runtime(advice), node.node)});
    }

    // True if holds(look, that node in it) in all looks of the last kLasting.
    template <class Holds>
    bool lasts(const NodeLook& node, Holds holds) const {
        return then_ && std::ranges::all_of(looks_, [&](const Look& look) {
                   return look.at < then_->at ||
                          (look.find(node.node) && holds(look, *look.find(node.node)));
               });
    }

    // The leader has sent to it all the while, and heard nothing.
    bool unheard(const NodeLook& node) const {
        const auto should_answer = [&](const Look& look, const NodeLook& it) {
            return look.leader() && look.term() == now_.term() && !it.health().removed &&
                   !it.health().disk_silent;
        };
        if (!lasts(node, should_answer)) return false;
        const Figures growth = leader_->since(then_->find(leader_->node));
        const std::string peer = fmt::format(R"(peer="{}")", node.node);
        return growth.sum("peer_sent_messages_total", peer) > 2 &&
               growth.sum("peer_heard_messages_total", peer) == 0;
    }

    bool cut_off(const NodeLook& node) const {
        return unheard(node) || lasts(node, [](const Look& look, const NodeLook& it) {
                   return look.leader() && !it.health().removed &&
                          it[Field::leader].number() != look.leader()->node;
               });
    }

    bool works(const NodeLook& node) const {
        const NodeHealth health = node.health();
        return node.status && !health.removed && !health.disk_silent && !health.disk_full &&
               !cut_off(node);
    }

    // ---- the rules

    void state(const NodeLook& node) {
        constexpr std::string_view kRepair =
            "Stop the node, and rebuild it from its peers: `raftbus repair DIRECTORY`.";
        if (node.health().diverged)
            add("diverged", node,
                fmt::format("'s data differs from the other nodes' data at entry {}.",
                            node[Field::diverged][Field::index].number()),
                node[Field::diverged][Field::by_majority].is_true()
                    ? kRepair
                    : "No majority agrees on the correct state. Compare the nodes with `raftbus "
                      "status` before you repair any of them.");
        if (node.health().damaged)
            add("damaged", node, " cannot read part of its data.",
                "Check the node's disk. If a snapshot from the leader does not fix the damage, "
                "stop the node and run `raftbus repair DIRECTORY`.");
        if (node.health().kept_out)
            add("kept-out", node,
                " has a different data directory from the one that the cluster has on record.",
                kRepair);
    }

    void presence(const NodeLook& node) {
        if (!node.status)
            add("dead-node", node,
                node.reason == "no answer" ? " does not respond."
                                           : fmt::format(" does not respond ({}).", node.reason),
                !leader_ ? "Restart the node, and keep its data."
                         : "Restart the node, and keep its data. Only if its machine is lost: "
                           "`raftbus members remove {}`.");
        else if (!node.reason.empty())
            add("crowded", node, fmt::format(" does not accept new clients ({}).", node.reason),
                "If this persists, close idle clients, or raise `--connections-max` and `ulimit "
                "-n`.");
        else if (node.health().removed && !node.health().kept_out)
            add("removed", node, " is running, but is not a member.",
                "Stop the node, unless it is joining: see `raftbus members`.");
    }

    void room(const NodeLook& node) {
        if (node.health().disk_full)
            add("full-disk", node, "'s disk is full.",
                "Free space on the node's data disk; the node then resumes automatically. `raftbus "
                "snapshot` compacts its log.");
    }

    void disk(const NodeLook& node) {
        constexpr std::string_view kAdvice =
            "Check what else uses the disk: `iostat -x 1`. Writes wait for this disk only if the "
            "quorum needs the node.";
        const Figures growth = node.since((then_ ? *then_ : looks_.front()).find(node.node));
        const double mean = growth.sum("log_sync_duration_seconds_sum") /
                            std::max(growth.sum("log_sync_duration_seconds_count"), 1.0);
        const double waited = node.disk_wait();
        if (node.health().disk_silent)
            add("slow-disk", node, "'s disk is not responding.", kAdvice);
        else if (mean >= 0.1 || waited >= 0.5)
            add("slow-disk", node,
                fmt::format("'s disk is slow: a write takes {:.0f} ms.",
                            1e3 * std::max(mean, waited)),
                kAdvice);
    }

    void links(const NodeLook& node) {
        constexpr std::string_view kAdvice =
            "Check the network and firewalls between the peer addresses in `raftbus members`.";
        if (node.health().removed) return;
        if (cut_off(node))
            return add("cut-link", node,
                       fmt::format(" is cut off from the leader, {}, although it is running.",
                                   leader_->name()),
                       kAdvice);
        for (const Value& peer : node[Field::unreachable].list())
            if (const std::uint64_t id = peer[Field::node].number();
                lasts(node, [&](const Look& look, const NodeLook&) { return look.find(id); }))
                add("cut-link", node,
                    fmt::format(" cannot reach n{}, which is running ({}).", id,
                                escaped(peer[Field::reason].text())),
                    kAdvice);
    }

    void majority() {
        const std::size_t needed = voters_ / 2 + 1;
        if (now_.nodes.empty())
            made_.findings.push_back(
                {"no-answer", 0, now_.trouble + ".", "Run `raftbus status` for details."});
        else if (working_ < needed)
            made_.findings.insert(
                made_.findings.begin(),
                {"no-quorum", 0,
                 fmt::format("no quorum: {2} of {1} voters available, {0} needed.", needed, voters_,
                             working_),
                 "Bring the failed nodes back, and do not delete any data. If they are lost "
                 "permanently, read `raftbus recover --help`."});
        else if (const Duration wait = longest_lease_wait(now_); !leader_ && wait.count() > 0)
            made_.findings.push_back(
                {"no-leader", 0,
                 "there is no leader, because the nodes wait for a leader lease to end.",
                 fmt::format("They vote again within {}.", in_words(wait))});
        else if (!leader_)
            made_.findings.push_back(
                {"no-leader", 0, "there is no leader.",
                 "An election normally takes less than a second. If this persists, the nodes "
                 "cannot reach each other: `raftbus trace --actor election`."});
        else if (working_ == needed && working_ < voters_)
            made_.findings.push_back(
                {"quorum-one-away", 0,
                 fmt::format("one more failure stops the cluster: {} of {} voters are available.",
                             working_, voters_),
                 "Do not restart another node until `raftbus status` shows no trouble."});
    }

    void elections() {
        const auto first = std::ranges::find_if(
            looks_, [&](const Look& look) { return look.leader() && now_.at - look.at <= 10s; });
        if (first != looks_.end() && now_.term() >= first->term() + 3)
            made_.findings.push_back(
                {"election-loop", 0,
                 fmt::format("the leader keeps changing: {} elections in 10 seconds.",
                             now_.term() - first->term()),
                 "`raftbus trace last 10s --actor election` shows what triggers the elections. "
                 "Slow machines need a longer `--election-timeout`."});
    }

    void lag(const NodeLook& node) {
        if (!leader_ || !then_ || !then_->leader() || !then_->find(node.node) || node.kind.empty())
            return;
        const std::uint64_t applied = node[Field::applied].number(),
                            commit = (*leader_)[Field::commit].number();
        if (applied >= std::min(commit, (*then_->leader())[Field::commit].number())) return;
        const double size = node.figures.sum("snapshot_size_bytes");
        add("lagging", node,
            fmt::format(", a {}, lags behind: it has applied {} of {} entries{}.", node.kind,
                        applied, commit,
                        size > 0
                            ? fmt::format(", and has received {:.0f} % of a snapshot",
                                          100 * node.figures.sum("snapshot_received_bytes") / size)
                            : ""),
            "The node catches up if its disk and network are fast enough: `raftbus top --node "
            "{}`.");
    }

    // Against the median, since this machine's clock may be the wrong one.
    void clock(const NodeLook& node) {
        if (node.figures.empty()) return;
        std::vector<Duration> all;
        for (const NodeLook& each : now_.nodes)
            if (!each.figures.empty()) all.push_back(each.vitals.clock_ahead);
        if (all.size() % 2 == 0) all.emplace_back(0);
        std::ranges::sort(all);
        if (const auto off = std::chrono::round<std::chrono::seconds>(node.vitals.clock_ahead -
                                                                      all[all.size() / 2])
                                 .count();
            std::abs(off) >= 2)
            add("clock", node,
                fmt::format("'s clock is {} s {} the other nodes.", std::abs(off),
                            off > 0 ? "ahead of" : "behind"),
                "Check time synchronization on that machine: `timedatectl`.");
    }

    void clients(const NodeLook& node) {
        constexpr std::string_view kAdvice =
            "On that machine, find the connection with a large Send-Q in `ss -tnp`, and restart "
            "that client.";
        const std::uint64_t unread = node[Field::unread_bytes].number();
        double dropped = -1;
        if (unread > 0 && lasts(node, [&](const Look&, const NodeLook& it) {
                return it[Field::unread_bytes].number() == unread;
            }))
            add("slow-client", node,
                fmt::format(" has a client that is not reading: {} of replies are waiting.",
                            bytes_text(unread)),
                kAdvice);
        else if (lasts(node, [&](const Look&, const NodeLook& it) {
                     const double before =
                         std::exchange(dropped, it.figures.sum("replies_dropped_total"));
                     return dropped > before;
                 }))
            add("slow-client", node,
                " keeps dropping replies because clients are not reading or have disconnected.",
                kAdvice);
    }

    void garbage(const NodeLook& node) {
        const auto excess = [](const Look&, const NodeLook& it) {
            const std::uint64_t live = it[Field::large_value_bytes].number();
            return it[Field::value_file_bytes].number() >
                   it[Field::value_pinned_bytes].number() + live +
                       std::max<std::uint64_t>(live, 128 << 20);
        };
        if (lasts(node, excess))
            add("collection-behind", node,
                fmt::format("'s garbage collection is behind: {} of files hold {} of values.",
                            bytes_text(node[Field::value_file_bytes].number()),
                            bytes_text(node[Field::large_value_bytes].number())),
                "This is temporary after many deletes. Otherwise, restart the node with a higher "
                "`--collect-rate`.");
    }

    void version(const NodeLook& node) {
        std::uint64_t newest = 0;
        for (const NodeLook& each : now_.nodes)
            newest = std::max(newest, each[Field::speaks][1].number());
        if (const std::uint64_t its = node[Field::speaks][1].number(); its < newest)
            add("version", node,
                fmt::format(
                    " holds the cluster back at version {}; other nodes support version {}.", its,
                    newest),
                "Restart the node with the newer release. `raftbus status` shows the versions.");
    }

    void options() {
        std::vector<const Value*> statuses;
        for (const NodeLook& node : now_.nodes)
            if (node.status) statuses.push_back(&*node.status);
        for (const auto& [node, text] : mismatches_among(statuses))
            made_.findings.push_back({"options", node, fmt::format("on n{}, {}.", node, text),
                                      "Give all nodes the same value, and restart them in turn."});
    }

    void conclude() {
        if (made_.findings.empty()) {
            made_.state = "healthy";
            made_.sentence = fmt::format(
                "The cluster is healthy: {} is the leader, and {} of {} voters agree.",
                leader_->name(),
                std::ranges::count_if(now_.nodes,
                                      [&](const NodeLook& node) {
                                          return node.kind == "voter" &&
                                                 node[Field::leader].number() == leader_->node;
                                      }),
                voters_);
            return;
        }
        const bool serves = leader_ && 2 * working_ > voters_;
        made_.state = serves ? "impaired" : "down";
        made_.sentence = (serves               ? "The cluster is available, but "
                          : now_.nodes.empty() ? "The cluster is unreachable: "
                                               : "The cluster cannot accept writes: ") +
                         made_.findings.front().text;
        for (Finding& finding : made_.findings)
            if (finding.node == 0)
                finding.text[0] = static_cast<char>(std::toupper(finding.text[0]));
    }

    const Looks& looks_;
    const Look& now_;
    const Look* const then_;        // kLasting ago, or null
    const NodeLook* const leader_;  // or null
    std::size_t voters_ = 0, working_ = 0;
    Diagnosis made_;
};

}  // namespace

Diagnosis diagnose(const Looks& looks) {
    CHECK(!looks.empty());
    return Examination(looks).diagnosis();
}

Value Diagnosis::record() const {
    Value::List list;
    for (const Finding& finding : findings)
        list.emplace_back(Value::Map{{"kind", finding.kind},
                                     {"node", finding.node},
                                     {"text", finding.text},
                                     {"advice", finding.advice}});
    return Value::Map{{"state", state},
                      {"sentence", sentence},
                      {"findings", list},
                      {"unknown", Value::List(unknown.begin(), unknown.end())}};
}

std::string diagnosis_text(const Value& record) {
    std::string text = escaped(record["sentence"].text()) + "\n";
    for (const Value& finding : record["findings"].list())
        text += fmt::format("- {}\n  {}\n", escaped(finding["text"].text()),
                            escaped(finding["advice"].text()));
    for (const Value& unknown : record["unknown"].list()) text += escaped(unknown.text()) + "\n";
    return text;
}

}  // namespace raftbus::cli
