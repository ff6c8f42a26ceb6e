// SPDX-License-Identifier: MPL-2.0
#include "bus/peers/refusal_text.hpp"

#include <fmt/format.h>

#include "messages/peers/other_cluster.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus {
namespace {

// What to do about two nodes that share no version.
constexpr std::string_view kNoCommonVersion =
    "these releases cannot run in one cluster: stop all nodes, and start each with the newer "
    "release (docs/operations/upgrade.md)";

// Joins the fact and the next step. `for_node` is the step in the terms of `raftbus node`, and
// begins with its punctuation.
std::string with_advice(const std::string& fact, const std::string& for_node, RefusalCause cause,
                        const PeerAdvice& advice) {
    if (advice.after_refusal == nullptr) return fact + for_node;
    return fmt::format("{}; {}", fact, advice.after_refusal(cause));
}

}  // namespace

std::string refusal_reason(const PeerRefusal& r, NodeId self, std::string_view cluster,
                           const Versions& own, const PeerAdvice& advice) {
    const std::string who = "refuses this node: ";
    const auto advise = [&](const std::string& fact, const std::string& for_node) {
        return who + with_advice(fact, for_node, r.cause, advice);
    };
    switch (r.cause) {
        case RefusalCause::wrong_version:
            if (own.overlaps(r.versions()))
                return who + fmt::format(
                                 "its cluster is at version {}, but this node supports {}; install "
                                 "a newer release on this node",
                                 r.spoken, to_text(own));
            return who +
                   fmt::format("it supports cluster version {}, but this node supports {}; {}",
                               to_text(r.versions()), to_text(own), kNoCommonVersion);
        case RefusalCause::wrong_cluster:
            if (const auto cause = explain_other_cluster(r.cluster, cluster)) return who + *cause;
            return advise(
                fmt::format("it belongs to cluster \"{}\", but this node belongs to \"{}\"",
                            r.cluster, cluster),
                "; check --cluster and the addresses in --peers");
        case RefusalCause::wrong_receiver:
            return advise(
                fmt::format("it is node {}", r.by.value),
                fmt::format("; list its address under node {} in --peers, or check its --id",
                            r.by.value));
        case RefusalCause::unknown_sender:
            return advise(
                fmt::format("node {} is not a member of its cluster", self.value),
                "; all nodes need the same --peers, and a new node must be added with --join");
        case RefusalCause::duplicate_id:
            return advise(fmt::format("another process with node ID {} is already running in this "
                                      "cluster, so this process has a copy of its data",
                                      self.value),
                          " or the wrong --id; stop this process. An additional node needs an "
                          "empty data directory, --join and a new --id");
        case RefusalCause::removed:
            return advise(fmt::format("node {} was removed from the cluster", self.value),
                          "; stop it and move its data away");
        case RefusalCause::another_formation:
            return advise(
                fmt::format("it belongs to the cluster with ID {}, but this node's data belongs to "
                            "a different cluster",
                            id_text(r.formed)),
                " that was formed from the same --peers. Stop the nodes whose data you do not "
                "need, move that data away, and rebuild them: raftbus repair DIR --node N");
        case RefusalCause::another_disk:
            return advise(
                fmt::format("it has a different data directory on record for node {}; this "
                            "directory is new or belongs to another node",
                            self.value),
                fmt::format(". Restore the original directory, or stop this node and run raftbus "
                            "repair DIR --node {} --force, or start it with --join and a new --id",
                            self.value));
    }
    return who;
}

std::string tell_refusing(RefusalCause cause, const Preamble& sender, NodeId self,
                          const Versions& own, std::uint32_t spoken, const PeerAdvice& advice) {
    const auto advise = [&](const std::string& fact, const std::string& for_node) {
        return with_advice(fact, for_node, cause, advice);
    };
    switch (cause) {
        case RefusalCause::wrong_version:
            if (own.overlaps(sender.versions()))
                return fmt::format(
                    "refused node {}, which supports cluster version {}: the cluster is at version "
                    "{}; install a newer release on that node",
                    sender.from.value, to_text(sender.versions()), spoken);
            return fmt::format(
                "refused node {}, which supports cluster version {}: this node supports {}; {}",
                sender.from.value, to_text(sender.versions()), to_text(own), kNoCommonVersion);
        case RefusalCause::wrong_cluster:
            // Only the refused member learns both names, which show a restore or a switch.
            return fmt::format("refused node {} of another cluster{}", sender.from.value,
                               advice.other_cluster);
        case RefusalCause::wrong_receiver:
            return advise(
                fmt::format("refused node {}: it connected to this node, {}, but expected node {}",
                            sender.from.value, self.value, sender.to.value),
                "; compare --peers and --id");
        case RefusalCause::unknown_sender:
            return advise(
                fmt::format("refused node {}: it is not a known member", sender.from.value),
                "; all nodes need the same --peers, and a new node must be added with --join");
        case RefusalCause::duplicate_id:
            return advise(
                fmt::format(
                    "two processes are running with node ID {}, and the later one is refused",
                    sender.from.value),
                "; stop it, or give it an empty data directory, --join and a new --id");
        case RefusalCause::removed:
            return fmt::format("refused node {}: it was removed from the cluster",
                               sender.from.value);
        case RefusalCause::another_formation:
            return advise(fmt::format("refused node {}: its data belongs to the cluster with ID "
                                      "{}, a different cluster",
                                      sender.from.value, id_text(sender.formed)),
                          " that was formed from the same --peers. If you do not need that data, "
                          "stop the node and run raftbus repair --force on its directory");
        case RefusalCause::another_disk:
            return advise(fmt::format("refused node {}: its data directory {} is not the one on "
                                      "record, so it was emptied or replaced",
                                      sender.from.value, id_text(sender.disk)),
                          fmt::format(". Restore the original directory, or rebuild the node: "
                                      "raftbus repair DIR --node {} --force",
                                      sender.from.value));
    }
    return {};
}

}  // namespace raftbus
