// SPDX-License-Identifier: MPL-2.0
// One of the files that know RocksDB, like rocksdb_state.cpp.
#include "storage/kv/rocksdb/archive.hpp"

#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <numeric>

#include "storage/kv/history/segment.hpp"
#include "storage/kv/metadata/expiries.hpp"
#include "storage/kv/metadata/parts.hpp"
#include "storage/kv/metadata/sessions.hpp"
#include "storage/kv/records.hpp"
#include "storage/kv/rocksdb/file_format.hpp"
#include "storage/kv/rocksdb/segment_files.hpp"
#include "storage/kv/rocksdb/state_files.hpp"
#include "storage/old/attached_values.hpp"
#include "storage/values/packed_values.hpp"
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
    // Indexes and filters would otherwise stay in memory for every open file.
    rocksdb::BlockBasedTableOptions table;
    table.cache_index_and_filter_blocks = true;
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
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

    // The large values of a backup are in its attachments, and a node's are next to its state.
    Status load_references() {
        values_ = open_posix_value_disk(directory_, nullptr);
        for (const auto& [number, bytes] : values_->list()) attachment_sizes_.push_back(bytes);
        if (attachment_sizes_.empty())
            values_ =
                open_posix_value_disk(std::filesystem::path(directory_).parent_path(), nullptr);
        const std::string damage = damage_in([&] {
            if (!attachment_sizes_.empty() && packs_values(progress_)) load_packed_values();
            load_history_references(packed_ ? 0 : attachment_sizes_.size());
            for (References next(*this); next.valid(); next.advance())
                value_bytes_ += next.ref().size;
        });
        if (!damage.empty()) return Error{kv::damaged(directory_, damage)};
        return Done{};
    }

    const KvProgress& progress() const override { return progress_; }

    std::uint64_t bytes() const override {
        std::uint64_t bytes = 0;
        for (const auto& file : files_) bytes += file.size;
        if (packed_) return std::reduce(attachment_sizes_.begin(), attachment_sizes_.end(), bytes);
        for (const SegmentInfo& segment : segments_) bytes += segment.referenced;
        return bytes + value_bytes_;
    }

    std::vector<Damage> verify(const std::function<void(std::uint64_t)>& done) override {
        std::vector<Damage> damages;
        std::uint64_t read = 0, damaged_values = 0;
        const std::map<std::string, std::uint64_t> segments = segment_files::by_file_name(*db_);
        for (const auto& file : files_) {
            const std::string path = file.db_path + file.name;
            const std::string name = std::filesystem::path(file.name).filename();
            rocksdb::SstFileReader reader(options_to_read());
            auto status = reader.Open(path);
            if (status.ok()) status = reader.VerifyChecksum();
            if (!status.ok())
                damages.emplace_back(table_damage(name, status)).in_history =
                    segments.contains(name);
            done(read += file.size);
        }
        const auto verify_values = [&](std::vector<ValueRef> refs, bool in_history) {
            constexpr std::size_t kDamagesMax = 100;
            constexpr std::uint64_t kBytesAtOnce = 1 << 20;
            std::ranges::sort(refs, {}, &ValueRef::place);
            std::string bytes;
            for (auto end = refs.begin(); end != refs.end() && damaged_values < kDamagesMax;) {
                const auto begin = end;
                for (std::uint64_t size = 0; end != refs.end() && size < kBytesAtOnce; ++end)
                    size += end->size;
                for (const ValueRead& one : read_together({begin, end}, bytes)) {
                    const std::string damage =
                        damage_in([&] { verify_value(one.ref, {one.into, one.got}); });
                    if (damage.empty() || damaged_values == kDamagesMax) continue;
                    damages.push_back({value_file_name(one.ref.place.file), one.ref.place.offset,
                                       damage, in_history});
                    ++damaged_values;
                }
                done(read += bytes.size());
            }
        };
        // References that cannot be read are among the damaged tables.
        std::optional<HistoryDamaged> past;
        const std::string damage = damage_in(
            [&] { past = history_damage_in([&] { each_group_of_values(verify_values); }); });
        if (!damage.empty() && std::ranges::all_of(damages, &Damage::in_history))
            damages.push_back({"", 0, damage});
        if (past && damages.empty()) damages.push_back({"", 0, past->what(), /*in_history=*/true});
        return damages;
    }

    Result<ArchiveCounts> count() override {
        ArchiveCounts counts{.value_bytes = value_bytes_};
        const auto wrong = [&](const std::string& what) {
            return Error{kv::damaged(directory_, what)};
        };
        rocksdb::ReadOptions options = iterator_options();
        options.fill_cache = false;
        const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(options));
        Sessions sessions;
        Expiries expiries;
        // The segments of the history precede the keys, and verify() has read them.
        for (at->Seek(std::string(1, kv::kSegmentPrefix + 1)); at->Valid(); at->Next()) {
            const std::string_view name = view(at->key());
            if (name.front() == kv::kUserPrefix) {
                const auto found = kv::decode_record(view(at->value()));
                if (!found) return wrong("a value without a revision");
                if (found->revision > progress_.applied.index.value)
                    return wrong("a key is newer than the state");
                ++counts.keys;
                counts.key_bytes += name.size() - 1;
                counts.value_bytes += found->value.size();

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
        const auto each_wanted_note = [&](char space, const UseStoredNote& use) {
            if (space == Expiries::kSpace || space == OutcomeNotes::kSpace) return;
            const bool history = space == KvHistory::kSpace || space == KvHistory::kOldSpace;
            if (history && !with_history) return;
            if (const Status read = each_note(space, use); !read)
                throw StateDamaged(read.error().message);
        };
        const std::string damage = damage_in([&] { parts.load(each_wanted_note, *this); });
        if (!damage.empty()) return Error{kv::damaged(directory_, damage)};
        if (const std::optional<HistoryDamaged> past = parts.history.take_damage())
            return Error{kv::damaged(directory_, past->what())};
        return Done{};
    }

    Status each_note(char space, const UseStoredNote& use) override {
        const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(iterator_options()));
        const std::string begin(1, space);
        for (at->Seek(begin); at->Valid() && at->key().starts_with(begin); at->Next())
            use(view(at->key()), view(at->value()));
        if (!at->status().ok()) return Error{at->status().ToString()};
        return Done{};
    }

    std::optional<std::string> read_block(std::uint64_t segment, std::uint64_t block) override {
        return segment_files::read_block(*db_, directory_, segment, block);
    }

    Status each(std::string_view prefix, LargeValueAccess access, const Use& use) override {
        Status status = Done{};
        const std::string damage = damage_in([&] { status = visit(prefix, access, use); });
        return damage.empty() ? status : Error{kv::damaged(directory_, damage)};
    }

private:
    // Walks over the references of the keys in order, and gives each the place that it has here.
    // Throws StateDamaged.
    class References {
    public:
        explicit References(const RocksdbArchive& archive)
            : archive_(archive), attached_(archive.attachment_sizes_) {
            rocksdb::ReadOptions options = iterator_options();
            options.fill_cache = false;
            at_.reset(archive.db_->NewIterator(options));
            at_->Seek(std::string(1, ValueRef::kSpace));
            decode();
        }

        bool valid() const {
            return at_->Valid() && view(at_->key()).starts_with(ValueRef::kSpace);
        }
        std::string_view key() const { return view(at_->key()).substr(1); }
        const ValueRef& ref() const { return ref_; }
        void advance() {
            at_->Next();
            decode();
        }

    private:
        void decode() {
            if (!at_->Valid() && !at_->status().ok()) throw StateDamaged(at_->status().ToString());
            if (!valid()) return;
            ref_ = decode_reference(view(at_->value()));
            if (archive_.packed_)
                ref_.place = archive_.packed_->place_of(ref_);
            else if (!archive_.attachment_sizes_.empty())
                ref_.place = attached_.next(ref_.size);
        }

        const RocksdbArchive& archive_;
        AttachedPlaces attached_;
        std::unique_ptr<rocksdb::Iterator> at_;
        ValueRef ref_;
    };

    // Walks over the keys with a prefix that have large values. Neighbouring keys have their values
    // in different files, so it reads a window of values at a time, and opens each file once for
    // it. Throws StateDamaged.
    class LargeKeys {
    public:
        LargeKeys(const RocksdbArchive& archive, std::string_view prefix, LargeValueAccess access)
            : archive_(archive), prefix_(prefix), access_(access), unread_(archive) {
            while (unread_.valid() && unread_.key() < prefix) unread_.advance();
        }

        // Returns nullopt if the key has no large value. The keys must ascend from call to call.
        // The view is valid until the next call.
        std::optional<KvFound> find(std::string_view key) {
            for (;; window_.pop_front()) {
                if (window_.empty()) fill_window();
                if (window_.empty() || window_.front().key > key) return std::nullopt;
                if (window_.front().key == key) return window_.front().found;
            }
        }

    private:
        struct Entry {
            std::string key;
            KvFound found;
        };

        void fill_window() {
            constexpr std::uint64_t kWindowBytes = 16 << 20;
            std::vector<ValueRef> refs;
            for (std::uint64_t size = 0;
                 size < kWindowBytes && unread_.valid() && unread_.key().starts_with(prefix_);
                 unread_.advance()) {
                const ValueRef& ref = refs.emplace_back(unread_.ref());
                window_.push_back({std::string(unread_.key()),
                                   KvFound{{}, ref.revision, ref.expires_at, ref.size}});
                size += sizeof(Entry) + unread_.key().size() + ref.size;
            }
            if (access_ == LargeValueAccess::size_only) return;
            for (const ValueRead& read : archive_.read_together(refs, values_))
                verify_value(read.ref, {read.into, read.got});
            std::string_view values = values_;
            for (Entry& entry : window_) {
                entry.found.value = values.substr(0, std::exchange(entry.found.unread, 0));
                values.remove_prefix(entry.found.value.size());
            }
        }

        const RocksdbArchive& archive_;
        const std::string_view prefix_;
        const LargeValueAccess access_;
        References unread_;  // It is at the first key after the window.
        std::deque<Entry> window_;
        std::string values_;  // The entries of the window point into these bytes.
    };

    Status visit(std::string_view prefix, LargeValueAccess access, const Use& use) {
        LargeKeys large(*this, prefix, access);
        rocksdb::ReadOptions options = iterator_options();
        options.fill_cache = false;
        const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(options));
        const std::string begin = std::string(1, kv::kUserPrefix) + std::string(prefix);
        for (at->Seek(begin); at->Valid() && view(at->key()).starts_with(begin); at->Next()) {
            const auto found = kv::decode_record(view(at->value()));
            if (!found) return Error{kv::damaged(directory_, "a value without a revision")};
            const std::string_view key = view(at->key()).substr(1);
            if (!use(key, large.find(key).value_or(*found))) return Done{};
        }
        if (!at->status().ok()) return Error{kv::damaged(directory_, at->status().ToString())};
        return Done{};
    }

    void read_values(std::span<HistoryValue* const> values, std::vector<ValueRead> reads) override {
        for (std::size_t i = 0; i < reads.size(); ++i) {
            ValueRead& read = reads[i];
            read.ref.place = place_of(*values[i]);
            values_->read({&read, 1});
            verify_value(read.ref, {read.into, read.got});
        }
    }

    // Calls `use` with all large values, a bounded number at a time, and with whether they are
    // those of the history. The values of the keys come first. Throws HistoryDamaged or
    // StateDamaged.
    void each_group_of_values(const std::function<void(std::vector<ValueRef>, bool)>& use) {
        if (packed_) {
            for (std::size_t i = 0; i < attachment_sizes_.size(); ++i)
                use(packed_->values_of(i), false);
        } else {
            constexpr std::size_t kGroupSize = 65'536;
            std::vector<ValueRef> refs;
            for (References next(*this); next.valid(); next.advance()) {
                refs.push_back(next.ref());
                if (refs.size() == kGroupSize) use(std::exchange(refs, {}), false);
            }
            use(std::move(refs), false);
        }
        for (const SegmentInfo& segment : segments_) {
            std::vector<ValueRef> refs;
            within_segment(segment.end_page, [&] {
                for (const HistoryValue& value : referenced_values(*this, segment))
                    refs.emplace_back(value.ref).place = place_of(value);
            });
            if (!packed_) use(std::move(refs), true);
        }
    }

    void load_packed_values() {
        const auto first_bytes = [&](FileNumber attachment, std::uint64_t count) {
            std::string bytes(count, '\0');
            ValueRead read{{{attachment, 0}, static_cast<std::uint32_t>(count)}, bytes.data()};
            values_->read({&read, 1});
            bytes.resize(read.got);
            return bytes;
        };
        packed_.emplace();
        for (FileNumber i = 0; i < attachment_sizes_.size(); ++i) {
            const auto bytes = PackedValues::table_bytes(first_bytes(i, PackedValues::kHeadBytes));
            packed_->load(first_bytes(i, bytes), attachment_sizes_[i]);
        }
    }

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

    ValuePlace place_of(const HistoryValue& value) const {
        if (packed_) return packed_->place_of(value.ref);
        const auto attachment = attachments_.find(value.segment);
        if (attachment == attachments_.end()) return value.ref.place;
        return {attachment->second, static_cast<std::uint32_t>(value.earlier_bytes)};
    }

    // Fills `bytes` with the values, in the order of `refs`. Returns the reads in the order of
    // their places, and does not verify them.
    std::vector<ValueRead> read_together(std::span<const ValueRef> refs, std::string& bytes) const {
        std::size_t size = 0;
        for (const ValueRef& ref : refs) size += ref.size;
        bytes.resize(size);
        std::vector<ValueRead> reads;
        char* into = bytes.data();
        for (const ValueRef& ref : refs) {
            reads.push_back({ref, into});
            into += ref.size;
        }
        std::ranges::sort(reads, {}, [](const ValueRead& read) { return read.ref.place; });
        values_->read(reads);
        return reads;
    }

    const std::string directory_;
    const std::unique_ptr<rocksdb::DB> db_;
    std::vector<rocksdb::LiveFileMetaData> files_;
    KvProgress progress_;
    std::vector<std::uint64_t> attachment_sizes_;  // It is empty unless this is a backup.
    std::optional<PackedValues> packed_;           // It is set if the attachments have that form.
    std::uint64_t value_bytes_ = 0;                // The size of the large values of the keys.
    std::vector<SegmentInfo> segments_;            // The segments that refer to large values.
    std::map<std::uint64_t, FileNumber>
        attachments_;  // In an older backup, the attachment of each.
    std::unique_ptr<ValueDisk> values_;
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
