// SPDX-License-Identifier: MPL-2.0
// recover: one survivor continues alone when the majority of the voters is lost for good.
#include <fmt/format.h>

#include "base/os/clock.hpp"
#include "base/program/ids.hpp"
#include "cli/maintenance/offline.hpp"
#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "etcd/member/damaged_member.hpp"
#include "messages/peers/member_advice.hpp"
#include "messages/text.hpp"
#include "storage/log/own_address.hpp"
#include "storage/sole_survivor.hpp"

namespace raftbus::cli {
namespace {

std::string removed_text(const SoleSurvivor& plan) {
    std::string text;
    for (const NodeId node : plan.configuration.removed)
        text += (text.empty() ? "" : ", ") + to_text(node);
    return text.empty() ? "none" : text;
}

Value::Map record(const Inspection& found, const SoleSurvivor& plan, bool done) {
    Value::List removed;
    for (const NodeId node : plan.configuration.removed)
        removed.emplace_back(std::uint64_t{node.value});
    return {{"node", std::uint64_t(found.identity->node.value)},
            {"done", done},
            {"last", found.log->last.index.value},
            {"last_term", found.log->last.term.value},
            {"certain", found.state ? found.state->applied.index.value : 0},
            {"index", plan.index.value},
            {"term", plan.term.value},
            {"peer", plan.configuration.members.front().peer},
            {"removed", removed}};
}

// The addresses given with --peer and --client; empty: as the survivor's log has them.
struct NewAddress {
    std::string peer;
    std::string client;
};

std::string endpoint_from(const Options& options, std::string_view name) {
    const Setting* setting = options.find(name);
    if (setting == nullptr) return {};
    return reachable_of(*setting,
                        fmt::format("use an address such as --{} tcp://10.0.0.5:7239", name));
}

NewAddress new_address(const Options& options) {
    const NewAddress address{endpoint_from(options, "peer"), endpoint_from(options, "client")};
    if (!address.peer.empty() && address.peer == address.client)
        refuse("--client", address.client, "is the same address as --peer",
               "use a different port for each");
    return address;
}

void move_survivor(SoleSurvivor& plan, const NewAddress& address) {
    Member& survivor = plan.configuration.members.front();
    if (!address.peer.empty()) survivor.peer = address.peer;
    if (!address.client.empty()) survivor.client = address.client;
}

// From its next start the node listens there, whatever its command line said before.
void remember(Disk& disk, const Inspection& found, const NewAddress& address) {
    if (address.peer.empty()) return;
    OwnAddress own = load_own_address(disk);
    if (own.at.empty())
        for (const Member& member : found.identity->members)
            if (member.node == found.identity->node) own.listed = member.peer;
    own.at = address.peer;
    own.news = false;
    if (!save_own_address(disk, own))
        throw Failure(Exit::refused, "not enough disk space to store the new address",
                      "free some space, and start the node with --peer " + address.peer);
}

void tell_plan(const Output& output, const Inspection& found, const SoleSurvivor& plan) {
    const std::uint64_t certain = found.state ? found.state->applied.index.value : 0;
    const std::uint64_t last = plan.end.value;
    output.out << fmt::format(
        "planned changes:\n"
        "  node {0} becomes the only voter of its cluster, with entry {1} of term {2}\n"
        "  removed permanently, and rejected if they return: {3}\n"
        "  other nodes reach node {0} at {6}\n"
        "consequences:\n"
        "  entries up to {4} are committed and already in the state\n"
        "  {5}\n"
        "  acknowledged writes that this node never received are lost. Run raftbus check on all\n"
        "  surviving nodes, and choose the one whose last entry has the highest term;\n"
        "  if the terms are equal, choose the longest log\n"
        "  new revisions are much higher than all earlier ones. Client sessions and watches end\n"
        "  with an error that reports the recovery, and locks are lost. Running clients\n"
        "  continue if this node is one of their endpoints\n"
        "  in a secured cluster, all users except admins are suspended until raftbus keys resume.\n"
        "  An admin whose revocation this node missed becomes an admin again\n"
        "Nothing was changed. Repeat the command with --yes to perform the recovery.\n",
        found.identity->node.value, plan.index.value, plan.term.value, removed_text(plan), certain,
        last > certain ? fmt::format("entries {} to {} may or may not have been committed; they "
                                     "are kept and will be applied",
                                     certain + 1, last)
                       : std::string("the log has no later entries"),
        plan.configuration.members.front().peer);
}

void refuse_damaged(const Inspection& found) {
    if (!found.keys_intact())
        throw Failure(Exit::refused, "cannot recover the cluster from damaged data",
                      "choose another surviving node, or restore a backup into a new cluster, "
                      "which loses all later writes");
}

Exit run_recover(Session& session) {
    const std::string& directory = session.options.words[0];
    refuse_member_directory(directory, "start the member with --force-new-cluster");
    const bool yes = session.options.on("yes");
    const OwnerKept kept(directory);
    const NewAddress address = new_address(session.options);
    try {
        auto disk = open_existing(directory, Access::read);
        Inspection found = inspect_directory(session, *disk, directory);
        if (session.output.format != Format::json)
            print_inspection(session.output, directory, found);
        refuse_damaged(found);
        if (yes) {
            // A node may have written to it before it is locked for good, so it is read again.
            disk.reset();
            disk = open_existing(directory, Access::write);
            found = inspect_directory(session, *disk, directory);
            refuse_damaged(found);
        }

        SoleSurvivor plan = or_refuse(plan_sole_survivor(found, draw_id(), wall_now()));
        move_survivor(plan, address);
        if (yes) {
            or_refuse(become_sole_survivor(*disk, found, plan));
            session.runner.note_change();
            remember(*disk, found, address);
        }
        if (session.output.format == Format::json) {
            print_json(session.output, record(found, plan, yes));
        } else if (yes && etcd::member::is_member_directory(directory + "/..")) {
            session.output.out << "done: this member is the only voter. Remove --force-new-cluster "
                                  "from its flags. For each other member, "
                               << add_member_advice() << ".\n";
        } else if (yes) {
            session.output.out << fmt::format(
                "done: node {} is the only voter. Start it, then add nodes with --join and IDs "
                "that were never used.\n"
                "Removed nodes: {}. Empty their data directories before you reuse them.\n"
                "In a secured cluster, check raftbus keys list, and repeat any revocation that "
                "this "
                "node missed. Then run raftbus keys resume --all, and add the nodes with raftbus "
                "members invite.\n",
                found.identity->node.value, removed_text(plan));
        } else {
            tell_plan(session.output, found, plan);
        }
        return Exit::done;
    } catch (const DiskFailed& failed) {
        throw Failure(Exit::refused, failed.what(),
                      "the disk has failed; check it before you retry");
    }
}

}  // namespace

Verb recover_verb() {
    return {
        .name = "recover",
        .group = "Maintenance",
        .synopsis = "DIR",
        .summary = "recover from permanent quorum loss, using one surviving node",
        .details =
            "Use this command only as a last resort: acknowledged writes may be lost. DIR is "
            "the data directory of the surviving node with the newest log; that node must be "
            "stopped. Without --yes, nothing is changed. With --yes, the node becomes the only "
            "voter. All other nodes are removed permanently, and are rejected if they return.\n"
            "Afterwards, start the node, and add nodes with --join and new IDs. Other "
            "survivors must also join with a new ID and an empty data directory. The cluster "
            "keeps its name and credentials, but users other than admins are suspended until "
            "raftbus keys resume. If the node has moved, pass its new addresses with --peer "
            "and --client. See docs/operations/recovery.md.",
        .options = {kTextOrJson,
                    kColor,
                    {"yes", "", "perform the recovery instead of only describing it"},
                    {"peer", "ENDPOINT", "this node's new peer address, if it has changed"},
                    {"client", "ENDPOINT", "this node's new client address, if it has changed"}},
        .examples = {{{"raftbus check n1; raftbus check n3",
                       "find the surviving node with the newest log"},
                      {"raftbus recover n1", "preview the recovery"},
                      {"raftbus recover n1 --yes", "perform the recovery"}}},
        .words_min = 1,
        .words_max = 1,
        .speaks_to_cluster = false,
        .in_shell = false,
        .run = run_recover};
}

}  // namespace raftbus::cli
