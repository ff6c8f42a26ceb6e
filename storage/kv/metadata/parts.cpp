// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/metadata/parts.hpp"

#include "storage/commands/numbers.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {
namespace {

std::string encode_settings(const std::vector<SettingValue>& settings) {
    std::string bytes;
    for (const SettingValue& setting : settings) {
        append_sized(bytes, setting.name);
        append_varint(bytes, setting.value);
        append_varint(bytes, setting.revision.value);
    }
    return bytes;
}

bool load_settings(std::string_view content, std::vector<SettingValue>& settings) {
    VarintReader in(content);
    while (!in.done())
        settings.push_back({std::string(in.sized()), in.number(), LogIndex(in.number())});
    return in.ok();
}

}  // namespace

void KvParts::read_configuration() {
    if (!progress.configuration.index) return;
    const auto read = decode_configuration(progress.configuration.body.view());
    if (!read) return;
    version = read->version;
    old = OldRules{version};
    incarnation = read->incarnation;
    sessions.set_rules(old);
    deletions.split_intervals(!old.merges_deleted_intervals);
    if (!old.lacks_later_parts) deletions.begin_at(progress.configuration.index.value);
}

bool KvParts::tracks_last_change() const {
    return key_versions && !old.no_last_change;
}

std::uint64_t KvParts::unflushed_bytes() const {
    constexpr std::uint64_t kChangeBytes = 128;
    return (expiries.changed() + sessions.changed() + leases.changed()) * kChangeBytes +
           machine.unflushed_bytes();
}

std::optional<WallTime> KvParts::due() const {
    const auto key = expiries.next();
    const auto lease = leases.next();
    if (!lease) return key;
    return std::min(lease->first, key.value_or(lease->first));
}

void KvParts::load(const std::function<void(char space, const UseStoredNote& use)>& each_note,
                   SegmentSource& segments) {
    using Bytes = std::string_view;
    const auto load = [&](char space, const std::string& what, auto load_one) {
        each_note(space, [&](Bytes name, Bytes content) {
            if (!load_one(name, content))
                throw StateDamaged("the state is damaged: " + what + " cannot be read");
        });
    };
    load(Expiries::kSpace, "an expiry", [&](Bytes name, Bytes) { return expiries.load(name); });
    load(Sessions::kSpace, "a session", std::bind_front(&Sessions::load, &sessions));
    load(OutcomeNotes::kSpace, "an outcome note",
         std::bind_front(&OutcomeNotes::load, &outcome_notes));
    load(AppendedValues::kSpace, "an appended value",
         std::bind_front(&AppendedValues::load, &outcome_notes.appended()));
    load(auth::Keyring::kSpace, "its keyring", [&](Bytes, Bytes content) {
        auto decoded = auth::Keyring::decode(content);
        if (decoded) keyring = std::move(*decoded);
        return bool(decoded);
    });
    load(Leases::kSpace, "a lease", std::bind_front(&Leases::load, &leases));
    load(Leases::kKeySpace, "the lease of a key", std::bind_front(&Leases::load, &leases));
    load(Quotas::kSpace, "a quota", [&](Bytes name, Bytes content) {
        return name == Quotas::kAlarmsNote ? quotas.load_alarms(content) : quotas.load(content);
    });
    load(Deletions::kSpace, "a deletion",
         [&](Bytes, Bytes content) { return deletions.load(content); });
    load(DeletedCounts::kSpace, "a count of deleted keys",
         [&](Bytes, Bytes content) { return deleted_counts.load(content); });
    load(kSettingsSpace, "a setting",
         [&](Bytes, Bytes content) { return load_settings(content, settings); });
    read_settings();
    load(kFloorSpace, "its compaction floor", [&](Bytes, Bytes content) {
        VarintReader in(content);
        floor = LogIndex(in.number());
        last_change.read_from(in);
        return in.ok();
    });
    const LogIndex applied = progress.applied.index;
    load(KvHistory::kSpace, "its history",
         [&](Bytes, Bytes content) { return history.load(content, segments, applied); });
    load(KvHistory::kOldSpace, "its history",
         [&](Bytes name, Bytes content) { return history.load_old(name, content, applied); });
    if (!applied) key_runs.begin_empty();
    load(KeyRuns::kSpace, "a count of keys",
         [&](Bytes, Bytes content) { return key_runs.load(content, applied, progress.digest); });
    sessions.loaded();
    outcome_notes.loaded(applied);
}

void KvParts::note_whole(KvTable& table) const {
    if (old.lacks_later_parts) return;
    table.note(std::string(1, kSettingsSpace), encode_settings(settings));
    table.note(std::string(1, Quotas::kSpace), quotas.encode());
    if (!old.quota_marks) table.note(std::string(Quotas::kAlarmsNote), quotas.encode_alarms());
    table.note(std::string(1, Deletions::kSpace), deletions.encode());
    if (!old.no_long_deletions)
        table.note(std::string(1, DeletedCounts::kSpace), deleted_counts.encode());
    if (key_versions)
        table.note(std::string(1, KeyRuns::kSpace),
                   key_runs.encode(progress.applied.index, progress.digest));
    if (!floor && !last_change.revision()) return;
    std::string content;
    append_varint(content, floor.value);
    last_change.append_to(content);
    table.note(std::string(1, kFloorSpace), std::move(content));
}

}  // namespace raftbus
