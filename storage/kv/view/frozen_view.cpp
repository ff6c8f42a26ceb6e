// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/view/frozen_view.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "storage/commands/numbers.hpp"
#include "storage/disk/run_sorter.hpp"
#include "storage/kv/view/record_walk.hpp"
#include "storage/kv/view/view_source.hpp"

namespace raftbus {
namespace {

// Collects the records of one part, and reads their large values together.
class PartBuilder {
public:
    PartBuilder(std::uint64_t bytes_max, bool keys_only)
        : bytes_max_(bytes_max), keys_only_(keys_only) {}

    bool full() const { return part_.count > 0 && part_.records.size() >= bytes_max_; }

    void add(const WalkedRecord& record) {
        std::string& records = part_.records;
        if (part_.count++ == 0) records.reserve(bytes_max_ + bytes_max_ / kSlackOneIn);
        records += record.head;
        if (keys_only_) return;
        records += record.small_value;
        if (!record.large_value) return;
        reads_.push_back({*record.large_value});
        places_.push_back(records.size());
        records.resize(records.size() + record.large_value->size);
    }

    ViewPart finish(const ValueFiles* files) {
        for (std::size_t i = 0; i < reads_.size(); ++i) reads_[i].into = &part_.records[places_[i]];
        CHECK(files || reads_.empty(), "a state with large values has their files");
        if (!reads_.empty()) files->read(std::move(reads_));
        part_.more = full();
        return std::move(part_);
    }

private:
    static constexpr std::uint64_t kSlackOneIn = 8;  // This leaves room for the last record.

    const std::uint64_t bytes_max_;
    const bool keys_only_;
    ViewPart part_;
    std::vector<ValueRead> reads_;
    std::vector<std::size_t> places_;  // The place of each read's value in the records.
};

// Reads the checkpoint as far as the reader has come.
class ViewByKey final : public FrozenView {
public:
    explicit ViewByKey(ViewSource source) : source_(std::move(source)) {}

    void rewind() override { walk_.reset(); }

    ViewPart read(std::uint64_t bytes_max, bool keys_only) override {
        if (!walk_) walk_.emplace(source_.checkpoint, source_.options.selection);
        PartBuilder part(bytes_max, keys_only);
        while (!part.full()) {
            const std::optional<WalkedRecord> record = walk_->next();
            if (!record) break;
            part.add(*record);
        }
        return part.finish(source_.files.get());
    }

private:
    const ViewSource source_;
    std::optional<RecordWalk> walk_;
};

// Sorts all records first, with their small values. Large values stay in their files, where the
// order of revisions is nearly the order of their places.
//
// Invariant: the checkpoint is held only until the sort is complete.
class ViewByRevision final : public FrozenView {
public:
    explicit ViewByRevision(ViewSource source)
        : files_(std::move(source.files)),
          pins_(std::move(source.pins)),
          sort_bytes_(source.options.sort_bytes),
          sorter_(source.checkpoint->sort_space(), sort_bytes_),
          walk_(std::in_place, std::move(source.checkpoint), source.options.selection) {}

    void rewind() override {
        if (!walk_ && std::exchange(moved_, false)) sorted_.emplace(sorter_);
    }

    ViewPart read(std::uint64_t bytes_max, bool keys_only) override {
        if (walk_) sort_some();
        if (walk_) return {.more = true, .sorting = true, .memory_bytes = sort_bytes_};
        moved_ = true;
        PartBuilder builder(bytes_max, keys_only);
        for (; !builder.full() && sorted_->valid(); sorted_->next()) builder.add(sorted_record());
        ViewPart part = builder.finish(files_.get());
        part.memory_bytes = sorter_.memory_bytes();
        return part;
    }

private:
    static constexpr std::uint64_t kStepBytes = 8 << 20;

    // Records of one revision stay in the order of the walk.
    void sort_some() {
        std::string place, entry;
        for (std::uint64_t bytes = 0; bytes < kStepBytes; bytes += place.size() + entry.size()) {
            const std::optional<WalkedRecord> record = walk_->next();
            if (!record) {
                sorted_.emplace(sorter_);
                return walk_.reset();
            }
            place.clear();
            append_big_endian(place, record->revision);
            append_big_endian(place, walked_++);
            encode(*record, entry);
            sorter_.add(place, entry);
        }
    }

    static void encode(const WalkedRecord& record, std::string& entry) {
        entry.clear();
        append_sized(entry, record.head);
        append_sized(entry, record.small_value);
        if (!record.large_value) return;
        const ValueRef& large = *record.large_value;
        append_varint(entry, large.place.file);
        for (const std::uint32_t number : {large.place.offset, large.size, large.crc})
            append_varint(entry, number);
    }

    WalkedRecord sorted_record() const {
        VarintReader in(sorted_->value());
        const auto word = [&in] { return static_cast<std::uint32_t>(in.number()); };
        WalkedRecord record{.head = in.sized(),
                            .revision = big_endian_at(sorted_->key()),
                            .small_value = in.sized()};
        if (!in.done())
            record.large_value = ValueRef{.place = {in.number(), word()},
                                          .size = word(),
                                          .crc = word(),
                                          .revision = record.revision,
                                          .expires_at = {}};
        CHECK(in.ok(), "the sorter returns the entries that it was given");
        return record;
    }

    const std::shared_ptr<ValueFiles> files_;
    const FilePins pins_;
    const std::uint64_t sort_bytes_;
    RunSorter sorter_;
    std::optional<RecordWalk> walk_;           // It is set until the sort is complete.
    std::uint64_t walked_ = 0;                 // The number of records in the sorter.
    std::optional<RunSorter::Cursor> sorted_;  // It is set once the sort is complete.
    bool moved_ = false;                       // That cursor has left the first record.
};

}  // namespace

std::shared_ptr<FrozenView> KvBase::frozen_view(ViewSource source) {
    CHECK(source.checkpoint.get() == this, "the source keeps this checkpoint alive");
    if (source.options.selection.by_revision)
        return std::make_shared<ViewByRevision>(std::move(source));
    return std::make_shared<ViewByKey>(std::move(source));
}

}  // namespace raftbus
