// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/records.hpp"

#include "base/check.hpp"
#include "storage/commands/numbers.hpp"

namespace raftbus::kv {
namespace {

constexpr char kProgressVersionWithoutClock = 1;
constexpr char kProgressVersionWithoutReferences = 2;
constexpr std::uint64_t kTimed = std::uint64_t{1} << 63;
constexpr std::uint64_t kWithOrigin = std::uint64_t{1} << 62;
static_assert(kIndexEnd <= kWithOrigin, "revisions are indexes, and leave these bits free");
static_assert(kProgressVersion != kProgressVersionWithoutClock, "their lengths differ");

}  // namespace

std::string encode(const KvProgress& progress) {
    std::string bytes(1,
                      progress.references ? kProgressVersion : kProgressVersionWithoutReferences);
    append_little_endian(bytes, progress.applied.index.value);
    append_little_endian(bytes, progress.applied.term.value);
    append_little_endian(bytes, progress.digest);
    append_little_endian(bytes, static_cast<std::uint64_t>(progress.clock.value));
    return bytes;
}
std::optional<KvProgress> decode_progress(std::string_view bytes) {
    if (bytes.empty()) return std::nullopt;
    const bool references = bytes[0] == kProgressVersion;
    const bool clock = references || bytes[0] == kProgressVersionWithoutReferences;
    if (!clock && bytes[0] != kProgressVersionWithoutClock) return std::nullopt;
    if (bytes.size() != 1 + (clock ? 4 : 3) * kLittleEndianBytes) return std::nullopt;
    bytes.remove_prefix(1);
    KvProgress progress;
    progress.references = references;
    progress.applied.index = LogIndex(take_little_endian(bytes));
    progress.applied.term = Term(take_little_endian(bytes));
    progress.digest = take_little_endian(bytes);
    if (clock) progress.clock = WallTime(static_cast<std::int64_t>(take_little_endian(bytes)));
    return progress;
}

std::optional<KvFound> decode_record(std::string_view bytes) {
    if (bytes.size() < kLittleEndianBytes) return std::nullopt;
    KvFound found;
    const std::uint64_t revision = take_little_endian(bytes);
    found.revision = revision & ~(kTimed | kWithOrigin);
    if (revision & kTimed) {
        if (bytes.size() < kLittleEndianBytes) return std::nullopt;
        found.expires_at = WallTime(static_cast<std::int64_t>(take_little_endian(bytes)));
    }
    if (revision & kWithOrigin) {
        VarintReader in(bytes);
        found.origin = {in.number(), in.number()};
        if (!in.ok()) return std::nullopt;
        bytes.remove_prefix(bytes.size() - in.left());
    }
    found.value = bytes;
    return found;
}

void append_record(std::string& out, const KvFound& record) {
    CHECK(record.revision < kWithOrigin, "the two highest bits say what follows");
    append_little_endian(out, record.revision | (record.expires_at ? kTimed : 0) |
                                  (record.origin ? kWithOrigin : 0));
    if (record.expires_at)
        append_little_endian(out, static_cast<std::uint64_t>(record.expires_at.value));
    if (record.origin) {
        append_varint(out, record.origin.created);
        append_varint(out, record.origin.version);
    }
    out.append(record.value);
}

std::string encode_configuration(const StoredConfiguration& stored) {
    std::string bytes;
    append_little_endian(bytes, stored.index.value);
    return bytes.append(stored.body.view());
}

std::optional<StoredConfiguration> decode_configuration(std::string_view bytes) {
    if (bytes.size() < kLittleEndianBytes) return std::nullopt;
    const LogIndex index(take_little_endian(bytes));
    return StoredConfiguration{index, SharedBytes::copy(bytes)};
}

std::string name_of_block(std::uint64_t segment, std::uint64_t block) {
    std::string name(1, kSegmentPrefix);
    append_big_endian(name, segment);
    append_big_endian(name, block);
    return name;
}

std::string damaged(const std::string& directory, const std::string& cause) {
    return "the state in " + directory + " is damaged: " + cause +
           "; stop the node, run `raftbus check` on its data directory, and let " +
           "`raftbus repair` rebuild it from its peers; if it has none, restore a backup with "
           "`raftbus restore`, which loses all later writes";
}

}  // namespace raftbus::kv
