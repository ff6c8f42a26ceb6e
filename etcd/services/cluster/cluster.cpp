// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/cluster/cluster.hpp"

#include "etcd/services/health.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

// Asks in the name of the user, who must be known.
void with_status(Exchange& exchange, OnReply then) {
    exchange.ask({{"op", "STATUS"}}, [&exchange, then = std::move(then)](const ValueView& status) {
        exchange.translator().on_status(status);
        then(status);
    });
}

}  // namespace

void serve_status(Exchange& exchange, const Empty&) {
    with_status(exchange, [&exchange](const ValueView& status) {
        const auto bytes = static_cast<std::int64_t>(exchange.translator().options().data_bytes());
        StatusResponse response{.header = exchange.header(),
                                .version = {kEtcdVersion},
                                .db_size = bytes,
                                .leader = status["leader"].number(),
                                .raft_index = status["commit"].number(),
                                .raft_term = status["term"].number(),
                                .raft_applied_index = status["applied"].number(),
                                .db_size_in_use = bytes,
                                .is_learner = status["role"].text() == "learner"};
        if (response.leader == 0) response.errors.push_back({no_leader().message});
        for (const AlarmMember& alarm : alarms_in(status))
            response.errors.push_back(
                {"memberID:" + std::to_string(alarm.member_id) +
                 " alarm:" + std::string(names_of(alarm.alarm).at(std::size_t(alarm.alarm)))});
        exchange.reply(response);
    });
}

void serve_alarm(Exchange& exchange, const AlarmRequest& request) {
    if (request.action == AlarmAction::activate)
        return exchange.finish(
            own_error(Code::unimplemented,
                      "an alarm cannot be raised by hand: to limit writes, use raftbus quota"));
    if (request.action == AlarmAction::deactivate)
        return exchange.reply(AlarmResponse{exchange.header()});
    with_status(exchange, [&exchange](const ValueView& status) {
        exchange.reply(AlarmResponse{exchange.header(), alarms_in(status)});
    });
}

void serve_defragment(Exchange& exchange, const Empty&) {
    exchange.reply(HeaderResponse{exchange.header()});
}

void serve_move_leader(Exchange& exchange, const MoveLeaderRequest& request) {
    exchange.try_to({{"op", "ELECT"}, {"node", request.target_id}}, [&exchange, request](
                                                                        const ValueView& reply) {
        if (failed_with(reply, "BAD_REQUEST"))
            return exchange.finish(etcd_error(Code::failed_precondition, "bad leader transferee"));
        if (!succeeded(reply)) return exchange.finish(status_of(reply));
        if (reply["leader"].number() != request.target_id)
            return exchange.finish(etcd_error(Code::unavailable, "leader changed"));
        exchange.reply(HeaderResponse{exchange.header()});
    });
}

void serve_version(Exchange& exchange, const Empty&) {
    exchange.reply(VersionPage{{kEtcdVersion}, {kEtcdVersion}});
}

}  // namespace raftbus::etcd
