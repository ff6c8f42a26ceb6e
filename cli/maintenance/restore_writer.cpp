// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/restore_writer.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "base/program/progress.hpp"
#include "cli/auth/actions.hpp"
#include "cli/migrate/key_writes.hpp"
#include "cli/runner.hpp"
#include "clients/cpp/blocking/bulk.hpp"
#include "messages/protocol/lock_keys.hpp"

namespace raftbus::cli::moving {
namespace {

// A lease must not expire before all its keys are written. It first gets this much more time.
constexpr std::uint64_t kLeaseHoldMs = 24 * 3'600'000;
// The more keys are in flight, the more of them share a sync. Their requests also have a size
// limit.
constexpr std::uint64_t kWindowMax = 1'024, kBytesInFlightMax = 16 << 20;

class RestoreWriter {
public:
    RestoreWriter(Session& session, StateView& view, const Approved& plan,
                  const RestoreParts& parts)
        : session_(session),
          view_(view),
          plan_(plan),
          parts_(parts),
          window_(std::clamp<std::uint64_t>(session.options.number("window").value_or(kWindowMax),
                                            1, kWindowMax)),
          bulk_(*session.client, window_) {}

    // Quotas and settings come last: the source may have lowered them below what it held.
    Restored run() {
        write_settings(plan_->limits_meanwhile);
        // The backup's quotas replace those of the cluster, and only count until the end.
        // A quota that is new at the end would scan all its keys within one request's timeout.
        for (const auto& [prefix, limits] : parts_.quotas)
            write_quota(prefix, {.bytes_max = kIndexEnd - 1});
        find_owners();
        write_leases(true);
        write_keys();
        session_.runner.note_change();
        count_keys();
        for (const auto& [prefix, limits] : parts_.quotas) write_quota(prefix, limits);
        write_leases(false);
        write_settings(parts_.settings);
        return restored_;
    }

private:
    void write_now(NativeRequest request) {
        bulk_.write(std::move(request));
        bulk_.finish();
    }
    void write_settings(const StateView::Settings& settings) {
        for (const auto& [name, value] : settings) write_now(client::Configure{name, value});
    }
    void write_quota(const std::string& prefix, StateView::QuotaLimits limits) {
        write_now(client::SetQuota{
            .prefix = prefix, .keys_max = limits.keys_max, .bytes_max = limits.bytes_max});
    }

    void find_owners() {
        std::set<std::string> missing;
        for (const StateView::Lease& lease : parts_.leases)
            if (!lease.owner.empty()) missing.insert(lease.owner);
        if (missing.empty() || !session_.client->key()) return;
        const Value keyring = keys::ask_keyring(session_);
        std::uint64_t place = 0;
        for (const Value& holder : keyring[Field::names].list()) {
            const std::string name(holder[Field::name].text());
            owners_[name] = ++place;
            missing.erase(name);
        }
        if (missing.empty()) return;
        session_.output.note(fmt::format(
            "warning: the cluster does not know these owners of leases, so only admins can renew "
            "their leases: {}",
            fmt::join(missing, ", ")));
    }

    void write_leases(bool hold) {
        for (const StateView::Lease& lease : parts_.leases) {
            client::GrantLease request{
                .ttl_ms = lease.ttl_ms,
                .lease = lease.id,
                .left_ms =
                    hold ? std::min(lease.ttl_ms + kLeaseHoldMs, kIndexEnd - 1) : lease.left_ms};
            if (const auto owner = owners_.find(lease.owner); owner != owners_.end())
                request.owner = owner->second;
            bulk_.write(request);
        }
        bulk_.finish();
    }

    void write_keys() {
        Progress progress(session_.output);
        const std::uint64_t all = plan_->creates.count + plan_->overwrites.count;
        restored_.expired = each_key(view_, LargeValueAccess::read, [&](const StateView::Key& one) {
            write_key(one);
            progress.count("restoring", std::min(restored_.written, all), all, "keys");
        });
        send_batch();
        bulk_.finish();
    }

    // Two kinds of keys are written alone. A step of a transaction has no condition of its own, and
    // contenders for a lock of etcd would all hold the lock if they shared a revision.
    void write_key(const StateView::Key& one) {
        KeyWrite write{.key = std::string(one.key), .value = std::string(one.value)};
        if (one.lease && parts_.with_leases)
            write.lease = one.lease;
        else
            write.ttl_ms = one.ttl_ms;
        const bool is_timed = one.ttl_ms > 0;
        // A client may choose its lease's ID, so the name of a leased key proves nothing.
        const bool may_contend = one.lease || (is_timed && !client::lock_behind(one.key).empty());
        const bool may_overwrite = plan_->may_overwrite(one.key);
        if (may_overwrite && !may_contend) {
            batch_.add(std::move(write));
            timed_in_batch_ += is_timed;
            if (batch_.full() || batch_.size() == window_) send_batch();
            return;
        }
        send_batch();  // The plan has checked the quotas for writes in the order of the keys.
        client::Set set = write.as_set();
        if (!may_overwrite) set.condition.if_revision = 0;
        send_keys(set, 1, is_timed);
    }

    void send_batch() {
        if (batch_.empty()) return;
        const KeyWrites steps = batch_.take();
        send_keys(txn_of(steps), steps.size(), std::exchange(timed_in_batch_, 0));
    }

    void send_keys(NativeRequest request, std::uint64_t keys, std::uint64_t timed) {
        bulk_.wait_until([&] {
            return keys_in_flight_ + keys <= window_ && bytes_in_flight_ < kBytesInFlightMax;
        });
        const std::uint64_t bytes = request.bytes().size();
        keys_in_flight_ += keys;
        bytes_in_flight_ += bytes;
        bulk_.write(std::move(request), [this, keys, bytes, timed](const Value& reply) {
            keys_in_flight_ -= keys;
            bytes_in_flight_ -= bytes;
            if (!reply[Field::ok].is_true()) return;
            restored_.written += keys;
            restored_.timed += timed;
        });
    }

    // The first COUNT scans all keys, so its timeout grows with their number. Keys with a time to
    // live may have expired since they were written.
    void count_keys() {
        constexpr std::chrono::microseconds kTimePerKey{100};
        blocking::Client& cluster = *session_.client;
        const auto estimate = static_cast<std::int64_t>(
            std::max(restored_.written, cluster.ask(client::Status{})[Field::keys].number()));
        blocking::Client patient(cluster, cluster.timeout() + estimate * kTimePerKey);
        patient.set_outlasts_failover(cluster.outlasts_failover());
        restored_.present =
            patient.ask(client::Count{{.keys = client::Prefix{}}})[Field::count].number();
        if (restored_.present + restored_.timed >= restored_.written) return;
        throw Failure(Exit::refused,
                      fmt::format("{} keys were written, but the cluster holds {}",
                                  restored_.written, restored_.present),
                      "check whether another client writes to this cluster");
    }

    Session& session_;
    StateView& view_;
    const Approved& plan_;
    const RestoreParts& parts_;
    std::map<std::string, std::uint64_t> owners_;  // The places in the cluster's keyring, by name.
    const std::uint64_t window_;                   // The maximum of `keys_in_flight_`.
    blocking::BulkWriter bulk_;
    KeyBatch batch_;
    std::uint64_t timed_in_batch_ = 0;  // The keys of `batch_` with a time to live or a lease.
    std::uint64_t keys_in_flight_ = 0, bytes_in_flight_ = 0;
    Restored restored_;
};

}  // namespace

Restored write_restore(Session& session, StateView& view, const Approved& plan,
                       const RestoreParts& parts) {
    return RestoreWriter(session, view, plan, parts).run();
}

}  // namespace raftbus::cli::moving
