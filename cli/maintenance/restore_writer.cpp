// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/restore_writer.hpp"

#include <fmt/format.h>

#include "base/program/progress.hpp"
#include "cli/data/requests.hpp"
#include "clients/cpp/blocking/bulk.hpp"

namespace raftbus::cli::moving {
namespace {

// A lease must not expire before all its keys are written. It first gets this much more time.
constexpr std::uint64_t kLeaseHoldMs = 24 * 3'600'000;

class RestoreWriter {
public:
    RestoreWriter(Session& session, StateView& view, const RestorePlan& plan)
        : session_(session),
          view_(view),
          plan_(plan),
          bulk_(*session.client, session.options.number("window").value_or(256)) {}

    // Quotas and settings come last: the source may have lowered them below what it held.
    Restored run() {
        write_settings(plan_.limits_meanwhile);
        // The backup's quotas replace those of the cluster, and only count until the end.
        // A quota that is new at the end would scan all its keys within one request's timeout.
        for (const auto& [prefix, limits] : plan_.quotas)
            write_quota(prefix, {.bytes_max = kIndexEnd - 1});
        write_leases(true);
        write_keys();
        count_keys();
        for (const auto& [prefix, limits] : plan_.quotas) write_quota(prefix, limits);
        write_leases(false);
        write_settings(plan_.settings);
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

    void write_leases(bool hold) {
        for (const StateView::Lease& lease : plan_.leases) {
            client::GrantLease request{
                .ttl_ms = lease.ttl_ms,
                .lease = lease.id,
                .left_ms =
                    hold ? std::min(lease.ttl_ms + kLeaseHoldMs, kIndexEnd - 1) : lease.left_ms};
            if (const auto owner = plan_.owners.find(lease.owner); owner != plan_.owners.end())
                request.owner = owner->second;
            bulk_.write(request);
        }
        bulk_.finish();
    }

    void write_keys() {
        Progress progress(session_.output);
        restored_.expired =
            each_key(view_, "", LargeValueAccess::read, [&](const StateView::Key& one) {
                client::Set set{.key = one.key, .value = one.value};
                if (one.lease && plan_.with_leases)
                    set.lease = one.lease;
                else if (one.ttl_ms != 0)
                    set.ttl_ms = one.ttl_ms;
                bulk_.write(set);
                restored_.timed += one.ttl_ms > 0;
                progress.count("restoring", ++restored_.written, plan_.keys, "keys");
            });
        bulk_.finish();
    }

    // Keys with a time to live may have expired since they were written.
    void count_keys() {
        ScanItems scan(*session_.client, KeyRange::of_prefix(""), {.keys = {}, .keys_only = true});
        for (; scan.item(); scan.next()) ++restored_.present;
        if (restored_.present + restored_.timed >= restored_.written) return;
        throw Failure(Exit::refused,
                      fmt::format("{} keys were written, but the cluster holds {}",
                                  restored_.written, restored_.present),
                      "check whether another client writes to this cluster");
    }

    Session& session_;
    StateView& view_;
    const RestorePlan& plan_;
    blocking::BulkWriter bulk_;
    Restored restored_;
};

}  // namespace

Restored write_restore(Session& session, StateView& view, const RestorePlan& plan) try {
    return RestoreWriter(session, view, plan).run();
} catch (const Failure& failure) {
    // Only the last request was not executed.
    if (failure.exit == Exit::not_executed)
        throw Failure(Exit::unknown, fmt::format("the restore is incomplete: {}", failure.what()),
                      "repeat the restore with --force");
    throw Failure(
        failure.exit, fmt::format("the restore is incomplete: {}", failure.what()),
        failure.next + (failure.next.empty() ? "" : "; ") + "repeat the restore with --force");
}

}  // namespace raftbus::cli::moving
