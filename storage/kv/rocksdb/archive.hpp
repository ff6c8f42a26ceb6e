// SPDX-License-Identifier: MPL-2.0
// archive: read-only access to the files of a durable state: a stopped node's, or a backup's.
//
// Owns: the view of a directory, in which it never changes a byte. Must not know: whose it is.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "messages/auth/keyring.hpp"
#include "storage/commands/changes.hpp"
#include "storage/kv/history/segment_store.hpp"
#include "storage/kv/progress.hpp"
#include "storage/log/damage.hpp"

namespace raftbus {

struct KvParts;

struct ArchiveCounts {
    std::uint64_t keys = 0;
    std::uint64_t sessions = 0;
    std::uint64_t key_bytes = 0;    // of all keys
    std::uint64_t value_bytes = 0;  // of all values
    auth::Keyring keyring = {};
};

// Whether a visit of the keys reads their large values, or reports their sizes as `unread`.
enum class LargeValueAccess : std::uint8_t { read, size_only };

class KvArchive : public SegmentSource {
public:
    // The error names the directory and the cause.
    static Result<std::unique_ptr<KvArchive>> open(const std::string& directory);
    // Returns the error of open() if its cause is a format that is too new for this program.
    static std::optional<std::string> newer_format(const std::string& directory);

    virtual const KvProgress& progress() const = 0;
    // The size of its tables and its large values.
    virtual std::uint64_t bytes() const = 0;

    // Reads every block of every table, and every large value. Reports the bytes read so far to
    // `done`.
    virtual std::vector<Damage> verify(const std::function<void(std::uint64_t)>& done) = 0;
    // Reads every record. The error says what is damaged.
    virtual Result<ArchiveCounts> count() = 0;

    // Loads the parts that a restore needs: leases, sessions, quotas, settings, the keyring and, if
    // it is wanted, the history.
    virtual Status load_parts(KvParts& parts, bool with_history) = 0;

    // Calls `use` for each note whose name begins with `space`, in the order of their names.
    virtual Status each_note(char space, const UseStoredNote& use) = 0;
    // Visits the keys with that prefix, in order, until `use` returns false. The views are valid
    // until it returns.
    using Use = std::function<bool(std::string_view key, const KvFound& found)>;
    virtual Status each(std::string_view prefix, LargeValueAccess access, const Use& use) = 0;
};

}  // namespace raftbus
