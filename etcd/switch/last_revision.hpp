// SPDX-License-Identifier: MPL-2.0
// last_revision: the changes of etcd's last revision, with the values that they have replaced.
//
// A watch may resume at that revision, and etcd's Go client does so even if it has missed nothing.
// Cancelling such watches would therefore make current clients list all keys again.
//
// Invariant: the keys and previous records in memory have at most about 256 MiB. The changes of a
// larger revision are not visited, so a watch at that revision ends as compacted.
#pragma once

#include <functional>
#include <string>
#include <unordered_map>

#include "etcd/switch/etcd_files.hpp"
#include "storage/kv/history/change_record.hpp"

namespace raftbus::etcd::takeover {

class LastRevision {
public:
    // Takes all changes of the database, the oldest first.
    void note(std::string_view key, std::uint64_t revision);
    bool has_changes(std::uint64_t revision) const { return revision == revision_; }
    // Reads the database again, and visits the changes of `revision` in their order. A compaction
    // may have removed them, or their previous values.
    void each_change(EtcdDatabase& database, std::uint64_t revision,
                     const std::function<void(const ChangeRecord&)>& visit,
                     const EtcdDatabase::OnProgress& on_progress);

private:
    bool is_too_large() const;

    std::uint64_t revision_ = 0;  // The newest revision that note() has seen.
    // The keys of that revision. The record is empty while the key is absent.
    std::unordered_map<std::string, std::string> records_;
    std::uint64_t bytes_ = 0;  // The size of those keys and records.
};

}  // namespace raftbus::etcd::takeover
