// SPDX-License-Identifier: MPL-2.0
#include "sim/sim_base.hpp"

#include "sim/sim_disk.hpp"
#include "storage/commands/numbers.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/records.hpp"

namespace raftbus::sim {

// In a snapshot, this bit of a revision says that the key's origin follows.
constexpr std::uint64_t kSimWithOrigin = std::uint64_t{1} << 62;

// With this weight, a scan finds a single tombstone worth remembering as a gap.
constexpr std::uint64_t kEntriesPerTombstone = 8;

// Like RocksDB's iterator, the cursor reads the first key beyond its range to find the end.
class SimBase::Cursor final : public KvCursor {
public:
    Cursor(SimBase& base, const ScanQuery& query, std::uint64_t hidden_max, bool waits)
        : base_(base),
          range_(KeyInterval::of(query)),
          tombstones_max_(hidden_max == 0 ? UINT64_MAX : base.tombstones_per_move.value_or(0)),
          waits_(waits),
          reverse_(query.reverse),
          low_(base.records_.lower_bound(range_.start)),
          high_(range_.end ? base.records_.lower_bound(*range_.end) : base.records_.end()) {
        arrive_from(reverse_ ? range_.end : range_.start);
    }
    bool valid() const override { return low_ != high_ && !lost(); }
    bool lost() const override { return cold_ || lost_at_; }
    bool cold() const override { return cold_; }
    std::string lost_at() const override { return lost_at_.value(); }
    std::uint64_t hidden() const override { return tombstones_ * kEntriesPerTombstone; }
    void next() override {
        const std::string from(key());
        step();
        arrive_from(from);
    }
    void seek(std::string_view to) override {
        tombstones_ = 0;
        if (!valid() || (key() >= to) != reverse_) return;
        while (valid() && (key() >= to) == reverse_) step();
        arrive_from(std::string(to));
    }
    std::string_view key() const override { return at()->first; }
    bool erased() const override { return false; }
    std::string_view value() const override { return at()->second.value; }
    std::uint64_t revision() const override { return at()->second.revision; }
    KeyOrigin origin() const override { return at()->second.origin; }
    WallTime expires_at() const override { return at()->second.expires_at; }

private:
    Records::const_iterator at() const { return reverse_ ? std::prev(high_) : low_; }
    void step() { reverse_ ? --high_ : ++low_; }

    // `from` is where the move began; nullopt is the end of all keys.
    void arrive_from(const std::optional<std::string>& from) {
        KeyInterval passed = range_;
        if (reverse_) {
            passed.end = from;
            if (low_ != high_) passed.start = key();
        } else {
            passed.start = *from;
            if (low_ != high_) passed.end = key();
        }
        pass_tombstones(passed);
        if (lost()) return;
        const bool at_edge =
            reverse_ ? high_ == base_.records_.begin() : low_ == base_.records_.end();
        const std::string_view reached = at_edge ? std::string_view() : key();
        cold_ = !waits_ && !base_.is_cached(reached);
        if (waits_ && base_.page_cache) base_.page_cache->read(reached);
        if (valid()) base_.read(key());
    }
    void pass_tombstones(const KeyInterval& passed) {
        tombstones_ = 0;
        for (auto tombstone = base_.tombstones_.lower_bound(passed.start);
             tombstone != base_.tombstones_.end() && passed.contains(*tombstone) && !lost();
             ++tombstone) {
            if (tombstones_ == tombstones_max_)
                lost_at_ = *tombstone;
            else
                ++tombstones_;
        }
    }

    SimBase& base_;
    const KeyInterval range_;
    const std::uint64_t tombstones_max_;
    const bool waits_, reverse_;
    bool cold_ = false;
    std::optional<std::string> lost_at_;  // The tombstone that exceeded the limit of one move.
    std::uint64_t tombstones_ = 0;        // The last move has passed this many.
    Records::const_iterator low_, high_;  // what is left
};

std::optional<KvFound> SimBase::find(std::string_view key) {
    if (page_cache) page_cache->read(key);
    const auto found = records_.find(key);
    if (found == records_.end()) return std::nullopt;
    read(key);
    return KvFound{found->second.value, found->second.revision, found->second.expires_at, 0,
                   found->second.origin};
}

std::unique_ptr<KvCursor> SimBase::cursor(const ScanQuery& query, std::uint64_t hidden_max) {
    return std::make_unique<Cursor>(*this, query, hidden_max, /*waits=*/true);
}

std::unique_ptr<KvCursor> SimBase::cached_cursor(const ScanQuery& query, std::uint64_t hidden_max) {
    return std::make_unique<Cursor>(*this, query, hidden_max, /*waits=*/false);
}

bool SimBase::is_cached(std::string_view key) const {
    return (!cached || cached()) && (!page_cache || page_cache->has(key));
}

void SimBase::read(std::string_view key) const {
    if (rotten_.contains(key))
        throw StateDamaged("the state is damaged: a wrong checksum at " + std::string(key));
}

bool SimBase::rot(Random& random) {
    if (records_.empty()) return false;
    constexpr std::uint64_t kIncomingOneIn = 4;
    if (random.below(kIncomingOneIn) == 0) return incoming_rotten_ = true;
    rotten_.insert(
        std::next(records_.begin(), static_cast<std::ptrdiff_t>(random.below(records_.size())))
            ->first);
    return true;
}

bool SimBase::rot_value(SimDisk& disk, Random& random) {
    std::vector<ValueRef> refs;
    each_note(ValueRef::kSpace, [&](std::string_view, std::string_view content) {
        const ValueRef ref = decode_reference(content);
        // A crash may still undo that a segment has left the log.
        if (ref.place.file >= kFirstOwnFile) refs.push_back(ref);
    });
    if (refs.empty()) return false;
    const ValueRef& ref = refs[random.below(refs.size())];
    disk.flip_bit(value_file_name(ref.place.file), ref.place.offset + random.below(ref.size), 0);
    return value_rotten_ = true;
}

void SimBase::become(const SimBase& other) {
    records_ = other.records_;
    tombstones_ = other.tombstones_;
    notes_ = other.notes_;
    progress_ = other.progress_;
    installed_ = other.installed_;
    rotten_ = other.rotten_;
    incoming_rotten_ = other.incoming_rotten_;
    value_rotten_ = other.value_rotten_;
}

// Records that are overwritten are read when old and new are merged.
bool SimBase::write(const KvTable& table, const KvProgress& progress) {
    if (!room_()) return false;
    for (const auto& [key, entry] : table.entries()) read(key.view());
    for (const std::string& key : rotten_)
        if (table.hides(key)) read(key);
    if (page_cache) page_cache->clear();
    if (tombstones_per_move) record_tombstones(table);
    for (const auto& [begin, end] : table.erased_ranges().all())
        records_.erase(records_.lower_bound(begin), records_.lower_bound(end.value()));
    for (const auto& [key, entry] : table.entries()) {
        if (const KvTable::Record* record = entry->record)
            records_[std::string(key.view())] = {std::string(record->value()), record->revision,
                                                 record->expires_at(), record->origin()};
        else if (const auto found = records_.find(key.view()); found != records_.end())
            records_.erase(found);
    }
    table.each_note([&](std::string_view name, std::optional<std::string_view> content) {
        if (content)
            notes_[std::string(name)] = *content;
        else
            notes_.erase(std::string(name));
    });
    installed_ = installed_ && progress.applied == progress_.applied;
    progress_ = progress;
    return true;
}

void SimBase::record_tombstones(const KvTable& table) {
    constexpr std::uint64_t kFlushesPerMerge = 16;
    if (++flushes_ % kFlushesPerMerge == 0) tombstones_.clear();
    for (const auto& [key, entry] : table.entries()) {
        if (entry->record)
            tombstones_.erase(std::string(key.view()));
        else
            tombstones_.emplace(key.view());
    }
}

// ---- the history

std::optional<std::string> SimBase::read_block(std::uint64_t segment, std::uint64_t block) {
    const auto found = notes_.find(kv::name_of_block(segment, block));
    return found == notes_.end() ? std::nullopt : std::optional(found->second);
}

bool SimBase::write_segment(std::uint64_t segment, std::span<const std::string_view> blocks) {
    for (std::size_t block = 0; block < blocks.size(); ++block) {
        const bool fresh = notes_.emplace(kv::name_of_block(segment, block), blocks[block]).second;
        CHECK(fresh, "RocksDB could not remove a segment that overlaps with another");
    }
    return true;
}

bool SimBase::remove_segments(std::uint64_t first, std::uint64_t last) {
    const auto begin = notes_.lower_bound(kv::name_of_block(first, 0));
    const auto end = notes_.upper_bound(kv::name_of_block(last, UINT64_MAX));
    if (begin != end && !room_()) return false;
    notes_.erase(begin, end);
    return true;
}

// ---- snapshots: parts, each after its size. The first has the progress, the records and the
// notes; the others are attachments.

class SimBase::Copy final : public Snapshot {
public:
    Copy(std::string state, EntryId last, std::shared_ptr<Attachments> attachments)
        : state_(std::move(state)),
          last_(last),
          attachments_(std::move(attachments)),
          size_(all().size()) {}
    EntryId last() const override { return last_; }
    std::uint64_t size() const override { return size_; }
    // Each piece reads all attachments, so that a small snapshot needs them as long as a large one.
    std::string read(std::uint64_t offset, std::size_t count) override {
        return offset < size_ ? all().substr(offset, count) : std::string();
    }

private:
    std::string all() const {
        std::string bytes;
        const auto add = [&](std::string_view part) {
            append_big_endian(bytes, part.size());
            bytes += part;
        };
        add(state_);
        for (std::size_t i = 0; attachments_ && i < attachments_->sizes().size(); ++i)
            add(attachments_->read(i, 0, attachments_->sizes()[i]));
        return bytes;
    }

    const std::string state_;
    const EntryId last_;
    const std::shared_ptr<Attachments> attachments_;
    const std::uint64_t size_;
};

class SimBase::Intake final : public IncomingSnapshot, public ReceivedAttachments {
public:
    explicit Intake(bool fits) : fits_(fits) {}
    bool expect(std::uint64_t) override { return fits_; }
    bool append(std::string_view bytes) override {
        bytes_ += bytes;
        return true;
    }
    // The first part; empty if the bytes are not whole parts.
    std::string_view finish() {
        std::string_view rest = bytes_;
        while (rest.size() >= kBigEndianBytes &&
               big_endian_at(rest) <= rest.size() - kBigEndianBytes) {
            parts_.push_back(rest.substr(kBigEndianBytes, big_endian_at(rest)));
            rest.remove_prefix(kBigEndianBytes + parts_.back().size());
        }
        return rest.empty() && !parts_.empty() ? parts_.front() : std::string_view();
    }
    std::vector<std::uint64_t> sizes() const override {
        std::vector<std::uint64_t> sizes;
        for (std::size_t i = 1; i < parts_.size(); ++i) sizes.push_back(parts_[i].size());
        return sizes;
    }
    std::string read(std::size_t attachment) const override {
        return std::string(parts_.at(1 + attachment));
    }
    // The attachments are in memory, so no file has this name.
    std::string path(std::size_t attachment) const override { return std::to_string(attachment); }
    std::string take(std::size_t attachment) override { return read(attachment); }

private:
    const bool fits_;
    std::string bytes_;
    std::vector<std::string_view> parts_;
};

KvBase::OpenCheckpoint SimBase::checkpoint() {
    if (!room_()) return {};
    const auto copy = std::make_shared<SimBase>();
    copy->become(*this);
    return [copy] { return copy; };
}

std::shared_ptr<Snapshot> SimBase::snapshot(std::shared_ptr<Attachments> attachments,
                                            const SnapshotOptions& options) {
    for (const std::string& key : rotten_) read(key);  // all is verified before it is sent
    if (attachments) {
        const auto history = std::make_shared<SimBase>();
        history->notes_ = notes_;
        attachments->read_history_from(history);
    }
    if (!options.with_history) remove_segments(0, UINT64_MAX);
    return std::make_shared<Copy>(to_bytes(), progress_.applied, std::move(attachments));
}

std::unique_ptr<IncomingSnapshot> SimBase::receive() {
    return std::make_unique<Intake>(room_to_receive_());
}

Status SimBase::install(IncomingSnapshot& snapshot, EntryId last,
                        std::optional<std::uint64_t> digest, const Adopt& adopt) {
    auto& intake = static_cast<Intake&>(snapshot);
    SimBase fresh;
    if (Status read = fresh.from_bytes(intake.finish(), last); !read) return read;
    if (digest && *digest != fresh.progress_.digest) return Error{"its digest is another one"};
    if (std::exchange(incoming_rotten_, false)) return Error{"a wrong checksum"};
    if (Status adopted = adopt(fresh, intake); !adopted) return adopted;
    records_ = std::move(fresh.records_);
    tombstones_.clear();
    notes_ = std::move(fresh.notes_);
    rotten_.clear();
    value_rotten_ = false;
    progress_ = fresh.progress_;
    installed_ = true;
    return Done{};
}

std::string SimBase::to_bytes() const {
    std::string bytes;
    const auto number = [&bytes](std::uint64_t n) { append_little_endian(bytes, n); };
    const auto text = [&](std::string_view t) {
        number(t.size());
        bytes += t;
    };
    number(progress_.applied.index.value);
    number(progress_.applied.term.value);
    number(progress_.digest);
    number(static_cast<std::uint64_t>(progress_.clock.value));
    number(progress_.configuration.index.value);
    text(progress_.configuration.body.view());
    number(records_.size());
    for (const auto& [key, record] : records_) {
        text(key);
        text(record.value);
        number(record.revision | (record.origin ? kSimWithOrigin : 0));
        if (record.origin) number(record.origin.created), number(record.origin.version);
        number(static_cast<std::uint64_t>(record.expires_at.value));
    }
    for (const auto& [name, content] : notes_) {
        text(name);
        text(content);
    }
    return bytes;
}

Status SimBase::from_bytes(std::string_view bytes, EntryId last) {
    bool whole = true;
    const auto take = [&](std::uint64_t count) {
        whole = whole && count <= bytes.size();
        const std::string_view taken = bytes.substr(0, whole ? count : 0);
        bytes.remove_prefix(taken.size());
        return taken;
    };
    const auto number = [&] {
        std::string_view raw = take(kLittleEndianBytes);
        return whole ? take_little_endian(raw) : 0;
    };
    const auto time = [&] { return WallTime(static_cast<std::int64_t>(number())); };
    const auto text = [&] { return std::string(take(number())); };
    progress_.applied.index = LogIndex(number());
    progress_.applied.term = Term(number());
    progress_.digest = number();
    progress_.clock = time();
    progress_.configuration.index = LogIndex(number());
    progress_.configuration.body = SharedBytes::own(text());
    if (whole && progress_.applied != last)
        return Error{"it is not of the entry that it was sent for"};
    for (std::uint64_t left = number(); whole && left > 0; --left) {
        std::string key = text();
        Record& record = records_[std::move(key)];
        record.value = text();
        record.revision = number();
        if (record.revision & kSimWithOrigin) record.origin = {number(), number()};
        record.revision &= ~kSimWithOrigin;
        record.expires_at = time();
    }
    while (whole && !bytes.empty()) {
        std::string name = text();
        notes_[std::move(name)] = text();
    }
    return whole ? Status(Done{}) : Status(Error{"it ends too early"});
}

void SimBase::each_note(char space, const UseNote& use) {
    for (const auto& [name, content] : notes_)
        if (name.front() == space) use(name, content);
}

}  // namespace raftbus::sim
