// SPDX-License-Identifier: MPL-2.0
// records: the records in the files of the durable state. A file holds
//   'H' + segment + block (8 bytes each, big-endian) -> a block of the history
//                       (storage/kv/history/segment.hpp). Each segment has a file of its own
//   'k' + key        -> revision (8 bytes, little-endian) + value; or a deletion. If the revision's
//                       highest bit is set, the key's expiry time (8 bytes) precedes the value. If
//                       the next bit is set, so do its create revision and its version (varints)
//   'm' + "progress" -> version (1 byte), applied index, its term, digest, clock (8 bytes each,
//                       little-endian; version 1 has no clock; version 3 says that there are 'v'
//                       records, so that older releases refuse the state)
//   'm' + "configuration" -> index (8 bytes, little-endian), the body of its batch; absent until a
//                       configuration is applied
//   'n' + …          -> outcome notes (storage/kv/metadata/outcome_notes.hpp); or a deletion
//   'o'              -> the cluster's settings (storage/kv/metadata/parts.cpp)
//   'p' + …          -> the history of cluster version 8, until it is converted; or a deletion
//   'q'              -> the quotas (storage/kv/metadata/quotas.hpp)
//   'q' + 'a'        -> the backend quota's origin, and the alarms (likewise)
//   'r'              -> the keyring (messages/auth/keyring.hpp)
//   's' + id         -> a session (storage/kv/metadata/sessions.cpp); or a deletion
//   't'              -> where keys were deleted (storage/kv/metadata/deletions.hpp)
//   'u' + id         -> a lease (storage/kv/metadata/leases.hpp); or a deletion
//   'v' + key        -> the reference to a large value (storage/values/reference.hpp), which counts
//                       in place of the key's empty 'k' record; or a deletion
//   'w' + key        -> the lease that the key goes with; or a deletion
//   'x' + time + key -> nothing: the key may expire then (storage/kv/metadata/expiries.hpp); or a
//                       deletion
//   'y' + number     -> a value that APPENDs have made (storage/kv/metadata/appended_values.hpp);
//   or a
//                       deletion
//   'z' + …          -> the sample that counts the keys (storage/kv/key_count/key_sample.hpp); or a
//                       deletion
//   '{'              -> the compaction floor (varint), and the last change if it is tracked
//                       (storage/kv/metadata/last_change.hpp); absent without both
//   '|' + …          -> the user's machine (storage/machine/machine_records.hpp); or a deletion
//   '}'              -> the counts of recent range deletions
//   (storage/kv/metadata/deleted_counts.hpp)
//   '~'              -> which segments form the history (storage/kv/history/history.hpp); or a
//                       deletion
//   0x7f             -> the numbers of keys in ranges (storage/kv/key_count/key_runs.hpp)
//
// Owns: these formats, and the message that says that they are damaged. Must not know: RocksDB.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/commands/changes.hpp"
#include "storage/kv/progress.hpp"
#include "storage/kv/scan.hpp"

namespace raftbus::kv {

inline constexpr char kSegmentPrefix = 'H';
inline constexpr char kUserPrefix = 'k';
inline constexpr std::string_view kUserEnd = "l";  // comes after every user's key
inline constexpr std::string_view kConfigurationKey = "mconfiguration";
inline constexpr std::string_view kProgressKey = "mprogress";
inline constexpr char kProgressVersion = 3;  // the newest
static_assert(kUserPrefix + 1 == kUserEnd[0]);

std::string encode(const KvProgress& progress);
// Without the configuration. Nullopt if it is damaged.
std::optional<KvProgress> decode_progress(std::string_view bytes);

std::string encode_configuration(const StoredConfiguration& stored);
std::optional<StoredConfiguration> decode_configuration(std::string_view bytes);

// What is stored under a key, as a view of the bytes; nullopt if it is damaged.
std::optional<KvFound> decode_record(std::string_view bytes);
void append_record(std::string& out, const KvFound& record);

std::string name_of_block(std::uint64_t segment, std::uint64_t block);

// "the state in DIR is damaged: …", and what to do about it.
std::string damaged(const std::string& directory, const std::string& cause);

}  // namespace raftbus::kv
