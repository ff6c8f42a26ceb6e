// SPDX-License-Identifier: MPL-2.0
// One of the files that know RocksDB, like rocksdb_state.cpp.
#include "storage/kv/rocksdb/archive.hpp"

#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>

#include <algorithm>
#include <filesystem>

#include "storage/kv/metadata/expiries.hpp"
#include "storage/kv/metadata/sessions.hpp"
#include "storage/kv/records.hpp"
#include "storage/kv/rocksdb/file_format.hpp"
#include "storage/kv/rocksdb/segment_files.hpp"
#include "storage/kv/rocksdb/state_files.hpp"
#include "storage/values/transfer.hpp"

namespace raftbus {
namespace {

// Keeps RocksDB from writing a log of its own to the directory.
class Silent final : public rocksdb::Logger {
public:
    using rocksdb::Logger::Logv;
    void Logv(const char*, va_list) override {}
};

rocksdb::Options options_to_read() {
    rocksdb::Options options;
    options.create_if_missing = false;
    options.info_log = std::make_shared<Silent>();
    options.max_open_files = 256;
    return options;
}

// RocksDB says "… in /path/000012.sst offset 4096 size 1234".
Damage table_damage(const std::string& file, const rocksdb::Status& status) {
    Damage damage{file, 0, status.ToString()};
    constexpr std::string_view mark = " offset ";
    if (const std::size_t at = damage.what.rfind(mark); at != std::string::npos)
        damage.offset = std::strtoull(damage.what.c_str() + at + mark.size(), nullptr, 10);
    return damage;
}

class RocksdbArchive final : public KvArchive {
public:
    RocksdbArchive(std::string directory, std::unique_ptr<rocksdb::DB> db)
        : directory_(std::move(directory)), db_(std::move(db)) {
        db_->GetLiveFilesMetaData(&files_);
    }

    Status load() {
        std::string bytes;
        auto status = db_->Get(rocksdb::ReadOptions(), slice(kv::kProgressKey), &bytes);
        if (status.IsNotFound()) return Done{};
        if (!status.ok()) return Error{kv::damaged(directory_, status.ToString())};
        const auto progress = kv::decode_progress(bytes);
        if (!progress) return Error{kv::damaged(directory_, "its applied index cannot be read")};
        progress_ = *progress;
        status = db_->Get(rocksdb::ReadOptions(), slice(kv::kConfigurationKey), &bytes);
        if (status.IsNotFound()) return Done{};
        const auto configuration =
            status.ok() ? kv::decode_configuration(bytes) : std::optional<StoredConfiguration>();
        if (!configuration)
            return Error{kv::damaged(directory_, "its configuration cannot be read")};
        progress_.configuration = *configuration;
        return Done{};
    }

    // Those of a backup name its attachments from now on; a node's name files next to its state.
    Status load_references() {
        values_ = open_posix_value_disk(directory_, nullptr);
        std::vector<std::uint64_t> sizes;
        for (const auto& [number, bytes] : values_->list()) sizes.push_back(bytes);
        if (sizes.empty())
            values_ =
                open_posix_value_disk(std::filesystem::path(directory_).parent_path(), nullptr);
        load_history_references(sizes.size());
        AttachedPlaces attached(sizes);
        const std::string space(1, ValueRef::kSpace);
        const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(iterator_options()));
        const std::string damage = damage_in([&] {
            for (at->Seek(space); at->Valid() && at->key().starts_with(space); at->Next()) {
                ValueRef ref = decode_reference(view(at->value()));
                if (!sizes.empty()) ref.place = attached.next(ref.size);
                references_.emplace(view(at->key()).substr(1), ref);
            }
        });
        if (!damage.empty()) return Error{kv::damaged(directory_, damage)};
        if (!at->status().ok()) return Error{kv::damaged(directory_, at->status().ToString())};
        return Done{};
    }

    const KvProgress& progress() const override { return progress_; }

    std::uint64_t bytes() const override {
        std::uint64_t bytes = 0;
        for (const auto& file : files_) bytes += file.size;
        for (const auto& [key, ref] : references_) bytes += ref.size;
        for (const SegmentInfo& segment : segments_) bytes += segment.referenced;
        return bytes;
    }

    std::vector<Damage> verify(const std::function<void(std::uint64_t)>& done) override {
        std::vector<Damage> damages;
        std::uint64_t read = 0;
        for (const auto& file : files_) {
            const std::string path = file.db_path + file.name;
            rocksdb::SstFileReader reader(options_to_read());
            auto status = reader.Open(path);
            if (status.ok()) status = reader.VerifyChecksum();
            if (!status.ok())
                damages.push_back(
                    table_damage(std::filesystem::path(file.name).filename().string(), status));
            done(read += file.size);
        }
        std::vector<ValueRef> refs;
        for (const auto& [key, ref] : references_) refs.push_back(ref);
        std::ranges::sort(refs, {}, &ValueRef::place);
        const auto verify_values = [&] {
            constexpr std::size_t kDamagesMax = 100;
            for (auto ref = refs.begin(); ref != refs.end() && damages.size() < kDamagesMax;
                 ++ref) {
                if (const auto value = value_of(*ref); !value)
                    damages.push_back({value_file_name(ref->place.file), ref->place.offset,
                                       value.error().message});
                done(read += ref->size);
            }
        };
        verify_values();
        for (const SegmentInfo& segment : segments_) {
            // A segment that cannot be read is among the damaged tables.
            if (!damage_in([&] { refs = referenced_values(*this, segment); }).empty()) continue;
            std::uint64_t earlier_bytes = 0;
            for (ValueRef& ref : refs) ref.place = place_of(ref, segment.end_page, earlier_bytes);
            verify_values();
        }
        return damages;
    }

    Result<ArchiveCounts> count() override {
        ArchiveCounts counts;
        const auto wrong = [&](const std::string& what) {
            return Error{kv::damaged(directory_, what)};
        };
        rocksdb::ReadOptions options = iterator_options();
        options.fill_cache = false;
        const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(options));
        Sessions sessions;
        Expiries expiries;
        for (at->SeekToFirst(); at->Valid(); at->Next()) {
            const std::string_view name = view(at->key());
            if (name.empty()) return wrong("a record without a name");
            if (name.front() == kv::kUserPrefix) {
                const auto found = kv::decode_record(view(at->value()));
                if (!found) return wrong("a value without a revision");
                if (found->revision > progress_.applied.index.value)
                    return wrong("a key is newer than the state");
                ++counts.keys;
                counts.key_bytes += name.size() - 1;
                counts.value_bytes += found->value.size();
                const auto large = references_.find(name.substr(1));
                if (large != references_.end()) counts.value_bytes += large->second.size;
            } else if (name.front() == Sessions::kSpace) {
                if (!sessions.load(name, view(at->value())))
                    return wrong("a session cannot be read");
                ++counts.sessions;
            } else if (name.front() == auth::Keyring::kSpace) {
                auto keyring = auth::Keyring::decode(view(at->value()));
                if (!keyring) return wrong("the keyring cannot be read");
                counts.keyring = std::move(*keyring);
            } else if (name.front() == Expiries::kSpace) {
                if (!expiries.load(name)) return wrong("an expiry cannot be read");
            }
        }
        if (!at->status().ok()) return wrong(at->status().ToString());
        return counts;
    }

    Status load_parts(KvParts& parts, bool with_history) override {
        parts.progress = progress_;
        parts.read_configuration();
        const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(iterator_options()));
        const std::string damage = damage_in([&] {
            const auto each_note = [&](char space, const KvParts::UseNote& use) {
                if (space == Expiries::kSpace || space == OutcomeNotes::kSpace) return;
                const bool history = space == KvHistory::kSpace || space == KvHistory::kOldSpace;
                if (history && !with_history) return;
                const std::string begin(1, space);
                for (at->Seek(begin); at->Valid() && at->key().starts_with(begin); at->Next())
                    use(view(at->key()), view(at->value()));
                if (!at->status().ok()) throw StateDamaged(at->status().ToString());
            };
            parts.load(each_note, *this);
        });
        if (!damage.empty()) return Error{kv::damaged(directory_, damage)};
        return Done{};
    }

    std::optional<std::string> read_block(std::uint64_t segment, std::uint64_t block) override {
        return segment_files::read_block(*db_, directory_, segment, block);
    }

    bool read_values(std::uint64_t segment, std::uint64_t earlier_bytes,
                     std::vector<ValueRead> reads) override {
        for (ValueRead& read : reads) {
            read.ref.place = place_of(read.ref, segment, earlier_bytes);
            values_->read({&read, 1});
            verify_value(read.ref, {read.into, read.got});
        }
        return true;
    }

    Status each(std::string_view prefix, const Use& use) override {
        rocksdb::ReadOptions options = iterator_options();
        options.fill_cache = false;
        const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(options));
        const std::string begin = std::string(1, kv::kUserPrefix) + std::string(prefix);
        for (at->Seek(begin); at->Valid() && view(at->key()).starts_with(begin); at->Next()) {
            auto found = kv::decode_record(view(at->value()));
            if (!found) return Error{kv::damaged(directory_, "a value without a revision")};
            const std::string_view key = view(at->key()).substr(1);
            if (const auto large = references_.find(key); large != references_.end()) {
                const auto value = value_of(large->second);
                if (!value) return value.error();
                found = KvFound{*value, large->second.revision, large->second.expires_at};
            }
            if (!use(key, *found)) return Done{};
        }
        if (!at->status().ok()) return Error{kv::damaged(directory_, at->status().ToString())};
        return Done{};
    }

private:
    // A damaged history does not keep the keys from being read. A read of the history reports it.
    void load_history_references(std::size_t attachments) {
        std::string record;
        if (!db_->Get(rocksdb::ReadOptions(), std::string(1, KvHistory::kSpace), &record).ok())
            return;
        damage_in([&] {
            segments_ = KvHistory::segments_with_references(record, *this, progress_.applied.index);
        });
        if (attachments < segments_.size()) return;
        FileNumber attachment = attachments - segments_.size();
        for (const SegmentInfo& segment : segments_) attachments_[segment.end_page] = attachment++;
    }

    // Returns the place of a segment's next value, and adds its size to `earlier_bytes`.
    ValuePlace place_of(const ValueRef& ref, std::uint64_t segment,
                        std::uint64_t& earlier_bytes) const {
        const auto offset = static_cast<std::uint32_t>(earlier_bytes);
        earlier_bytes += ref.size;
        const auto attachment = attachments_.find(segment);
        return attachment == attachments_.end() ? ref.place
                                                : ValuePlace{attachment->second, offset};
    }

    // Valid until the next call.
    Result<std::string_view> value_of(const ValueRef& ref) {
        value_.resize(ref.size);
        ValueRead read{ref, value_.data()};
        values_->read({&read, 1});
        const std::string damage = damage_in([&] { verify_value(ref, {read.into, read.got}); });
        if (!damage.empty()) return Error{damage};
        return std::string_view(value_);
    }

    const std::string directory_;
    const std::unique_ptr<rocksdb::DB> db_;
    std::vector<rocksdb::LiveFileMetaData> files_;
    KvProgress progress_;
    std::map<std::string, ValueRef, std::less<>> references_;  // by key
    std::vector<SegmentInfo> segments_;                // The segments that refer to large values.
    std::map<std::uint64_t, FileNumber> attachments_;  // In a backup, the attachment of each.
    std::unique_ptr<ValueDisk> values_;
    std::string value_;
};

}  // namespace

std::optional<std::string> KvArchive::newer_format(const std::string& directory) {
    if (auto newer = file_format::newer_tables(directory)) return newer;
    std::unique_ptr<rocksdb::DB> db;
    const auto opened = file_format::open_read_only(options_to_read(), directory, db);
    if (!opened.ok()) return file_format::newer_manifest(directory, opened);
    std::string progress;
    if (!db->Get(rocksdb::ReadOptions(), slice(kv::kProgressKey), &progress).ok())
        return std::nullopt;
    if (auto newer = file_format::newer_records(directory, progress)) return newer;
    std::string bytes;
    if (!db->Get(rocksdb::ReadOptions(), slice(kv::kConfigurationKey), &bytes).ok())
        return std::nullopt;
    const auto stored = kv::decode_configuration(bytes);
    const Status known = check_cluster_version("the state", stored ? stored->body.view() : "");
    return known ? std::nullopt : std::optional(known.error().message);
}

Result<std::unique_ptr<KvArchive>> KvArchive::open(const std::string& directory) {
    if (const auto newer = newer_format(directory)) return Error{*newer, /*newer_format=*/true};
    std::unique_ptr<rocksdb::DB> db;
    const auto status = file_format::open_read_only(options_to_read(), directory, db);
    if (!status.ok()) return Error{kv::damaged(directory, status.ToString())};
    auto archive = std::make_unique<RocksdbArchive>(directory, std::move(db));
    if (const Status loaded = archive->load(); !loaded) return loaded.error();
    if (const Status loaded = archive->load_references(); !loaded) return loaded.error();
    return std::unique_ptr<KvArchive>(std::move(archive));
}

}  // namespace raftbus
