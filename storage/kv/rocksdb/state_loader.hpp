// SPDX-License-Identifier: MPL-2.0
// state_loader: creates a durable state from sorted keys, without commands.
//
// Each key is written once, into files that need no compaction, and the memory does not depend on
// the number of keys. Large values are stored like small ones. The directory holds a state only
// after finish(). All methods throw DiskFailed. Must not know: where the keys come from.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "messages/auth/keyring.hpp"
#include "messages/settings.hpp"
#include "storage/commands/changes.hpp"
#include "storage/kv/history/history.hpp"
#include "storage/kv/key_count/key_sample.hpp"
#include "storage/kv/metadata/leases.hpp"
#include "storage/kv/metadata/quotas.hpp"
#include "storage/kv/progress.hpp"

namespace rocksdb {
class DB;
}

namespace raftbus {

// What a new state contains besides its keys. KvParts describes the fields.
struct InitialParts {
    KvProgress progress;
    std::vector<SettingValue> settings;
    LogIndex floor;
    bool applied_changes_keys = false;  // The entry `progress.applied` has changed a key.
    auth::Keyring keyring;
    Quotas quotas;
    Leases leases;  // They have no keys, because the records name their leases.
};

class StateLoader {
public:
    // Creates the directory.
    explicit StateLoader(std::string directory);
    ~StateLoader();

    // The keys ascend. The record's lease is 0, or one of the leases that finish() receives.
    void add(std::string_view key, const KvFound& record);
    // Adds a change of the state's last revision, for the watches that have not seen it yet.
    void add_last_change(const ChangeRecord& change);
    void finish(InitialParts initial);

private:
    class SortedFiles;
    class Segments;

    void write_history(const std::shared_ptr<HistoryWrite>& write);

    const std::string directory_;
    std::unique_ptr<rocksdb::DB> db_;
    // The records of keys and those of their leases have separate ranges of names.
    std::unique_ptr<SortedFiles> keys_, leased_keys_;
    KeySample sample_;
    KvHistory history_;
    std::string name_, content_;  // They are kept to reuse their memory.
};

}  // namespace raftbus
