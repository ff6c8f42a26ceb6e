// SPDX-License-Identifier: MPL-2.0
// repair: prepares a node whose data is damaged or lost to be rebuilt by its peers.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <chrono>
#include <ctime>
#include <filesystem>

#include "base/program/display.hpp"
#include "base/program/ids.hpp"
#include "cli/maintenance/offline.hpp"
#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "clients/cpp/blocking/client.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "etcd/member/damaged_member.hpp"
#include "messages/protocol/field.hpp"
#include "messages/text.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/kv/rocksdb/snapshot_files.hpp"
#include "storage/log/divergence_mark.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;
namespace fs = std::filesystem;

// The steps, in order. Each can be repeated. At no point can a node start on the directory as if
// nothing had happened.
class Repair {
public:
    Repair(Session& session, std::string directory)
        : session_(session), client_(*session.client), directory_(std::move(directory)) {}

    Exit run() {
        const bool dry_run = session_.options.on("dry-run");
        look();
        ask_cluster();
        if (dry_run) return tell_plan();
        lock_ = or_refuse(open_posix_disk(directory_));
        demote();
        prove();
        mark();
        move_aside();
        session_.runner.note_change();
        tell();
        return Exit::done;
    }

private:
    // ---- what there is

    void look() {
        std::error_code error;
        if (!fs::is_directory(directory_, error)) {
            if (!session_.options.given("node"))
                throw Failure(Exit::refused, "there is no directory " + directory_,
                              "pass the node's data directory; if the directory is lost, also pass "
                              "the node's ID with --node");
            return;
        }
        const auto disk = or_refuse(open_disk_to_read(directory_));
        found_ = inspect(*disk, directory_, [](auto, auto, auto) {});
        if (found_.empty()) return;
        if (found_.newer_format) {
            if (session_.options.on("force")) return;
            throw Failure(Exit::refused, *found_.newer_format,
                          "use --force to rebuild the node from its peers anyway");
        }
        if (session_.output.format != Format::json)
            print_inspection(session_.output, directory_, found_);
        if (!found_.sound() || session_.options.on("force")) return;
        const bool rebuilding = found_.identity && found_.identity->rejoin_at;
        throw Failure(Exit::refused,
                      rebuilding && !found_.state
                          ? "the directory is already repaired: start the node"
                          : "nothing is damaged: start the node",
                      "use --force to rebuild the node from its peers anyway");
    }

    // ---- the cluster

    void ask_cluster() {
        const Value status = client_.ask(client::Status{});
        cluster_ = status[Field::cluster_name].text();
        node_ = node_to_repair();
        if (found_.identity && found_.identity->cluster != cluster_)
            throw Failure(Exit::refused,
                          fmt::format("{} belongs to cluster {}, but the node at {} belongs to {}",
                                      directory_, in_quotes(found_.identity->cluster),
                                      short_form(client_.preferred()), in_quotes(cluster_)),
                          "pass the --endpoints of the correct cluster");
        members_ = client_.ask(client::Members{});
        const Value& self = member(node_);
        if (self.empty())
            throw Failure(Exit::refused,
                          fmt::format("node {} is not a member of cluster {}", node_.value,
                                      in_quotes(cluster_)),
                          "the ID of a removed node cannot be reused: empty the directory, and "
                          "start a node with --join and a new --id");
        refuse_if_it_runs(std::string(self[Field::client].text()));
        if (only_voter())
            throw Failure(
                Exit::refused,
                fmt::format("node {} is the only voter, so no other node has a copy of its data",
                            node_.value),
                !found_.sound() && found_.keys_intact()
                    ? "start the node: it gives up the damaged part of its history"
                    : "restore a backup into a new cluster, which loses all later writes; `raftbus "
                      "check` shows what can still be read");
        learner_ = self[Field::kind].text() == "learner" && !self[Field::promote].is_true();
        confirm_majority();
    }

    NodeId node_to_repair() const {
        const auto given = session_.options.number("node");
        if (!found_.identity) {
            if (!given || *given == 0)
                throw Failure(Exit::refused, directory_ + " does not identify its node",
                              "pass the node's ID with --node");
            return NodeId(static_cast<std::uint32_t>(*given));
        }
        if (given && *given != found_.identity->node.value)
            throw Failure(Exit::refused,
                          fmt::format("{} belongs to node {}, but --node is {}", directory_,
                                      found_.identity->node.value, *given));
        return found_.identity->node;
    }

    const Value& member(NodeId node) const {
        static const Value none;
        for (const Value& member : members_[Field::members].list())
            if (member[Field::node].number() == node.value) return member;
        return none;
    }

    bool only_voter() const {
        for (const Value& member : members_[Field::members].list())
            if (member[Field::kind].text() == "voter" &&
                member[Field::node].number() != node_.value)
                return false;
        return true;
    }

    void refuse_if_it_runs(const std::string& client) {
        if (client.empty()) return;
        const blocking::Answer answer =
            client_.ask_each({client}, client::Status{}, std::min<Duration>(1s, client_.timeout()))
                .front();
        if (!answer.reply || answer.reply->body[Field::node].number() != node_.value) return;
        throw Failure(
            Exit::refused,
            fmt::format("node {} is still running at {}", node_.value, short_form(client)),
            "stop it first, and make sure that this is its data directory");
    }

    void confirm_majority() {
        const blocking::Reply reply = client_.call(client::Heartbeat{}, blocking::Effect::reads);
        if (reply.ok()) return;
        throw Failure(
            Exit::not_executed,
            fmt::format("{}: no quorum of voters responds, and rebuilding a node requires a quorum",
                        reply.error_name()),
            "start the other nodes; if the quorum is lost permanently, see `raftbus recover`");
    }

    // ---- the steps

    void demote() {
        members_ = client_.ask(client::Demote{.node = node_, .learner = learner_, .disk = disk_},
                               blocking::Effect::writes);
        session_.output.note(fmt::format("node {} is temporarily a learner", node_.value));
    }

    // Commits a write without the node, which is down. Before the node counts again, its log must
    // reach that entry, in a later term than any in which it may have voted or acknowledged
    // anything.
    void prove() {
        rejoin_at_ = LogIndex(
            client_.ask(client::NoOp{}, blocking::Effect::writes_once)[Field::revision].number());
        const Value beat = client_.ask(client::Heartbeat{});
        rejoin_term_ = Term(beat[Field::term].number()).next();
        // Begins that term now, so that the node's start does not disturb the leader.
        for (const Value& member : members_[Field::members].list()) {
            const std::uint64_t other = member[Field::node].number();
            if (member[Field::kind].text() != "voter" || other == beat[Field::leader].number())
                continue;
            if (client_.call(client::Elect{NodeId(other)}, blocking::Effect::writes).ok()) return;
        }
    }

    // From now on the node counts as one that has lost its data, whatever happens to the files.
    void mark() {
        Identity identity{cluster_, node_, {}};
        for (const Value& member : members_[Field::members].list())
            identity.members.push_back(
                {NodeId(static_cast<std::uint32_t>(member[Field::node].number())),
                 member[Field::kind].text() == "voter",
                 std::string(member[Field::peer].text()),
                 {}});
        identity.rejoin_at = rejoin_at_;
        identity.rejoin_term = rejoin_term_;
        identity.disk = disk_;
        if (!save_identity(*lock_, identity))
            throw Failure(Exit::refused, "not enough disk space to write the identity file",
                          "free some space, and try again");
    }

    void move_aside() {
        aside_ = fresh_name();
        fs::create_directory(aside_);
        std::vector<fs::path> paths;
        for (const auto& entry : fs::directory_iterator(directory_)) {
            const std::string name = entry.path().filename().string();
            if (name.starts_with("seg-") || name.starts_with("val-") || name.starts_with("state") ||
                name == kDivergenceFile)
                paths.push_back(entry.path());
        }
        for (const fs::path& path : paths)
            move_directory(path.string(), aside_ + "/" + path.filename().string());
        if (paths.empty()) {
            fs::remove(aside_);
            aside_.clear();
        }
        sync_directory(directory_);
    }

    std::string fresh_name() const {
        const std::string name =
            fmt::format("{}/damaged-{:%Y%m%d-%H%M%S}", directory_, fmt::gmtime(std::time(nullptr)));
        std::string path = name;
        for (int n = 2; fs::exists(path); ++n) path = fmt::format("{}-{}", name, n);
        return path;
    }

    // ---- what is said

    Exit tell_plan() const {
        session_.output.out << fmt::format(
            "planned changes:\n"
            "  the cluster makes node {0} a learner, and commits a write without it\n"
            "  {1} is marked so that node {0} does not vote until its log contains that write\n"
            "  its log and state are moved to {1}/damaged-…\n"
            "Then start the node: it copies the data from its peers and becomes a voter again.\n",
            node_.value, directory_);
        return Exit::done;
    }

    void tell() const {
        const std::string moved = aside_.empty() ? "there were no files to move"
                                                 : fmt::format("the old files are in {}", aside_);
        print_record(session_.output,
                     {{"node", std::uint64_t(node_.value)},
                      {"rejoin_at", rejoin_at_.value},
                      {"rejoin_term", rejoin_term_.value},
                      {"moved_to", aside_}},
                     fmt::format("repaired: {}. Start node {} now: it copies the data from its "
                                 "peers, and votes again once it has caught up",
                                 moved, node_.value));
        if (session_.client->key())
            session_.output.note(
                "before you start the node, update its key file: raftbus keys refresh --node-file "
                "FILE");
    }

    Session& session_;
    blocking::Client& client_;
    const std::string directory_;
    Inspection found_;
    std::string cluster_;
    NodeId node_;
    Value members_;
    bool learner_ = false;  // it was one before, and stays one
    std::unique_ptr<Disk> lock_;
    LogIndex rejoin_at_;
    Term rejoin_term_;
    const std::uint64_t disk_ = draw_id();  // the directory's new id
    std::string aside_;
};

Exit run_repair(Session& session) {
    refuse_member_directory(session.options.words[0], etcd::member::damaged_member_advice());
    const OwnerKept kept(session.options.words[0]);
    try {
        return Repair(session, session.options.words[0]).run();
    } catch (const DiskFailed& failed) {
        throw Failure(Exit::refused, failed.what(),
                      "the disk has failed; check it before you retry");
    } catch (const fs::filesystem_error& failed) {
        throw Failure(Exit::refused, failed.what(), "fix this, and try again");
    }
}

}  // namespace

Verb repair_verb() {
    return {
        .name = "repair",
        .group = "Maintenance",
        .synopsis = "DIR",
        .summary = "prepare a node with damaged or lost data to be rebuilt from its peers",
        .details =
            "The node must be stopped, and a quorum of the other voters must be running. The "
            "command demotes the node to a learner and moves the contents of its data directory to "
            "DIR/damaged-DATE. When you start the node, it copies the data from its peers, and "
            "becomes a voter again once it has caught up. The node keeps its ID. If the repair is "
            "interrupted, run it again. A cluster's only voter cannot be rebuilt: see raftbus "
            "recover and raftbus restore.",
        .options =
            {{.name = "force", .help = "repair the node even if nothing is damaged"},
             {.name = "dry-run", .help = "show the steps without changing anything"},
             {.name = "node",
              .value = "N",
              .help = "ID of the node, if the directory is empty or its identity file is damaged"}},
        .examples = {{{"raftbus repair ./raftbus-data/n1 -e 10.0.0.2:7238",
                       "repair n1, contacting the cluster at this address"},
                      {"raftbus repair n1 --dry-run", "show the damage and the planned steps"},
                      {"raftbus repair n1 --node 1", "rebuild node 1, whose directory is empty"}}},
        .words_min = 1,
        .words_max = 1,
        .in_shell = false,
        .run = run_repair};
}

}  // namespace raftbus::cli
