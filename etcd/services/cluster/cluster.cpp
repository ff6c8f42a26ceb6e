// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/cluster/cluster.hpp"

#include <utility>

#include "etcd/services/cluster/guarded_status.hpp"
#include "etcd/services/health.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

// Status waits at most this long for a restarted node to apply its log, which requires a leader.
constexpr Duration kRecoveryPatience = std::chrono::seconds(3);
constexpr Duration kRecoveryPoll = std::chrono::milliseconds(20);
// A member that cannot catch up within this time lists the alarms that it knows.
constexpr std::uint64_t kAlarmBarrierMs = 200;

// Passes a STATUS reply to `then`, and makes the state of the quota current.
void with_alarms(Exchange& exchange, Audience audience, OnReply then) {
    exchange.with_status([&exchange, audience, then = std::move(then)](const ValueView&) {
        with_guarded_status(exchange, audience, then);
    });
}

// Tools compare these two sizes, and divide by them.
struct DatabaseSize {
    std::uint64_t used = 0, quota = 0;
};
DatabaseSize database_size(Translator& translator, const DiskUsage& disk) {
    if (const BackendQuota::State& quota = translator.quota().state(); quota.bytes_max > 0)
        return {std::max<std::uint64_t>(quota.bytes, 1), quota.bytes_max};
    return {disk.data_bytes, disk.data_bytes + disk.free_bytes};
}

void report_status(Exchange& exchange, const DiskUsage& disk) {
    with_alarms(exchange, Audience::users, [&exchange, disk](const ValueView& status) {
        const DatabaseSize size = database_size(exchange.translator(), disk);
        const auto bytes = static_cast<std::int64_t>(size.used);
        StatusResponse response{.header = exchange.header(),
                                .version = {kEtcdVersion},
                                .db_size = bytes,
                                .leader = status[Field::leader].number(),
                                .raft_index = status[Field::commit].number(),
                                .raft_term = status[Field::term].number(),
                                .raft_applied_index = status[Field::applied].number(),
                                .db_size_in_use = bytes,
                                .is_learner = status[Field::role].text() == "learner",
                                .storage_version = {kEtcdVersion},
                                .db_size_quota = static_cast<std::int64_t>(size.quota),
                                .downgrade_info = DowngradeInfo()};
        if (response.leader == 0) response.errors.push_back({no_leader().message});
        if (response.header.revision == 0)
            response.errors.push_back(
                {"raftbus: the revision is unknown, because the member has not applied its log "
                 "since it started"});
        for (const AlarmMember& alarm : alarms_in(status))
            response.errors.push_back(
                {"memberID:" + std::to_string(alarm.member_id) +
                 " alarm:" + std::string(names_of(alarm.alarm).at(std::size_t(alarm.alarm)))});
        exchange.reply(response);
    });
}

void report_status(Exchange& exchange) {
    const auto report =
        exchange.if_open([&exchange](const DiskUsage& disk) { report_status(exchange, disk); });
    if (!exchange.translator().options().measure_disk(report)) exchange.finish(too_many_requests());
}

// A node that has had no leader for a while is reported at once, because operators ask for its
// status.
void report_status_once_recovered(Exchange& exchange, Moment until) {
    const NodeView& view = exchange.translator().view();
    if (view.recovered() || !exchange.translator().serves() ||
        view.leaderless_for() >= kRecoveryPatience || exchange.translator().now() >= until)
        return report_status(exchange);
    exchange.run_after(kRecoveryPoll, [&exchange, until] {
        exchange.with_status([&exchange, until](const ValueView&) {
            report_status_once_recovered(exchange, until);
        });
    });
}

// Returns a function for the reply to a change, which passes the subsequent status to `then`.
OnReply with_status_after_change(Exchange& exchange, OnReply then) {
    return exchange.if_open([&exchange, then = std::move(then)](const ValueView& reply) {
        if (!succeeded(reply)) return exchange.finish(status_of(reply));
        exchange.with_status([&exchange, then](const ValueView& status) {
            succeeded(status) ? then(status) : exchange.finish(status_of(status));
        });
    });
}

// The response lists the alarms that have ended. A full disk and a damaged state persist.
void disarm(Exchange& exchange, AlarmType type, const ValueView& status) {
    BackendQuota& quota = exchange.translator().quota();
    if (type != AlarmType::no_space || !quota.state().alarm())
        return exchange.reply(AlarmResponse{exchange.header()});
    const auto reply = [&exchange, before = alarms_in(status)](const ValueView& after) {
        AlarmResponse response{exchange.header(), before};
        for (const AlarmMember& remaining : alarms_in(after))
            std::erase(response.alarms, remaining);
        exchange.reply(response);
    };
    quota.disarm(with_status_after_change(exchange, reply));
}

void raise_alarm(Exchange& exchange, const AlarmRequest& request, const ValueView& status) {
    if (request.alarm != AlarmType::no_space || !exchange.translator().options().peer_schemes)
        return exchange.finish(own_error(Code::unimplemented,
                                         "only the alarm NOSPACE of raftbus etcd can be raised by "
                                         "hand: to limit writes, use raftbus quota"));
    const bool names_node = request.member_id > 0 && std::in_range<NodeId::rep>(request.member_id);
    const AlarmMember alarm{names_node ? request.member_id : status[Field::node].number(),
                            request.alarm};
    BackendQuota& quota = exchange.translator().quota();
    const auto reply = [&exchange, alarm](const ValueView&) {
        exchange.reply(AlarmResponse{exchange.header(), {alarm}});
    };
    quota.raise_by_hand(alarm.member_id, with_status_after_change(exchange, reply));
}

void answer_alarm_request(Exchange& exchange, const AlarmRequest& request) {
    const Audience audience = request.action == AlarmAction::get ? Audience::users : Audience::root;
    with_alarms(exchange, audience, [&exchange, request](const ValueView& status) {
        const AlarmType type = request.alarm;
        if (request.action == AlarmAction::activate) return raise_alarm(exchange, request, status);
        if (request.action == AlarmAction::deactivate) return disarm(exchange, type, status);
        std::vector<AlarmMember> alarms = alarms_in(status);
        if (type != AlarmType::none)
            std::erase_if(alarms, [type](const AlarmMember& one) { return one.alarm != type; });
        exchange.reply(AlarmResponse{exchange.header(), std::move(alarms)});
    });
}

RpcStatus bad_transferee() {
    return etcd_error(Code::failed_precondition, "bad leader transferee");
}

void transfer_leadership(Exchange& exchange, std::uint64_t target) {
    if (!std::in_range<NodeId::rep>(target)) return exchange.finish(bad_transferee());
    exchange.try_to(client::Elect{NodeId(target)}, [&exchange, target](const ValueView& reply) {
        if (failed_with(reply, ErrorCode::bad_request)) return exchange.finish(bad_transferee());
        if (!succeeded(reply)) return exchange.finish(status_of(reply));
        if (reply[Field::leader].number() != target)
            return exchange.finish(etcd_error(Code::unavailable, "leader changed"));
        exchange.reply(HeaderResponse{exchange.header()});
    });
}

}  // namespace

void serve_status(Exchange& exchange, const Empty&) {
    const Moment now = exchange.translator().now();
    const Duration left = exchange.deadline() ? *exchange.deadline() - now : Duration::max();
    report_status_once_recovered(exchange, now + std::min(kRecoveryPatience, left / 2));
}

// A client whose write was refused at one member must find the alarm at any other.
void serve_alarm(Exchange& exchange, const AlarmRequest& request) {
    NativeRequest barrier = read_barrier();
    barrier.add(Field::timeout_ms, kAlarmBarrierMs);
    const auto answer = [&exchange, request](const ValueView&) {
        answer_alarm_request(exchange, request);
    };
    exchange.translator().native().send({}, std::move(barrier), exchange.if_open(answer));
}

void serve_defragment(Exchange& exchange, const Empty&) {
    with_guarded_status(exchange, Audience::root, [&exchange](const ValueView&) {
        exchange.reply(HeaderResponse{exchange.header()});
    });
}

void serve_move_leader(Exchange& exchange, const MoveLeaderRequest& request) {
    with_guarded_status(exchange, Audience::root, [&exchange, request](const ValueView& status) {
        if (status[Field::role].text() != "leader")
            return exchange.finish(etcd_error(Code::failed_precondition, "not leader"));
        transfer_leadership(exchange, request.target_id);
    });
}

void serve_version(Exchange& exchange, const Empty&) {
    exchange.reply(VersionPage{{kEtcdVersion}, {kEtcdVersion}});
}

}  // namespace raftbus::etcd
