// SPDX-License-Identifier: MPL-2.0
#include "storage/log/log.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "storage/log/applied_mark.hpp"
#include "storage/log/batch_index.hpp"
#include "storage/log/divergence_mark.hpp"
#include "storage/log/format.hpp"
#include "storage/log/reader.hpp"
#include "storage/log/recovery.hpp"
#include "storage/log/stored_promise.hpp"
#include "storage/log/writer.hpp"
#include "storage/values/files.hpp"

namespace raftbus {

RecoveredLog report_of(const Recovery& recovery) {
    RecoveredLog log;
    log.hard_state = recovery.hard_state;
    log.before_first = recovery.index.before_first();
    log.last = recovery.index.last();
    if (log.hard_state.term < log.last.term) log.hard_state = {log.last.term, NodeId{}};
    log.term_starts = recovery.index.term_starts();
    const BatchIndex& index = recovery.index;
    for (auto batch = index.find(index.first()); batch != index.end(); ++batch)
        if (batch->count > 1) log.long_batches.push_back({batch->first, batch->last().index});
    log.newest_time = recovery.newest_time;
    log.torn_bytes = recovery.torn_bytes;
    log.configurations = recovery.configurations;
    CHECK(log.term_starts.empty() == (log.last.index == log.before_first.index),
          "every entry belongs to a run of equal terms");
    return log;
}

bool reaches(const RecoveredLog& log, EntryId entry) {
    if (entry.index > log.last.index) return false;
    if (entry.index <= log.before_first.index) return true;
    const auto after = std::ranges::upper_bound(log.term_starts, entry.index, {}, &EntryId::index);
    return after != log.term_starts.begin() && std::prev(after)->term == entry.term;
}

namespace {

using Claim = LogWriter::Claim;

Claim essential_claim() {
    return Claim::essential;
}

Claim claim_of(const std::vector<Batch>& batches, const BodyPolicy& policy) {
    const auto essential = [&](const Batch& batch) {
        return batch.header.kind != BatchKind::commands ||
               policy.allowed_when_full(batch.body.view());
    };
    return std::ranges::all_of(batches, essential) ? Claim::essential : Claim::ordinary;
}

class SegmentedLog : public Log {
public:
    SegmentedLog(Disk& disk, const LogOptions& options, const BodyPolicy& policy, Recovery recovery)
        : disk_(disk),
          options_(options),
          policy_(policy),
          recovered_(report_of(recovery)),
          index_(std::move(recovery.index)),
          hard_state_(recovery.hard_state),
          writer_(disk, options, std::move(recovery.end)),
          reader_(disk, options.identity) {
        const EntryId applied = load_applied_mark(disk, options.identity);
        if (reaches(recovered_, applied)) recovered_.committed = applied;
        recovered_.promise = load_promise(disk);
        std::for_each(index_.find(index_.first()), index_.end(),
                      [this](const BatchLocation& batch) { announce(batch); });
    }

    const RecoveredLog& recovered() const override { return recovered_; }
    EntryId before_first() const override { return index_.before_first(); }
    LogIndex first() const override { return index_.first(); }
    EntryId last() const override { return index_.last(); }

    Duration store_promise(Duration length) override {
        if (save_promise(disk_, length)) recovered_.promise = length;
        return recovered_.promise;
    }
    std::optional<Divergence> stored_divergence() override { return load_divergence(disk_); }
    bool store_divergence(const std::optional<Divergence>& diverged) override {
        return save_divergence(disk_, diverged);
    }

    bool stage(const HardState& hard_state) override {
        CHECK(hard_state.term >= hard_state_.term, "the term never falls");
        if (hard_state.term == hard_state_.term && hard_state_.vote)
            CHECK(hard_state.vote == hard_state_.vote, "one vote per term");
        std::vector<RecordParts> records;
        records.push_back(make_hard_state_record(hard_state));
        if (!writer_.make_room(records, essential_claim)) return false;
        writer_.place(std::move(records.front()), before());
        hard_state_ = hard_state;
        return true;
    }

    bool stage(LogIndex truncate_from, const std::vector<Batch>& batches, bool essential) override {
        const LogIndex end = index_.last().index.next();
        if (truncate_from)
            CHECK(index_.is_edge(truncate_from), "a log is truncated between two batches");
        CHECK(contiguous(batches, truncate_from ? truncate_from : end),
              "batches must follow the log's end");
        const bool truncates = truncate_from && truncate_from < end;
        std::vector<RecordParts> records;
        records.reserve(batches.size() + 1);
        if (truncates) records.push_back(make_truncate_record(truncate_from));
        const FilePin offered = offered_.file;  // until the log has it
        for (const Batch& batch : batches) records.push_back(record_of(batch));
        const auto claim = [&] {
            return essential ? Claim::essential : claim_of(batches, policy_);
        };
        if (!writer_.make_room(records, claim)) return false;

        auto record = records.begin();
        if (truncates) {
            writer_.place(std::move(*record++), before());
            index_.truncate_from(truncate_from);
            writer_.truncate_after(index_.last());
        }
        for (const Batch& batch : batches) place(batch.header, std::move(*record++));
        CHECK(record == records.end(), "room was made for another change than this one");
        return true;
    }

    SideloadedBody sideload(SharedBytes body) const override {
        FilePin file = options_.values ? options_.values->sideload(body.view()) : nullptr;
        return {std::move(body), std::move(file)};
    }
    void offer(SideloadedBody sideloaded) override { offered_ = std::move(sideloaded); }

    void sync() override { writer_.sync(); }
    void seal() override { writer_.seal(); }
    void note_applied(EntryId applied) override {
        if (applied.index) save_applied_mark(disk_, options_.identity, applied);
    }
    LogRoom room() override { return writer_.room(); }
    bool has_surplus() override { return disk_.has_surplus(); }
    void trim() override { disk_.trim(); }

    // The log always begins where a segment begins, so that a restart finds the same beginning.
    void compact(LogIndex flushed, Keep keep) override {
        const bool all = keep == Keep::nothing;
        CHECK(!writer_.staged(), "staged records may be of what is dropped");
        CHECK(flushed <= index_.last().index, "the state is never ahead of the log");
        const bool heavy = writer_.segments().back().sideloaded_bytes() >= options_.segment_bytes;
        const Claim claim = all && writer_.holds_idle_segment() ? Claim::essential : Claim::none;
        if ((all || heavy) && index_.last().index > writer_.segments().back().before.index &&
            writer_.begin_segment(before(), claim))
            writer_.sync();
        while (may_drop_oldest(flushed) && (all || keeps_too_much(flushed)))
            writer_.remove_oldest(all ? OldFile::removed : OldFile::recycled);
        const EntryId kept_after = writer_.segments().front().before;
        if (kept_after.index <= index_.before_first().index) return;
        CHECK(kept_after.index <= flushed, "only the log holds what is not flushed");
        index_.drop_to(kept_after);
    }

    // In a segment of its own, so that all older entries can be removed. On a full disk the record
    // goes into the current segment: a start may depend on it.
    bool restart_after(EntryId entry) override {
        CHECK(!writer_.staged(), "staged records may be of what is forgotten");
        CHECK(bool(entry.index), "a snapshot holds something");
        std::vector<RecordParts> records;
        records.push_back(make_restart_record(entry));
        writer_.begin_segment(before(), Claim::essential);
        if (!writer_.make_room(records, essential_claim)) return false;
        writer_.place(std::move(records.front()), before());
        writer_.sync();
        index_.restart_after(entry);
        while (writer_.segments().size() > 1) writer_.remove_oldest(OldFile::removed);
        writer_.truncate_after(entry);  // the old log may have been longer
        recovered_ = {.hard_state = recovered_.hard_state,
                      .before_first = entry,
                      .last = entry,
                      .torn_bytes = recovered_.torn_bytes,
                      .promise = recovered_.promise};
        if (recovered_.hard_state.term < entry.term) recovered_.hard_state = {entry.term, NodeId{}};
        return true;
    }

    std::vector<Batch> read(LogIndex from, std::uint64_t bytes_max) override {
        CHECK(!writer_.staged(), "staged batches cannot be read yet");
        std::vector<Batch> batches;
        std::uint64_t bytes = 0;
        for (auto it = index_.find(from); it != index_.end() && bytes <= bytes_max; ++it) {
            batches.push_back(reader_.read(*it));
            bytes += batches.back().bytes();
        }
        return batches;
    }

private:
    bool may_drop_oldest(LogIndex flushed) const {
        const auto& segments = writer_.segments();
        return segments.size() > 1 && segments[1].before.index <= flushed;
    }
    bool keeps_too_much(LogIndex flushed) const {
        std::uint64_t bytes = 0;
        for (const SegmentStart& segment : writer_.segments())
            bytes += segment.bytes + segment.sideloaded_bytes();
        const LogIndex kept_after = writer_.segments().front().before.index;
        return bytes > options_.keep_bytes ||
               index_.entries_between(kept_after, flushed) > options_.keep_entries;
    }

    LogWriter::Before before() const { return {index_.last(), hard_state_}; }

    RecordParts record_of(const Batch& batch) {
        constexpr std::size_t kAlignedFrom = 128 << 10;  // the filler costs 1.6 % of it on average
        const SharedBytes &body = batch.body, &offered = offered_.body;
        if (offered_.file && batch.header.kind == BatchKind::commands &&
            body.size() == offered.size() && (body.data() == offered.data() || body == offered))
            return make_batch_record(batch, {std::exchange(offered_, {}).file->number,
                                             static_cast<std::uint32_t>(body.size())});
        RecordParts record = make_batch_record(batch);
        if (options_.align_bodies && body.size() >= kAlignedFrom) add_filler(record);
        return record;
    }

    void place(const BatchHeader& header, RecordParts record) {
        const LogWriter::Place place = writer_.place(std::move(record), before());
        const BatchLocation batch{.first = header.first,
                                  .term = header.term,
                                  .segment = place.segment,
                                  .count = header.count,
                                  .offset = static_cast<std::uint32_t>(place.offset),
                                  .bytes = static_cast<std::uint32_t>(place.bytes),
                                  .body = static_cast<std::uint32_t>(place.body),
                                  .tick = header.kind == BatchKind::tick};
        index_.add(batch);
        announce(batch);
    }

    void announce(const BatchLocation& batch) const {
        if (!options_.values) return;
        const auto& segments = writer_.segments();
        const auto& files = segments.at(batch.segment - segments.front().number).sideloaded;
        const EntryId first{batch.first, batch.term};
        if (const auto file = files.find(batch.offset); file != files.end())
            return options_.values->add_body(first, batch.segment, {file->second.number, 0},
                                             file->second.bytes);
        options_.values->add_body(first, batch.segment, {batch.segment, batch.offset + batch.body},
                                  batch.bytes - batch.body);
    }

    Disk& disk_;
    const LogOptions options_;
    const BodyPolicy policy_;
    RecoveredLog recovered_;
    BatchIndex index_;      // with what is staged
    HardState hard_state_;  // as saved or staged
    LogWriter writer_;
    LogReader reader_;
    SideloadedBody offered_;
};

}  // namespace

Result<std::unique_ptr<Log>> Log::open(Disk& disk, const LogOptions& options,
                                       const BodyPolicy& policy) {
    Result<Recovery> recovery = recover_log(disk, options);
    if (!recovery) return recovery.error();
    return std::unique_ptr<Log>(
        std::make_unique<SegmentedLog>(disk, options, policy, std::move(recovery.value())));
}

}  // namespace raftbus
