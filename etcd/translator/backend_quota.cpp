// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/backend_quota.hpp"

#include <fmt/format.h>

#include "etcd/translator/failures.hpp"
#include "etcd/translator/translator.hpp"

namespace raftbus::etcd {
namespace {

// No store has this size, so as State::refused_at it marks an alarm that was raised by hand.
constexpr std::uint64_t kByHand = BackendQuota::kBytesMax;
// Probes wait for the state, and a long deletion can delay it.
constexpr std::uint64_t kRefreshTimeoutMs = 200;
constexpr Duration kCheckAlarmEvery = std::chrono::seconds(1);

const ValueView& quota_on_all_keys(const ValueView& reply) {
    for (const ValueView& quota : reply[Field::quotas].list())
        if (quota[Field::prefix].text().empty()) return quota;
    return ValueView::none();
}

bool is_of_flag(const ValueView& quota) {
    return quota[Field::keys_max].number() >= kFlagQuotaMark;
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
    if (failed_with(reply, "QUOTA_EXCEEDED")) return {.warning = cause};
    return {.done = false, .warning = cause + "; trying again"};
}

}  // namespace

// ---- the native quota

void BackendQuota::read(NativeRequest request, OnReply then) {
    request.add(Field::op, "QUOTAS");
    translator_.native().send(
        {}, std::move(request), [this, then = std::move(then)](const ValueView& reply) {
            if (const ValueView& quota = quota_on_all_keys(reply); is_of_flag(quota))
                take({quota[Field::bytes_max].number(), quota[Field::bytes].number(),
                      quota[Field::keys_max].number() - kFlagQuotaMark});
            else if (succeeded(reply))
                take({});
            then(reply);
        });
}

void BackendQuota::write(std::uint64_t bytes_max, std::uint64_t refused_at, OnReply then) {
    CHECK(bytes_max <= kBytesMax && refused_at <= kBytesMax);
    translator_.native().send(
        {},
        {{Field::op, "QUOTA"},
         {Field::prefix, Binary{}},
         {Field::keys_max, kFlagQuotaMark + refused_at},
         {Field::bytes_max, bytes_max}},
        [this, bytes_max, refused_at, then = std::move(then)](const ValueView& reply) {
            if (succeeded(reply)) take({bytes_max, reply[Field::bytes].number(), refused_at});
            then(reply);
        });
}

void BackendQuota::remove(OnReply then) {
    translator_.native().send(
        {}, {{Field::op, "QUOTA"}, {Field::prefix, Binary{}}, {Field::bytes_max, std::uint64_t{0}}},
        [this, then = std::move(then)](const ValueView& reply) {
            if (succeeded(reply)) take({});
            then(reply);
        });
}

void BackendQuota::take(State state) {
    if (state.refused_at == kByHand) state = {flag_bytes_, state.bytes, 0, true};
    if (warn_ && state.alarm() != state_.alarm()) warn_(alarm_text(state));
    state_ = state;
    translator_.meters().quota_bytes = state.bytes_max;
    translator_.meters().live_bytes = state.bytes;
    if (state.refused_at > 0) check_alarm_later();
}

void BackendQuota::refresh(Then then) {
    if (flag_bytes_ == 0 && state_.bytes_max == 0 && !state_.by_hand) return then();
    reread(std::move(then));
}

void BackendQuota::reread(Then then) {
    if (!translator_.options().peer_schemes) return then();
    read({{Field::consistency, "local"}, {Field::timeout_ms, kRefreshTimeoutMs}},
         [then = std::move(then)](const ValueView&) { then(); });
}

// ---- the flag

void BackendQuota::apply_flag(std::uint64_t bytes_max, OnOutcome then) {
    flag_bytes_ = bytes_max;
    read(NativeRequest(), [this, bytes_max, then = std::move(then)](const ValueView& reply) {
        const auto report = [then](const ValueView& last) { then(outcome_of(last)); };
        const auto report_change = [then, bytes_max,
                                    before = state_.bytes_max](const ValueView& last) {
            if (!succeeded(last) || before == 0) return then(outcome_of(last));
            then({.warning =
                      fmt::format("this member has changed the cluster's quota from {} bytes to "
                                  "{}; give all members the same --quota-backend-bytes",
                                  before, bytes_max > 0 ? std::to_string(bytes_max) : "none")});
        };
        const ValueView& quota = quota_on_all_keys(reply);
        if (!succeeded(reply) || state_.by_hand || (bytes_max == 0 && !is_of_flag(quota)))
            return report(reply);
        if (bytes_max == 0) {
            remove(report_change);
        } else if (!quota.empty() && !is_of_flag(quota)) {
            then({.warning = "--quota-backend-bytes has no effect, because raftbus quota has set "
                             "another quota on all keys; remove that quota, and restart a member"});
        } else if (state_.bytes_max == bytes_max) {
            then({});
        } else if (state_.bytes_max > 0) {
            write(bytes_max, 0, report_change);
        } else if (!quota.empty()) {
            limit_first(bytes_max, then);
        } else {
            // A quota without a limit on bytes measures the store, and refuses no write.
            write(0, 0, [this, bytes_max, then](const ValueView& measured) {
                succeeded(measured) ? limit_first(bytes_max, then) : then(outcome_of(measured));
            });
        }
    });
}

// Earlier releases ignore the flag, and an upgrade must not stop the writes of their clusters.
void BackendQuota::limit_first(std::uint64_t bytes_max, const OnOutcome& then) {
    if (state_.bytes <= bytes_max)
        return write(bytes_max, 0, [then](const ValueView& reply) { then(outcome_of(reply)); });
    then({.warning = fmt::format(
              "--quota-backend-bytes {} is not enforced, because the keys and values already have "
              "{} bytes; raise the quota or delete keys, and restart a member",
              bytes_max, state_.bytes)});
}

// ---- the alarm

void BackendQuota::on_refusal(std::uint64_t request_bytes, Then then) {
    if (!translator_.options().peer_schemes) return then();
    refused_bytes_ = std::max(refused_bytes_, request_bytes);
    refused_.push_back(std::move(then));
    if (refused_.size() == 1) raise_alarm();
}

// If the request fits, another quota has refused it, or the cause has ended already.
void BackendQuota::raise_alarm() {
    const auto release = [this](const ValueView&) {
        refused_bytes_ = 0;
        for (const Then& then : std::exchange(refused_, {})) then();
    };
    read(NativeRequest(), [this, release](const ValueView& reply) {
        if (!succeeded(reply) || state_.bytes_max == 0 || state_.alarm() || state_.bytes == 0 ||
            state_.bytes + refused_bytes_ <= state_.bytes_max)
            return release(reply);
        write(state_.bytes_max, state_.bytes, release);
    });
}

// The refusal is forgotten once its alarm has ended, so that mere growth does not raise it again.
void BackendQuota::check_alarm_later() {
    if (std::exchange(check_due_, true)) return;
    translator_.run_at(translator_.now() + kCheckAlarmEvery, [this] {
        if (translator_.phase() == Translator::Phase::stopping) return;
        const auto check_again = [this](const ValueView&) {
            check_due_ = false;
            if (state_.refused_at > 0) check_alarm_later();
        };
        read(NativeRequest(), [this, check_again](const ValueView& reply) {
            if (!succeeded(reply) || state_.refused_at == 0 || state_.alarm())
                return check_again(reply);
            write(state_.bytes_max, 0, check_again);
        });
    });
}

void BackendQuota::raise_by_hand(OnReply then) {
    read(NativeRequest(), [this, then = std::move(then)](const ValueView& reply) {
        const ValueView& quota = quota_on_all_keys(reply);
        if (!succeeded(reply) || (!quota.empty() && !is_of_flag(quota))) return then(reply);
        write(1, kByHand, then);
    });
}

// Each write follows a linearizable read, so that it does not restore an earlier limit.
void BackendQuota::disarm(OnReply then) {
    read(NativeRequest(), [this, then = std::move(then)](const ValueView& reply) {
        if (!succeeded(reply) || (state_.refused_at == 0 && !state_.by_hand)) return then(reply);
        if (state_.bytes_max == 0) return remove(then);
        // As at a start, the flag does not begin to limit a store that has outgrown it.
        write(state_.by_hand && state_.bytes > flag_bytes_ ? 0 : state_.bytes_max, 0, then);
    });
}

}  // namespace raftbus::etcd
