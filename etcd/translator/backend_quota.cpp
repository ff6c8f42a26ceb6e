// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/backend_quota.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "etcd/translator/failures.hpp"
#include "etcd/translator/translator.hpp"
#include "messages/raft/alarms.hpp"

namespace raftbus::etcd {
namespace {

bool has_operators_quota(const ValueView& reply) {
    return std::ranges::any_of(reply[Field::quotas].list(), [](const ValueView& quota) {
        return quota[Field::prefix].text().empty() && !quota[Field::backend].is_true();
    });
}

bool has_alarm_of(AlarmCause cause, const ValueView& status) {
    return std::ranges::any_of(status[Field::alarms].list(), [cause](const ValueView& alarm) {
        return alarm[Field::cause].text() == name_of_cause(cause);
    });
}

std::string alarm_text(const BackendQuota::State& state) {
    if (!state.alarm()) return "the alarm NOSPACE has ended";
    if (state.by_hand)
        return "a client has raised the alarm NOSPACE; end it with etcdctl alarm disarm";
    return fmt::format(
        "alarm NOSPACE: the keys and values have {} bytes, and a write has exceeded the quota of "
        "{}; delete keys, or raise --quota-backend-bytes",
        state.bytes, state.bytes_max);
}

BackendQuota::Outcome outcome_of(const ValueView& reply) {
    if (succeeded(reply)) return {};
    const std::string cause =
        fmt::format("cannot apply --quota-backend-bytes: {}", reply[Field::message].text());
    // The cluster has its maximum number of quotas, which is no reason to stay unhealthy.
    if (failed_with(reply, ErrorCode::quota_exceeded)) return {.warning = cause};
    return {.done = false, .warning = cause + "; trying again"};
}

}  // namespace

// ---- the native quota

void BackendQuota::read(OnReply on_failure, std::function<void(bool of_operator)> then) {
    auto on_reply = [this, on_failure = std::move(on_failure),
                     then = std::move(then)](const ValueView& reply) {
        if (!succeeded(reply)) return on_failure(reply);
        const bool of_operator = has_operators_quota(reply);
        translator_.view().with_status([on_failure, then, of_operator](const ValueView& status) {
            succeeded(status) ? then(of_operator) : on_failure(status);
        });
    };
    translator_.native().send({}, client::ListQuotas{}, std::move(on_reply));
}

void BackendQuota::write(std::uint64_t bytes_max, OnReply then) {
    CHECK(bytes_max <= kBytesMax);
    const client::SetQuota request{
        .bytes_max = bytes_max, .action = QuotaAction::set_backend, .node = NodeId(node_)};
    translator_.native().send({}, request, std::move(then));
}

void BackendQuota::remove(OnReply then) {
    translator_.native().send({}, client::SetQuota{.prefix = ""}, std::move(then));
}

void BackendQuota::take(const ValueView& status) {
    if (!succeeded(status)) return;
    const ValueView& quota = status[Field::backend_quota];
    const State state{.bytes_max = quota[Field::bytes_max].number(),
                      .bytes = quota[Field::bytes].number(),
                      .exists = !quota.empty(),
                      .exceeded = has_alarm_of(AlarmCause::quota, status),
                      .by_hand = has_alarm_of(AlarmCause::manual, status)};
    if (warn_ && state.alarm() != state_.alarm()) warn_(alarm_text(state));
    state_ = state;
    node_ = status[Field::node].number();
    translator_.meters().quota_bytes = state.bytes_max;
    translator_.meters().live_bytes = state.bytes;
}

void BackendQuota::refresh(Then then) {
    if (flag_bytes_ == 0 && !state_.exists) return then();
    translator_.view().with_status([then = std::move(then)](const ValueView&) { then(); });
}

// ---- the flag

void BackendQuota::apply_flag(std::uint64_t bytes_max, OnOutcome then) {
    flag_bytes_ = bytes_max;
    const auto report = [then](const ValueView& reply) { then(outcome_of(reply)); };
    read(report, [this, bytes_max, then = std::move(then)](bool of_operator) {
        const auto report_change = [then, bytes_max,
                                    before = state_.bytes_max](const ValueView& last) {
            if (!succeeded(last) || before == 0) return then(outcome_of(last));
            then({.warning =
                      fmt::format("this member has changed the cluster's quota from {} bytes to "
                                  "{}; give all members the same --quota-backend-bytes",
                                  before, bytes_max > 0 ? std::to_string(bytes_max) : "none")});
        };
        if (bytes_max == 0 && !state_.exists) return then({});
        if (bytes_max == 0) {
            remove(report_change);
        } else if (of_operator) {
            then({.warning = "--quota-backend-bytes has no effect, because raftbus quota has set "
                             "another quota on all keys; remove that quota, and restart a member"});
        } else if (state_.bytes_max == bytes_max) {
            then({});
        } else if (state_.bytes_max > 0) {
            write(bytes_max, report_change);
        } else if (state_.exists) {
            limit_first(state_.bytes, then);
        } else {
            // A quota without a limit on bytes measures the store, and refuses no write.
            write(0, [this, then](const ValueView& measured) {
                if (!succeeded(measured)) return then(outcome_of(measured));
                limit_first(measured[Field::bytes].number(), then);
            });
        }
    });
}

// Earlier releases ignore the flag, and an upgrade must not stop the writes of their clusters.
void BackendQuota::limit_first(std::uint64_t bytes, const OnOutcome& then) {
    if (bytes <= flag_bytes_)
        return write(flag_bytes_, [then](const ValueView& reply) { then(outcome_of(reply)); });
    then({.warning = fmt::format(
              "--quota-backend-bytes {} is not enforced, because the keys and values already have "
              "{} bytes; raise the quota or delete keys, and restart a member",
              flag_bytes_, bytes)});
}

// ---- the alarm

void BackendQuota::raise_by_hand(std::uint64_t member, const OnReply& then) {
    const client::SetQuota request{.action = QuotaAction::raise_alarm, .node = NodeId(member)};
    translator_.native().send({}, request, then);
}

// Each write follows a linearizable read, so that it does not restore an earlier limit.
void BackendQuota::disarm(const OnReply& then) {
    read(then, [this, then](bool) {
        if (!state_.alarm()) return translator_.view().with_status(then);
        const auto end_alarm = [this, then] {
            translator_.native().send({}, client::SetQuota{.action = QuotaAction::disarm}, then);
        };
        if (!state_.exists || state_.bytes_max > 0) return end_alarm();
        restore_limit([then, end_alarm](const ValueView& reply) {
            succeeded(reply) ? end_alarm() : then(reply);
        });
    });
}

// In old data, the mark of a manual alarm has overwritten the limit. As at a start, the flag does
// not begin to limit a store that has outgrown it.
void BackendQuota::restore_limit(OnReply then) {
    if (flag_bytes_ == 0) return remove(std::move(then));
    write(state_.bytes > flag_bytes_ ? 0 : flag_bytes_, std::move(then));
}

}  // namespace raftbus::etcd
