// SPDX-License-Identifier: MPL-2.0
#include "observe/why/diagnosis.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>
#include <set>
#include <utility>

#include "base/check.hpp"
#include "base/duration.hpp"
#include "base/program/display.hpp"
#include "base/program/progress.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/incident.hpp"
#include "messages/peers/member_advice.hpp"
#include "messages/protocol/field.hpp"
#include "messages/raft/alarms.hpp"
#include "messages/raft/versions.hpp"
#include "messages/trace.hpp"
#include "observe/health/busiest.hpp"
#include "observe/why/journal_findings.hpp"
#include "observe/why/lock_findings.hpp"
#include "observe/why/mismatch.hpp"
#include "observe/why/slowness.hpp"

namespace raftbus::observe {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kNetworkAdvice =
    "Check the network and firewalls between the peer addresses in `raftbus members`.";

// The replies to the polls of monitors are smaller, and can be on their way in every look.
constexpr std::uint64_t kUnreadBytesMin = 32 << 10;

// Returns the leader's ID, or 0. A leader without a status is known from its followers, if it has
// no client port or is among `unreachable`.
std::uint64_t leader_id_in(const Look& look, const std::set<std::uint64_t>& unreachable = {}) {
    if (const NodeLook* leader = look.leader()) return leader->node;
    for (const NodeLook& member : look.nodes)
        for (const NodeLook& follower : look.nodes)
            if ((member.connected || unreachable.contains(member.node)) &&
                follower[Field::leader].number() == member.node)
                return member.node;
    return 0;
}

Duration longest_lease_wait(const Look& look) {
    Duration longest{};
    for (const NodeLook& node : look.nodes)
        longest = std::max<Duration>(longest, node.health().lease_wait);
    return longest;
}

// Returns why the node fails this check of its readiness, or nothing if it passes.
std::string failed_check(const NodeLook& node, std::string_view name) {
    for (const node::HealthCheck& check : node::readiness_of(node.status.value()))
        if (check.name == name) return check.fault;
    CHECK(false, "a check of readiness has this name");
    return {};
}

// True if a node has heard the member between the two looks.
bool is_heard_between(const NodeLook& member, const Look& before, const Look& after) {
    return std::ranges::any_of(after.nodes, [&](const NodeLook& node) {
        return node.since(before.find(node.node)).of_peer(member.node).heard > 0;
    });
}

class Examination {
public:
    explicit Examination(const Looks& looks)
        : looks_(looks), now_(looks.back()), then_(looks.before(kLasting)), leader_(now_.leader()) {
        for (const NodeLook& node : now_.nodes)
            if (!node.status && !node.connected && works_with_peers(node))
                unreachable_.insert(node.node);
        leader_id_ = leader_id_in(now_, unreachable_);
        for (const NodeLook& node : now_.nodes) {
            if (node.kind != "voter") continue;
            ++voters_;
            working_ += works(node);
        }
    }

    Diagnosis diagnosis() && {
        using E = Examination;
        // Such nodes refuse the others, and the remaining rules would blame the network.
        if (unsupported_releases()) {
            conclude();
            return std::move(made_);
        }
        for (const auto rule :
             {&E::state, &E::presence, &E::room, &E::disk, &E::links, &E::isolation})
            for (const NodeLook& node : now_.nodes) (this->*rule)(node);
        majority();
        elections();
        alarms();
        const std::optional<Finding> symptom = slowness();
        for (const NodeLook& node : now_.nodes) reach(node);
        journals();
        lock_cycle();
        for (const auto rule :
             {&E::overload, &E::lag, &E::clock, &E::clients, &E::garbage, &E::version})
            for (const NodeLook& node : now_.nodes)
                if (node.status) (this->*rule)(node);
        options();
        for (const NodeLook& node : now_.nodes) security(node);
        // Any other fault is a better explanation, and the service shows the symptom anyway.
        if (symptom && std::ranges::none_of(made_.findings, &Finding::impairs))
            made_.findings.insert(made_.findings.begin(), *symptom);
        for (const NodeLook& node : now_.nodes)
            if ((node.status || node.connected) && !node.vitals.error.empty())
                made_.unknown.push_back(
                    fmt::format("The metrics and the journal of {} are unavailable: {}.",
                                node.name(), node.vitals.error));
        conclude();
        return std::move(made_);
    }

private:
    // In `advice`, {} is the node's id.
    Finding& add(std::string_view kind, const NodeLook& node, const std::string& text,
                 std::string_view advice, std::string label = {}) {
        return made_.findings.emplace_back(
            Finding{.kind = kind,
                    .node = node.node,
                    .text = node.name() + text,
                    .advice = fmt::format(fmt::runtime(advice), node.node),
                    .label = std::move(label)});
    }

    // True if holds(look, that node in it) in all looks since start().
    template <class Holds>
    bool always(const NodeLook& node, Holds holds) const {
        return std::ranges::all_of(looks_, [&](const Look& look) {
            return look.at < start().at ||
                   (look.find(node.node) && holds(look, *look.find(node.node)));
        });
    }

    // The look of kLasting ago, or else the oldest one.
    const Look& start() const { return then_ ? *then_ : looks_.front(); }

    // Takes a symptom that has held since start(), and returns true if that is long enough.
    // Otherwise the symptom makes the diagnosis provisional.
    bool confirm(bool symptom) {
        if (symptom && !then_) made_.provisional = true;
        return symptom && then_;
    }

    template <class Holds>
    bool lasts(const NodeLook& node, Holds holds) {
        return confirm(always(node, holds));
    }

    // Takes a node that does not answer the observer.
    bool works_with_peers(const NodeLook& node) {
        if (const auto period = looks_.split(kLasting))
            return is_heard_between(node, period->first, period->middle) &&
                   is_heard_between(node, period->middle, now_);
        if (looks_.size() == 1)
            made_.provisional |= std::ranges::any_of(
                now_.nodes, [](const NodeLook& peer) { return peer.figures.live; });
        else
            made_.provisional |= is_heard_between(node, looks_.front(), now_);
        return false;
    }

    // The leader has sent to it all the while, and heard nothing.
    bool unheard(const NodeLook& node) {
        const auto should_answer = [&](const Look& look, const NodeLook& it) {
            return look.leader() && look.term() == now_.term() && !it.health().removed &&
                   !it.health().disk_silent;
        };
        if (!leader_ || leader_ == &node || leader_->figures.empty()) return false;
        if (!node.connected && !always(node, should_answer)) return false;
        const node::PeerCounters traffic =
            leader_->since(start().find(leader_->node)).of_peer(node.node);
        return confirm(traffic.heard == 0) && traffic.sent > 2;
    }

    bool cut_off(const NodeLook& node) {
        return unheard(node) || lasts(node, [](const Look& look, const NodeLook& it) {
                   const std::uint64_t leader = leader_id_in(look);
                   return leader != 0 && !it.health().removed &&
                          it[Field::leader].number() != leader;
               });
    }

    enum class Delivery : std::uint8_t { unknown, works, fails };

    // What has become of the messages from one node to another since start().
    Delivery delivery(const NodeLook& from, const NodeLook& to) const {
        const Counters sent = from.since(start().find(from.node));
        const Counters heard = to.since(start().find(to.node));
        if (sent.empty() || heard.empty()) return Delivery::unknown;
        if (heard.of_peer(from.node).heard > 0) return Delivery::works;
        return sent.of_peer(to.node).sent > 0 ? Delivery::fails : Delivery::unknown;
    }

    // Returns the end of a sentence about a node that is cut off from the leader.
    std::string direction_of_cut(const NodeLook& node) const {
        const Delivery there = leader_ ? delivery(*leader_, node) : Delivery::unknown;
        const Delivery back = leader_ ? delivery(node, *leader_) : Delivery::unknown;
        if (there == Delivery::fails && back == Delivery::fails)
            return ": messages are lost in both directions.";
        if (there != Delivery::fails && back != Delivery::fails) return ", although it is running.";
        const NodeLook& from = there == Delivery::fails ? *leader_ : node;
        const NodeLook& to = there == Delivery::fails ? node : *leader_;
        const bool is_one_way = there == Delivery::works || back == Delivery::works;
        return fmt::format(": messages from {} to {} are lost{}.", from.name(), to.name(),
                           is_one_way ? ", but the other direction works" : "");
    }

    // Returns why a peer cannot connect to the node, or nothing if no peer reports that.
    std::string complaint_about(const NodeLook& node) const {
        for (const NodeLook& peer : now_.nodes)
            for (const Value& unreachable : peer[Field::unreachable].list())
                if (unreachable[Field::node].number() == node.node)
                    return fmt::format("{} cannot reach {}: {}", peer.name(), node.name(),
                                       escaped(unreachable[Field::reason].text()));
        return {};
    }

    bool works(const NodeLook& node) {
        const node::NodeHealth health = node.health();
        if (unreachable_.contains(node.node)) return true;
        return (node.status || node.connected) && !health.removed && !health.disk_silent &&
               !health.disk_full && !cut_off(node);
    }

    // ---- the rules

    void state(const NodeLook& node) {
        const std::string repair =
            "Stop the node, and rebuild it from its peers: `raftbus repair DIRECTORY --force`. " +
            etcd_member_advice() + ".";
        if (node.health().diverged)
            add("diverged", node,
                fmt::format("'s data differs from the other nodes' data at entry {}.",
                            node[Field::diverged][Field::index].number()),
                node[Field::diverged][Field::by_majority].is_true()
                    ? repair
                    : "No majority agrees on the correct state. Compare the nodes with `raftbus "
                      "status` before you repair any of them.",
                failed_check(node, "digest"));
        if (node.health().damaged)
            add("damaged", node, " cannot read part of its data.",
                "Check the node's disk. If a snapshot from the leader does not fix the damage, "
                "stop the node and run `raftbus repair DIRECTORY`. " +
                    etcd_member_advice() + ".",
                failed_check(node, "state"));
        if (node.health().stalled)
            add("stalled", node,
                fmt::format(" is stalled: {}.", escaped(node[Field::stalled].text())),
                "Check the node's disk. If the disk works, save a bug report and restart the node.",
                failed_check(node, "applied"));
        if (node.health().kept_out)
            add("kept-out", node,
                " has a different data directory from the one that the cluster has on record.",
                repair, failed_check(node, "member"));
        if (const std::string founding = escaped(node[Field::founding].text()); !founding.empty())
            add("founding", node, fmt::format(" waits: {}.", founding),
                "If this node has held data, stop it and mount its volume.", founding);
    }

    void absence(const NodeLook& node) {
        // A refused connection is explanation enough. Otherwise the peers may know more.
        const std::string complaint = node.refused ? "" : complaint_about(node);
        const std::string reason = node.reason + (complaint.empty() ? "" : "; " + complaint);
        add("dead-node", node,
            node.refused
                ? " does not respond: its process is not running."
                : fmt::format(" does not respond, and may be frozen or cut off ({}).", reason),
            leader_id_ == 0 ? "Restart the node, and keep its data."
                            : "Restart the node, and keep its data. Only if its machine is lost: "
                              "`raftbus members remove {}`.",
            reason);
    }

    void presence(const NodeLook& node) {
        const auto answers_only_traces = [](const Look&, const NodeLook& it) {
            return !it.reason.empty() && it.vitals.error.empty();
        };
        if (node.connected || unreachable_.contains(node.node)) return;
        if (!node.status)
            absence(node);
        else if (lasts(node, answers_only_traces))
            add("crowded", node, fmt::format(" does not accept new clients ({}).", node.reason),
                "If this persists, close idle clients, or raise `--connections-max` and `ulimit "
                "-n`.");
        else if (node.health().removed && !node.health().kept_out)
            add("removed", node, " is running, but is not a member.",
                "Stop the node, unless it is joining: see `raftbus members`.",
                failed_check(node, "member"));
    }

    // This rule follows those of the links, which carry the questions to members of `raftbus etcd`.
    void reach(const NodeLook& node) {
        if (!unreachable_.contains(node.node)) return;
        if (is_ipc(node.client))
            add("unreachable", node, " works with its peers, but does not answer on this host.",
                "Run the command on that node's host too. From here, it needs a sound link with "
                "peer TLS.",
                node.reason);
        else
            add("unreachable", node,
                fmt::format(" works with its peers, but does not answer at {} ({}).", node.client,
                            node.reason),
                "Check the firewalls in front of that address, and the node's `--client`.",
                node.reason);
    }

    void room(const NodeLook& node) {
        if (node.health().disk_full)
            add("full-disk", node, "'s disk is full.",
                "Free space on the node's data disk; the node then resumes automatically. `raftbus "
                "snapshot` compacts its log.",
                failed_check(node, "room"));
    }

    void disk(const NodeLook& node) {
        if (node.health().disk_silent)
            add("slow-disk", node, "'s disk is not responding.", kSlowDiskAdvice,
                failed_check(node, "disk"));
    }

    // Adds the findings, except those that repeat the kind and the node of an earlier one.
    void add_new(std::vector<Finding> findings) {
        const std::vector<Finding> present = made_.findings;
        for (Finding& finding : findings) {
            const auto is_alike = [&](const Finding& other) {
                return other.kind == finding.kind && other.node == finding.node;
            };
            if (std::ranges::none_of(present, is_alike))
                (finding.ago ? made_.recent : made_.findings).push_back(std::move(finding));
        }
    }

    // Adds the slow stages. Returns a symptom of the clients that none of them explains.
    std::optional<Finding> slowness() {
        std::set<std::uint64_t> cut_off_nodes;
        for (const NodeLook& node : now_.nodes)
            if (cut_off(node)) cut_off_nodes.insert(node.node);
        Slowness found = slowness_of(looks_, cut_off_nodes);
        made_.service = std::move(found.service);
        made_.provisional |= found.provisional;
        add_new(std::move(found.stages));
        return found.symptom;
    }

    void lock_cycle() {
        const std::optional<Finding> cycle = lock_cycle_finding(now_);
        if (!cycle) return;
        const std::optional<Finding> earlier = lock_cycle_finding(start());
        if (confirm(earlier && earlier->text == cycle->text)) made_.findings.push_back(*cycle);
    }

    // A finding from the present state of a node replaces the one of its kind from the journal.
    void journals() {
        if (looks_.journals.read_at == Moment()) return;
        for (const NodeLook& node : now_.nodes)
            if (!node.figures.empty() && !looks_.journals.witnesses.contains(id_of(node)))
                made_.unknown.push_back(
                    fmt::format("The journal of {} is unavailable.", node.name()));
        add_new(journal_findings({looks_.journals, start(), now_}));
    }

    void overload(const NodeLook& node) {
        const Incident::Reason stage = overload_named(node[Field::overload].text());
        if (stage == Incident::Reason::none) return;
        const std::string client = busiest_client_text({.nodes = {node}});
        add("overload", node,
            fmt::format(" is overloaded: {}.{}{}", overload_text(stage), client.empty() ? "" : " ",
                        client),
            "The node refuses the excess. `raftbus top` shows the busiest clients.");
    }

    void links(const NodeLook& node) {
        if (node.health().removed) return;
        if (cut_off(node)) {
            add("cut-link", node,
                fmt::format(" is cut off from the leader, n{}{}", leader_id_,
                            direction_of_cut(node)),
                kNetworkAdvice);
            return;
        }
        for (const Value& peer : node[Field::unreachable].list())
            if (const std::uint64_t id = peer[Field::node].number();
                lasts(node, [&](const Look& look, const NodeLook&) { return look.find(id); }))
                add("cut-link", node,
                    fmt::format(" cannot reach n{}, which is running ({}).", id,
                                escaped(peer[Field::reason].text())),
                    kNetworkAdvice);
    }

    // Without a leader, a cut shows only in the requests for votes that no running peer answers.
    void isolation(const NodeLook& node) {
        if (leader_id_ != 0 || !then_ || !then_->find(node.node) || node.health().removed ||
            longest_lease_wait(now_).count() > 0)
            return;
        const auto unanswered_since = [&](const Look& look) {
            if (look.at >= then_->at) return false;
            const Counters early = then_->find(node.node)->since(look.find(node.node));
            const Counters all = node.since(look.find(node.node));
            const auto was_asked = [&](const NodeLook& peer) {
                return peer.status && look.find(peer.node) && early.of_peer(peer.node).sent > 0;
            };
            return !all.empty() && std::ranges::none_of(all.peers, &node::PeerCounters::heard) &&
                   std::ranges::any_of(now_.nodes, was_asked);
        };
        if (std::ranges::any_of(looks_, unanswered_since))
            add("isolated", node, " is cut off from all other nodes.", kNetworkAdvice);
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
                 std::ranges::all_of(now_.nodes,
                                     [](const NodeLook& node) { return node.status.has_value(); })
                     ? "All nodes are running. Solve their problems, and do not delete any data."
                     : "Bring the failed nodes back, and do not delete any data. If they are lost "
                       "permanently, read `raftbus recover --help`."});
        else if (const Duration wait = longest_lease_wait(now_);
                 leader_id_ == 0 && wait.count() > 0)
            made_.findings.push_back(
                {"no-leader", 0,
                 "there is no leader, because the nodes wait for a leader lease to end.",
                 fmt::format("They vote again within {}.", in_words(wait))});
        else if (leader_id_ == 0)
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
        confirm(now_.term() > start().term());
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

    // The alarms of a node's disk and state have rules of their own.
    void alarms() {
        if (!leader_) return;
        for (const Value& alarm : (*leader_)[Field::alarms].list()) {
            const std::string_view cause = alarm[Field::cause].text();
            if (cause == name_of_cause(AlarmCause::quota))
                made_.findings.push_back(
                    {"alarm", 0, "the quota has refused a write, and raised the alarm NOSPACE.",
                     "Delete keys, or raise `--quota-backend-bytes`. If the store has room: "
                     "`etcdctl alarm disarm`."});
            else if (cause == name_of_cause(AlarmCause::manual))
                made_.findings.push_back(
                    {"alarm", 0, "a client has raised the alarm NOSPACE, so the store cannot grow.",
                     "End the alarm with `etcdctl alarm disarm`."});
        }
    }

    // True if the node has not yet applied what the leader had committed at start().
    bool trails(const NodeLook& node) {
        if (!leader_ || !start().leader() || !start().find(node.node)) return false;
        return confirm(node[Field::applied].number() <
                       std::min((*leader_)[Field::commit].number(),
                                (*start().leader())[Field::commit].number()));
    }

    void lag(const NodeLook& node) {
        // A stalled node does not catch up.
        if (node.kind.empty() || node.health().stalled) return;
        if (!trails(node) && failed_check(node, "applied").empty()) return;
        const std::uint64_t applied = node[Field::applied].number();
        const std::uint64_t commit = std::max(applied + node[Field::behind].number(),
                                              leader_ ? (*leader_)[Field::commit].number() : 0);
        const std::uint64_t size = node.figures.snapshot_bytes;
        add("lagging", node,
            fmt::format(", a {}, lags behind: it has applied {} of {} entries{}.", node.kind,
                        applied, commit,
                        size > 0 ? fmt::format(", and has received {} % of a snapshot",
                                               100 * node.figures.snapshot_received_bytes / size)
                                 : ""),
            works(node)
                ? "The node catches up if its disk and network are fast enough: `raftbus top "
                  "--node "
                  "{}`."
                : "Until its other problem is solved, its `local` reads return old values.");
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
        std::optional<std::uint64_t> dropped;
        const auto stays_unread = [&](const Look&, const NodeLook& it) {
            return it[Field::unread_bytes].number() == unread;
        };
        const auto drops_more = [&](const Look&, const NodeLook& it) {
            const auto before = std::exchange(dropped, it.figures.counters.replies_dropped);
            return dropped > before;
        };
        std::string text;
        if (unread >= kUnreadBytesMin && lasts(node, stays_unread))
            text = fmt::format(" has a client that is not reading: {} of replies are waiting.",
                               bytes_text(unread));
        else if (lasts(node, drops_more))
            text = " keeps dropping replies because clients are not reading or have disconnected.";
        if (!text.empty()) add("slow-client", node, text, kAdvice).concern = Concern::application;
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

    // Returns true if nodes of this release run beside nodes that are too old to work with them.
    bool unsupported_releases() {
        const auto newest_of = [](const NodeLook& node) { return node[Field::speaks][1].number(); };
        const auto is_supported = [&](const NodeLook& node) {
            return newest_of(node) >= kVersions.oldest;
        };
        if (std::ranges::none_of(now_.nodes, is_supported)) return false;
        for (const NodeLook& node : now_.nodes)
            if (newest_of(node) > 0 && !is_supported(node))
                add("version", node,
                    " runs a release that is too old to work with the newer nodes.",
                    "Stop all nodes, and start each with the newer release "
                    "(docs/operations/upgrade.md).");
        return !made_.findings.empty();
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
            made_.findings.push_back(
                {.kind = "options",
                 .node = node,
                 .text = fmt::format("on n{}, {}.", node, text),
                 .advice = "Give all nodes the same value, and restart them in turn.",
                 .label = text});
    }

    void security(const NodeLook& node) {
        constexpr std::pair<std::string_view, std::string_view> kOpenModes[] = {
            {"transition", "still accepts unauthenticated connections"},
            {"insecure", "has no authentication (--insecure-bind)"},
            {"unverified-peers", "has no authentication of peers (no authority)"},
            {"plain-peers", "has no authentication of peers (http peer URLs)"}};
        for (const auto& [mode, text] : kOpenModes) {
            if (node[Field::security].text() != mode) continue;
            Finding& finding =
                add("insecure", node, fmt::format(" {}.", text),
                    "See docs/operations/security.md, or docs/etcd/tls.md for `raftbus etcd`.",
                    std::string(text));
            finding.concern = Concern::security;
        }
    }

    void conclude() {
        std::ranges::stable_partition(made_.findings, &Finding::impairs);
        const auto gravest = std::ranges::find_if(made_.findings, &Finding::impairs);
        if (gravest == made_.findings.end())
            conclude_without_faults();
        else
            conclude_with(*gravest);
        for (std::vector<Finding>* findings : {&made_.findings, &made_.recent})
            for (Finding& finding : *findings)
                if (finding.concern == Concern::application)
                    finding.text = "In an application: " + finding.text;
                else if (!finding.text.starts_with(fmt::format("n{}", finding.node)))
                    finding.text[0] = static_cast<char>(std::toupper(finding.text[0]));
    }

    void conclude_without_faults() {
        const auto agreeing = std::ranges::count_if(now_.nodes, [&](const NodeLook& node) {
            return node.kind == "voter" &&
                   (node.connected || node[Field::leader].number() == leader_id_);
        });
        const bool all = std::cmp_equal(agreeing, voters_);
        made_.state = all ? "healthy" : "impaired";
        made_.headline = fmt::format(
            "The cluster is {}: n{} is the leader, {} {} of {} voters agree.",
            all ? "healthy" : "changing", leader_id_, all ? "and" : "but only", agreeing, voters_);
        made_.sentence = made_.headline;
    }

    void conclude_with(const Finding& gravest) {
        const bool serves = leader_id_ != 0 && 2 * working_ > voters_;
        const std::string_view state = serves               ? "is available"
                                       : now_.nodes.empty() ? "is unreachable"
                                                            : "cannot accept writes";
        made_.state = serves ? "impaired" : "down";
        made_.headline =
            fmt::format("The cluster {}{}.", state, serves ? ", but has problems" : "");
        made_.sentence =
            fmt::format("The cluster {}{} {}", state, serves ? ", but" : ":", gravest.text);
    }

    const Looks& looks_;
    const Look& now_;
    const Look* const then_;               // kLasting ago, or null
    const NodeLook* const leader_;         // or null
    std::set<std::uint64_t> unreachable_;  // These nodes work, but do not answer the observer.
    std::uint64_t leader_id_ = 0;          // or 0; it is also known for a leader without a status
    std::size_t voters_ = 0, working_ = 0;
    Diagnosis made_;
};

}  // namespace

Diagnosis diagnose(const Looks& looks) {
    CHECK(!looks.empty());
    return Examination(looks).diagnosis();
}

Value Diagnosis::record() const {
    const auto records_of = [](const std::vector<Finding>& list) {
        Value::List records;
        for (const Finding& finding : list) {
            Value::Map record{{"kind", finding.kind},
                              {"node", finding.node},
                              {"text", finding.text},
                              {"advice", finding.advice}};
            if (finding.ago) record.emplace_back("ago_ms", std::int64_t{*finding.ago / 1ms});
            records.emplace_back(std::move(record));
        }
        return records;
    };
    return Value::Map{
        {"service", service.record()},  {"state", state},
        {"sentence", sentence},         {"findings", records_of(findings)},
        {"recent", records_of(recent)}, {"unknown", std::ranges::to<Value::List>(unknown)}};
}

std::string busiest_client_text(const Look& look) {
    constexpr std::uint64_t kRateMin = 100;
    std::vector<const NodeLook*> nodes;
    for (const NodeLook& node : look.nodes) nodes.push_back(&node);
    for (const Value& row : busiest_of(nodes).clients.as_maps()) {
        if (row["client"].text().ends_with('*')) continue;  // The row is the sum of a host.
        if (row["requests"].number() < kRateMin) break;
        const RequestSender sender{.protocol = std::string(row["protocol"].text()),
                                   .address = std::string(row["client"].text()),
                                   .user = std::string(row["user"].text()),
                                   .program = std::string(row["program"].text()),
                                   .pid = row["pid"].number()};
        return fmt::format("The busiest client sends {} requests per second {}.",
                           grouped(row["requests"].number()), fmt::join(words_of(sender), " "));
    }
    return {};
}

}  // namespace raftbus::observe
