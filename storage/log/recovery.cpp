// SPDX-License-Identifier: MPL-2.0
#include "storage/log/recovery.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "storage/log/damage.hpp"
#include "storage/log/format.hpp"
#include "storage/log/reader.hpp"
#include "storage/values/reference.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kZerosAtOnce = 1 << 20;

// Overwrites the rest of the file with zeros, so that nothing of it is ever read again. Even where
// zeros are read now: they may be in the page cache only, and the disk may still hold part of an
// unfinished group.
void erase_from(DiskFile& file, std::uint64_t from) {
    CHECK(from <= file.size(), "records end within their segment");
    const std::string zeros(std::min(kZerosAtOnce, file.size() - from), '\0');
    std::vector<std::string_view> parts;
    for (std::uint64_t left = file.size() - from; left > 0; left -= parts.back().size())
        parts.push_back(std::string_view(zeros).substr(0, left));
    file.write(from, parts);
}

class Replay {
public:
    Replay(Disk& disk, const LogOptions& options) : disk_(disk), options_(options) {}

    // Only with `for_writing` are files changed, so that the log can continue at its end.
    Result<Recovery> run(bool for_writing) {
        if (Status s = find_segments(); !s) return s.error();
        if (Status s = set_blanks_aside(); !s) return s.error();
        for (std::uint64_t number : segments_)
            if (Status s = replay_segment(number); !s) return cause_of(s.error());
        if (!times_.empty()) result_.newest_time = times_.back().time;
        if (Status s = judge_end(); !s) return s.error();
        if (Status s = for_writing ? find_end() : Done{}; !s) return s.error();
        return std::move(result_);
    }

private:
    SegmentId id(std::uint64_t number) const { return {options_.identity, number}; }

    // A newer cluster version explains a record that cannot be read.
    Error cause_of(const Error& error) const {
        for (const StoredConfiguration& stored : result_.configurations)
            if (const Status known = check_cluster_version("the log", stored.body.view()); !known)
                return known.error();
        return error;
    }

    std::string content(std::uint64_t number) {
        const std::unique_ptr<DiskFile> file = disk_.open(segment_name(number));
        return file->read(0, file->size());
    }

    Status find_segments() {
        names_ = disk_.list();
        for (const std::string& name : names_)
            if (const auto number = segment_number(name)) segments_.push_back(*number);
        for (std::size_t i = 1; i < segments_.size(); ++i)
            if (segments_[i] != segments_.front() + i)
                return damage(segment_name(segments_.front() + i), 0,
                              "the file is missing, but later ones exist");
        oldest_ = segments_.empty() ? 0 : segments_.front();
        return Done{};
    }

    // Blanks are the last segments if nothing in them was ever durable: created ahead, from zeros
    // or a recycled file, or begun by a group that was not finished.
    Status set_blanks_aside() {
        while (!segments_.empty()) {
            const std::uint64_t number = segments_.back();
            const std::string bytes = content(number);
            if (bytes.size() < kSegmentBytesMin)
                return damage(segment_name(number), 0, "the file is shorter than any segment");
            const std::uint64_t used = used_bytes(bytes);
            if (used > 0) {
                const auto header = decode_segment_header(bytes);
                if (!header) return in_file(segment_name(number), header.error());
                if (*header && !recycled(**header)) return Done{};
                if (const auto proof = proof_of_damage(bytes, number, 0))
                    return damage(segment_name(number), 0,
                                  "the segment's header is damaged: " + *proof);
                torn_begin_ = *header ? end_of_records(bytes, number, 0) : used;
            }
            result_.end.blanks.push_front(number);
            segments_.pop_back();
            if (torn_begin_ > 0)
                break;  // the segment before it was complete and durable when this one was begun
        }
        return Done{};
    }

    // True if the file was an older segment, which has been dropped since.
    bool recycled(const SegmentHeader& header) const {
        return header.id.identity == options_.identity && header.id.number < oldest_;
    }

    // The end of the segment's last valid record that starts at `from` or later; 0 if there is
    // none.
    std::uint64_t end_of_records(std::string_view bytes, std::uint64_t number,
                                 std::uint64_t from) const {
        std::uint64_t end = 0;
        for (std::uint64_t at = from; at + kRecordHeaderBytes <= bytes.size();
             at += kRecordAlignment)
            if (const auto record = parse_record(bytes.substr(at), id(number), at))
                end = at + record->bytes;
        return end;
    }

    // There is no valid record at offset `torn`. If there was one, and it had been synced, a record
    // of a later group says that everything up to there was durable. Returns that proof.
    std::optional<std::string> proof_of_damage(std::string_view bytes, std::uint64_t number,
                                               std::uint64_t torn) const {
        for (std::uint64_t at = torn + kRecordAlignment; at + kRecordHeaderBytes <= bytes.size();
             at += kRecordAlignment) {
            const auto record = parse_record(bytes.substr(at), id(number), at);
            if (record && record->group_start > torn)
                return "a record at offset " + std::to_string(at) +
                       " was written after the damaged offset was synced";
        }
        return std::nullopt;
    }

    Status replay_segment(std::uint64_t number) {
        const std::string bytes = content(number);
        if (Status s = check_header(bytes, number); !s) return s;
        std::uint64_t at = kSegmentHeaderBytes;
        group_start_ = 0;
        ended_ = false;
        result_.end.sealed = false;
        while (!ended_) {
            const auto record = parse_record(std::string_view(bytes).substr(at), id(number), at);
            if (!record) break;
            if (const Status s = apply(*record, number, at); !s)
                return damage(segment_name(number), at, s.error().message);
            group_start_ = record->group_start;
            at += record->bytes;
        }
        result_.end.offset = at;
        CHECK(group_start_ <= at, "apply() refuses such a record");
        last_group_ = bytes.substr(group_start_, at - group_start_);
        if (ended_) return Done{};
        if (is_newer_record(std::string_view(bytes).substr(at), id(number), at))
            return newer_format_error(
                segment_name(number),
                "the record at offset " + std::to_string(at) + " has an unknown kind");
        if (number != segments_.back() || torn_begin_ > 0)
            return damage(segment_name(number), at,
                          "the record is damaged: the log continues in the next file");
        if (const auto proof = proof_of_damage(bytes, number, at))
            return damage(segment_name(number), at, "the record is damaged: " + *proof);
        const std::uint64_t used =
            recycled_ ? end_of_records(bytes, number, at) : used_bytes(bytes);
        torn_end_ = used > at ? used : at;
        return Done{};
    }

    Status check_header(std::string_view bytes, std::uint64_t number) {
        const std::string name = segment_name(number);
        const auto decoded = decode_segment_header(bytes);
        if (!decoded) return in_file(name, decoded.error());
        if (!*decoded) return damage(name, 0, "the segment's header is damaged");
        const SegmentHeader& header = **decoded;
        if (header.id.identity != options_.identity)
            return damage(name, 0, "the file belongs to another node or another cluster");
        if (header.id.number != number)
            return damage(name, 0,
                          "the file is " + segment_name(header.id.number) + " under another name");
        if (header.bytes != bytes.size())
            return damage(name, bytes.size(),
                          "the file has " + std::to_string(bytes.size()) +
                              " bytes and was made with " + std::to_string(header.bytes));
        recycled_ = header.recycled;
        if (result_.end.segments.empty()) {  // it is the oldest one
            result_.index.restart_after(header.before);
            result_.hard_state = header.hard_state;
        }
        const EntryId last = result_.index.last();
        if (last == EntryId{header.before.index, Term()})
            result_.index.restart_after(header.before);  // apply_truncate() did not know its term
        if (header.before != result_.index.last() || header.hard_state != result_.hard_state)
            return damage(name, 0, "the segment does not follow the one before it");
        result_.end.segments.push_back({number, header.before, header.bytes});
        return Done{};
    }

    // The error says what is wrong with the record.
    Status apply(const RecordView& record, std::uint64_t number, std::uint64_t at) {
        if (record.group_start > at) return Error{"the record's group begins after it"};
        result_.end.sealed = record.kind == RecordKind::seal;
        switch (record.kind) {
            case RecordKind::batch:
                return apply_batch(record, number, at);
            case RecordKind::hard_state:
                return apply_hard_state(record);
            case RecordKind::truncate:
                return apply_truncate(record);
            case RecordKind::seal:
                return Done{};
            case RecordKind::end:
                ended_ = true;
                return Done{};
            case RecordKind::restart:
                return apply_restart(record);
        }
        return Error{"the record's kind is unknown"};
    }

    Status apply_batch(const RecordView& record, std::uint64_t number, std::uint64_t at) {
        const auto batch = parse_batch(record.payload);
        if (!batch) return batch.error();
        const BatchHeader& header = batch->header;
        const EntryId last = result_.index.last();
        if (header.first != last.index.next() || header.term < last.term)
            return Error{"the batch does not follow the one before it"};
        if (header.end() <= header.first) return Error{"the batch ends before it begins"};
        if (times_.empty() || header.time > times_.back().time)
            times_.push_back({header.first, header.time});
        result_.index.add({.first = header.first,
                           .term = header.term,
                           .segment = number,
                           .count = header.count,
                           .offset = static_cast<std::uint32_t>(at),
                           .bytes = static_cast<std::uint32_t>(record.bytes),
                           .body = static_cast<std::uint32_t>(
                               kRecordHeaderBytes + record.payload.size() - batch->body.size()),
                           .tick = header.kind == BatchKind::tick});
        if (header.kind == BatchKind::config)
            result_.configurations.push_back({header.first, SharedBytes::copy(batch->body)});
        return batch->sideloaded.number ? apply_sideloaded(*batch, at) : Done{};
    }

    // The file was durable before its record was written.
    Status apply_sideloaded(const BatchView& batch, std::uint64_t at) {
        const std::string name = value_file_name(batch.sideloaded.number);
        if (!std::ranges::binary_search(names_, name))
            return Error{"the batch's body in " + name + " is missing"};
        if (const auto body = read_sideloaded(disk_, batch); !body) return body.error();
        result_.end.segments.back().sideloaded[at] = batch.sideloaded;
        return Done{};
    }

    Status apply_hard_state(const RecordView& record) {
        const auto hard_state = parse_hard_state(record.payload);
        if (!hard_state) return hard_state.error();
        if (hard_state->term < result_.hard_state.term)
            return Error{"the term is older than the one saved before it"};
        result_.hard_state = *hard_state;
        return Done{};
    }

    Status apply_truncate(const RecordView& record) {
        const auto from = parse_truncate(record.payload);
        if (!from) return from.error();
        std::erase_if(result_.configurations,
                      [&](const StoredConfiguration& stored) { return stored.index >= *from; });
        while (!times_.empty() && times_.back().first >= *from) times_.pop_back();
        BatchIndex& index = result_.index;
        // The entries that it truncates were in segments that have been dropped. Only those knew
        // the term of the entry that became the last one.
        if (*from <= index.before_first().index) {
            index.restart_after({from->previous(), Term()});
        } else {
            if (!index.is_edge(*from)) return Error{"the log is truncated within a batch"};
            index.truncate_from(*from);
        }
        for (SegmentStart& segment : result_.end.segments) segment.truncate_after(index.last());
        return Done{};
    }

    Status apply_restart(const RecordView& record) {
        const auto after = parse_restart(record.payload);
        if (!after) return after.error();
        result_.configurations.clear();
        times_.clear();
        result_.index.restart_after(*after);
        for (SegmentStart& segment : result_.end.segments) segment.truncate_after(*after);
        return Done{};
    }

    // Whatever must follow the last record exists.
    Status judge_end() {
        const std::deque<std::uint64_t>& blanks = result_.end.blanks;
        if (segments_.empty() && !blanks.empty() && blanks.front() != 1)
            return damage(segment_name(blanks.front()), 0,
                          "the file is empty, and those before it are missing");
        const bool goes_on = !segments_.empty() && ended_;
        if (goes_on && blanks.empty())
            return damage(
                segment_name(segments_.back() + 1), 0,
                "the file is missing: the one before it says that the log continues here");
        if (!segments_.empty() && !ended_)
            CHECK(torn_end_ >= result_.end.offset, "what is torn follows the last record");
        result_.torn_bytes =
            segments_.empty() || ended_ ? torn_begin_ : torn_end_ - result_.end.offset;
        return Done{};
    }

    // All files were found in order; from here on they are changed. The last group may have been
    // read from the page cache and not be on disk; after a failed sync its pages even count as
    // clean, and no later sync writes them (fsyncgate). So the same bytes are written once more.
    Status find_end() {
        LogEnd& end = result_.end;
        if (segments_.empty() || ended_)
            return begin_segment(segments_.empty() ? 1 : segments_.back() + 1);
        CHECK(group_start_ + last_group_.size() == end.offset, "the log ends with its last group");
        end.segment = segments_.back();
        end.file = disk_.open(segment_name(end.segment));
        end.file->write(group_start_, {last_group_});
        erase_from(*end.file, end.offset);
        end.file->sync();
        return Done{};
    }

    // Begins segment `number`, an empty one: the log ends there.
    Status begin_segment(std::uint64_t number) {
        LogEnd& end = result_.end;
        const std::string name = segment_name(number);
        const bool reused = !end.blanks.empty();
        if (reused) {
            CHECK(end.blanks.front() == number, "segments are numbered without gaps");
            end.blanks.pop_front();
            end.file = disk_.open(name);
        } else {
            CHECK(segments_.empty(), "judge_end() refuses a log without the segment that follows");
            end.file = disk_.create_file(name, options_.segment_bytes);
        }
        if (!end.file)
            return Error{"no disk space for " + name + " (" +
                         std::to_string(options_.segment_bytes) +
                         " bytes); free some space and restart the node"};
        if (!segments_.empty()) finish_segment(number - 1);
        const std::string header = encode_segment_header(
            {id(number), end.file->size(), false, result_.index.last(), result_.hard_state});
        end.file->write(0, {header});
        if (reused) erase_from(*end.file, header.size());
        end.file->sync();
        end.segments.push_back({number, result_.index.last(), end.file->size()});
        end.segment = number;
        end.offset = header.size();
        end.sealed = false;
        return Done{};
    }

    // Makes the end record of the segment that was replayed last durable, before anything is
    // written to the next one.
    void finish_segment(std::uint64_t number) {
        const std::unique_ptr<DiskFile> file = disk_.open(segment_name(number));
        file->write(group_start_, {last_group_});
        file->sync();
    }

    struct NewTime {
        LogIndex first;
        WallTime time;
    };

    Disk& disk_;
    const LogOptions& options_;
    std::vector<std::string> names_;       // of all files, sorted
    std::vector<NewTime> times_;           // batches left in the log, each newer than all before it
    std::vector<std::uint64_t> segments_;  // those with records, without gaps
    std::uint64_t oldest_ = 0;             // number of the oldest segment that was found
    // Of the segment that was replayed last:
    bool ended_ = false;             // it has its end record
    bool recycled_ = false;          // its file was an older segment
    std::uint64_t group_start_ = 0;  // everything before is durable
    std::string last_group_;         // the records from there on
    std::uint64_t torn_end_ = 0;     // the end of an unfinished write after them
    // Bytes of an unfinished write that was beginning the next segment.
    std::uint64_t torn_begin_ = 0;
    Recovery result_;
};

}  // namespace

Result<Recovery> recover_log(Disk& disk, const LogOptions& options) {
    return Replay(disk, options).run(/*for_writing=*/true);
}

Result<Recovery> judge_log(Disk& disk, const LogOptions& options) {
    return Replay(disk, options).run(/*for_writing=*/false);
}

}  // namespace raftbus
