// SPDX-License-Identifier: MPL-2.0
// state_view: the keys, leases, quotas and settings of a backup, as of its revision, an earlier one
// from its history, or a later one from an archive.
//
// Owns: the keys that differ from the stored state, in temporary files, and the time that each key
// and lease has left. Its methods throw DiskFailed if those files fail. Must not know: what the
// view is used for.
#pragma once

#include <map>

#include "storage/audit/archive_reader.hpp"
#include "storage/disk/run_sorter.hpp"
#include "storage/kv/rocksdb/archive.hpp"

namespace raftbus {

class StateView final : public ArchiveSink {
public:
    struct Key {
        std::string_view key, value;
        std::uint64_t revision = 0;
        std::uint64_t ttl_ms = 0;  // the time that the key or its lease has left; 0: no limit
        std::uint64_t lease = 0;   // one of leases(); 0: none
        std::uint64_t unread = 0;  // The size of a large value that was not read.

        std::uint64_t value_bytes() const { return value.size() + unread; }
    };
    struct Lease {
        std::uint64_t id = 0, ttl_ms = 0, left_ms = 0;
        std::string owner;  // a name; empty: none
    };
    struct QuotaLimits {
        std::uint64_t keys_max = 0, bytes_max = 0;
    };
    using Quotas = std::map<std::string, QuotaLimits, std::less<>>;      // by prefix
    using Settings = std::map<std::string, std::uint64_t, std::less<>>;  // by name

    // `stored` outlives the view. `made`: the time of day of the backup. `back_to`: an earlier
    // revision; the error says how far back the history reaches. `scratch` is an existing directory
    // for the temporary files.
    static Result<std::unique_ptr<StateView>> open(KvArchive& stored, WallTime made,
                                                   std::optional<LogIndex> back_to,
                                                   std::string scratch);
    ~StateView();

    // These move the view forward. It must not have gone back.
    void on_time(WallTime time, std::optional<WallTime> clock) override;
    void on_change(const Change& change) override;
    void on_part(const PartChange& change) override;

    // Visits the keys with that prefix in order, until `use` returns false. The views are valid
    // until it returns. Returns the number of keys that were left out because they have expired.
    Result<std::uint64_t> each(std::string_view prefix, const std::function<bool(const Key&)>& use,
                               LargeValueAccess access = LargeValueAccess::read);
    // Sessions are not among them: a restore ends sessions, and their keys get a time to live.
    std::vector<Lease> leases() const;
    const Quotas& quotas() const { return quotas_; }
    const Settings& settings() const { return settings_; }
    // The view went back over records that may be too old to name the lease of a key.
    bool lost_leases() const { return lost_leases_; }
    // Some changes came from an archive that has only keys.
    bool approximate() const { return approximate_; }

private:
    struct Amended {
        std::string_view value;
        std::uint64_t revision = 0;
        WallTime expires_at;       // 0: never
        std::uint64_t ttl_ms = 0;  // when it was written
        std::uint64_t lease = 0;
        // After going back, the lease as the history describes it; `owner` is a place in the
        // keyring.
        std::uint64_t lease_ttl_ms = 0, lease_owner = 0;
        bool lease_is_session = false;
        bool may_lack_lease = false;  // The record may be too old to name the lease.

        std::string encode() const;
        static Amended decode(std::string_view bytes);
    };
    struct Held {
        std::uint64_t ttl_ms = 0;
        WallTime expires_at;
        std::string owner;
        bool session = false;
    };

    StateView(KvArchive& stored, WallTime made, std::string scratch, bool goes_back);
    void take_parts();
    Status go_back_to(LogIndex revision);
    // Calls `use` for the changes from `revision` on, and the one before, until it returns false.
    void each_change(LogIndex revision, const std::function<bool(const ChangeRecord&)>& use) const;
    WallTime clock_at(LogIndex revision) const;
    bool may_be_old(LogIndex revision) const;
    void drop_leases_granted_after(LogIndex revision);
    void undo(const ChangeRecord& undo);
    void restore_lease(const Amended& key);
    std::string name_of(std::uint64_t owner) const;
    WallTime after(std::uint64_t ms) const;
    std::uint64_t left_ms(WallTime expires_at, std::uint64_t otherwise) const;
    std::optional<Key> alive(Key key, WallTime expires_at) const;

    KvArchive& stored_;
    const std::unique_ptr<KvParts> parts_;  // as stored
    const bool goes_back_;
    // An encoded Amended for each changed key; no bytes if the key is absent. Reading sorts it.
    mutable RunSorter amended_;
    std::map<std::uint64_t, Held> leases_;
    Quotas quotas_;
    Settings settings_;

    WallTime clock_;           // of the view
    WallTime time_;            // of day, at the last change
    std::int64_t shift_ = 0;   // of the view's clock against the cluster's, in microseconds
    bool estimating_ = false;  // the last change came without the cluster's clock
    bool approximate_ = false, lost_leases_ = false;
};

}  // namespace raftbus
