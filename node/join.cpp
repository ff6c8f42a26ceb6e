// SPDX-License-Identifier: MPL-2.0
#include "node/join.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/os/this_process.hpp"
#include "base/program/ids.hpp"
#include "clients/cpp/blocking/client.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "clients/cpp/core/user_files.hpp"
#include "messages/peers/machine_cluster.hpp"
#include "messages/protocol/field.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus::node {
namespace {

using namespace std::chrono_literals;

constexpr auto kJoinPatience = 10s;

class Joining {
public:
    Joining(Disk& disk, const NodeSettings& settings, const std::optional<Identity>& begun,
            spdlog::logger& log)
        : disk_(disk),
          settings_(settings),
          begun_(begun),
          log_(log),
          client_({settings.join}, kJoinPatience,
                  settings.keys.empty()
                      ? auth::ClientKey()
                      : or_refuse(client_key_for(settings.join_key, environment_variable,
                                                 settings.join))),
          self_{settings.id, false, settings.peer, reachable(settings.client, settings.peer)} {}

    Identity run() {
        Identity identity{cluster(), settings_.id, members(), true};
        identity.disk = begun_ && begun_->disk ? begun_->disk : draw_id();
        identity.members.push_back(self_);
        save(identity);
        // If the node was added by hand, as a voter or a learner, that is kept.
        const Value reply = awaited_ ? ask(client::Members{}, blocking::Effect::reads) : add();
        identity.members.clear();
        for (const Value& member : reply[Field::members].list())
            identity.members.push_back(member_from(member));
        identity.joining = false;
        save(identity);
        log_.info("node {} joined cluster \"{}\" as a learner{}", settings_.id.value,
                  identity.cluster,
                  settings_.learner ? "" : ", and becomes a voter once it has caught up");
        return identity;
    }

private:
    [[noreturn]] void fail(Exit exit, const std::string& what, std::string next) const {
        throw Failure(exit,
                      fmt::format("node {} cannot join at {}: {}", settings_.id.value,
                                  short_form(settings_.join), what),
                      std::move(next));
    }

    Value ask(NativeRequest request, blocking::Effect effect) {
        try {
            return client_.call(std::move(request), effect).body;
        } catch (const Failure& failure) {
            if (failure.exit == Exit::interrupted || failure.exit == Exit::terminated) throw;
            if (failure.exit == Exit::unauthorized)
                fail(failure.exit, failure.what(),
                     "to join a secured cluster, pass --keys with a key file from raftbus keys "
                     "add, and --key-file with an operator's key file");
            fail(failure.exit, failure.what(),
                 "--join needs the client address of a running node; retry with the same command "
                 "line");
        }
    }

    std::string cluster() {
        const Value status = ask(client::Status{}, blocking::Effect::reads);
        if (client::error_in(status) == client::ErrorCode::unauthorized)
            fail(Exit::unauthorized, std::string(status[Field::message].text()), "");
        const std::string cluster(status[Field::cluster_name].text());
        formed_ = status[Field::cluster].text() != cluster;
        if (!status[Field::ok].is_true() || cluster.empty())
            fail(Exit::refused, "that is not a raftbus node", "give the client address of a node");
        if (machine_of_cluster(cluster) != settings_.machine_name())
            fail(Exit::refused,
                 fmt::format("it runs {}, but this program has {}",
                             machine_text(machine_of_cluster(cluster)),
                             machine_text(settings_.machine_name())),
                 "join with the cluster's own program");
        if (settings_.cluster && *settings_.cluster != cluster)
            fail(Exit::refused, fmt::format("it belongs to cluster \"{}\"", cluster),
                 "correct or omit --cluster");
        if (begun_ && begun_->cluster != cluster)
            fail(Exit::refused,
                 fmt::format("it belongs to cluster \"{}\", but {} belongs to \"{}\"", cluster,
                             settings_.data, begun_->cluster),
                 "use an empty --data directory");
        return cluster;
    }

    std::vector<Member> members() {
        const Value reply = ask(client::Members{}, blocking::Effect::reads);
        std::vector<Member> members;
        for (const Value& item : reply[Field::members].list()) {
            Member member = member_from(item);
            // Added by hand and never heard: no node relies on anything that it said.
            const bool awaited = formed_ && !item[Field::bound].is_true();
            if (member.node != settings_.id) {
                members.push_back(std::move(member));
            } else if (awaited && member.peer == self_.peer) {
                awaited_ = item[Field::client].text() == self_.client;
            } else if (!begun_ || member.peer != self_.peer) {
                fail(Exit::refused,
                     fmt::format("ID {} is taken by the node at {}", settings_.id.value,
                                 short_form(member.peer)),
                     "choose another --id; a node that has lost its data also needs a new ID to "
                     "join");
            }
        }
        return members;
    }

    Member member_from(const Value& item) const {
        Member member{NodeId(static_cast<std::uint32_t>(item[Field::node].number())),
                      item[Field::kind].text() == "voter", std::string(item[Field::peer].text())};
        if (!member.node || !endpoint_fault(member.peer).empty())
            fail(Exit::refused, "its list of members is malformed",
                 "use the same release on all nodes");
        return member;
    }

    Value add() {
        const Value reply = ask(client::Add{.node = settings_.id,
                                            .peer = self_.peer,
                                            .client = self_.client,
                                            .learner = settings_.learner},
                                blocking::Effect::writes);
        if (reply[Field::ok].is_true()) return reply;
        const std::string message(reply[Field::message].text());
        if (reply[Field::executed].text() != "no")
            fail(Exit::unknown, message, "retry with the same command line");
        if (!begun_) forget_identity(disk_);
        fail(blocking::exit_of(reply), message, "");
    }

    void save(Identity& identity) {
        std::ranges::sort(identity.members, {}, &Member::node);
        expect_saved(save_identity(disk_, identity), settings_.data);
    }

    Disk& disk_;
    const NodeSettings& settings_;
    const std::optional<Identity>& begun_;
    spdlog::logger& log_;
    blocking::Client client_;
    const Member self_;
    bool formed_ = false;   // the cluster knows its members by their data directories
    bool awaited_ = false;  // this node is already a member, and was never heard
};

}  // namespace

void expect_saved(bool saved, const std::string& directory) {
    if (!saved)
        throw Failure(Exit::refused, "not enough disk space for " + directory, "free some space");
}

Identity join_cluster(Disk& disk, const NodeSettings& settings,
                      const std::optional<Identity>& begun, spdlog::logger& log) {
    return Joining(disk, settings, begun, log).run();
}

}  // namespace raftbus::node
