// SPDX-License-Identifier: MPL-2.0
#include "storage/values/transfer.hpp"

#include <algorithm>

#include "messages/check.hpp"
#include "messages/raft/versions.hpp"
#include "storage/kv/history/referenced_files.hpp"
#include "storage/kv/layers.hpp"
#include "storage/values/packed_values.hpp"

namespace raftbus {
namespace {

// Several peers may be at different places of one snapshot.
constexpr std::size_t kCachedReadsMax = 3;

class PackedAttachments final : public Attachments {
public:
    PackedAttachments(std::shared_ptr<ValueFiles> files, FilePins pins, PackedValues values)
        : files_(std::move(files)), pins_(std::move(pins)), values_(std::move(values)) {}

    void read_history_from(std::shared_ptr<SegmentSource>) override {}
    const std::vector<std::uint64_t>& sizes() const override { return values_.sizes(); }

    std::string_view read(std::size_t attachment, std::uint64_t from,
                          std::uint64_t count) override {
        auto found = std::ranges::find(cached_, attachment, &Cached::first);
        if (found == cached_.end() || from == 0) {
            Cached fresh{attachment, values_.attachment(attachment, *files_)};
            if (found != cached_.end()) cached_.erase(found);
            if (cached_.size() == kCachedReadsMax) cached_.pop_front();
            found = cached_.insert(cached_.end(), std::move(fresh));
        }
        return std::string_view(found->second).substr(from, count);
    }

private:
    using Cached = std::pair<std::size_t, std::string>;

    const std::shared_ptr<ValueFiles> files_;
    const FilePins pins_;
    const PackedValues values_;
    std::deque<Cached> cached_;  // The attachments that were read last.
};

std::shared_ptr<Attachments> pack_values(KvBase& base, std::shared_ptr<ValueFiles> files,
                                         std::uint64_t bytes_each,
                                         const std::vector<SegmentInfo>& segments) {
    PackedValues values;
    FilePins pins;
    const auto add = [&](const ValueRef& ref, std::uint64_t user) {
        values.add(ref, user);
        if (!pins.contains(ref.place.file)) pins[ref.place.file] = files->pin(ref.place.file);
    };
    base.each_note(ValueRef::kSpace, [&](std::string_view, std::string_view content) {
        add(decode_reference(content), kCurrentKey);
    });
    for (const SegmentInfo& segment : segments)
        within_segment(segment.end_page, [&] {
            for (const HistoryValue& value : referenced_values(base, segment))
                add(value.ref, segment.end_page);
        });
    values.pack(bytes_each);
    if (values.sizes().empty()) return nullptr;
    return std::make_shared<PackedAttachments>(std::move(files), std::move(pins),
                                               std::move(values));
}

// As everywhere, a history that does not fit on the disk loses its oldest part.
Status rewrite_or_drop(KvBase& incoming, const SegmentInfo& segment,
                       const std::function<void(HistoryValue&)>& change) {
    if (rewrite_segment(incoming, segment, change) || incoming.remove_segments(0, segment.end_page))
        return Done{};
    return Error{"no disk space for its history"};
}

// Each attachment becomes a value file, with its table. Throws StateDamaged.
Status adopt_packed_values(KvBase& incoming, ReceivedAttachments& attachments, ValueFiles* files,
                           std::vector<FilePin>& pins) {
    const Error no_space{"no disk space for its large values"};
    PackedValues values;
    for (const std::uint64_t size : attachments.sizes()) {
        if (size > kAttachmentBytesMax) return Error{"one of its attachments is too large"};
        const std::string bytes = attachments.take(pins.size());
        values.load(bytes, bytes.size());
        for (const ValueRef& ref : values.values_of(pins.size()))
            verify_value(ref, std::string_view(bytes).substr(ref.place.offset, ref.size));
        if (!pins.emplace_back(files ? files->write(bytes, 0) : nullptr)) return no_space;
    }
    const auto move = [&](ValueRef& ref) {
        ref.place = values.place_of(ref);
        ref.place.file = pins[ref.place.file]->number;
    };

    NoteRun notes;
    incoming.each_note(ValueRef::kSpace, [&](std::string_view name, std::string_view content) {
        ValueRef ref = decode_reference(content);
        move(ref);
        note_reference(notes, name.substr(1), ref);
    });
    if (!notes.empty()) {
        KvTable table;
        table.note(std::move(notes));
        if (!incoming.write(table, incoming.progress())) return no_space;
    }
    for (const SegmentInfo& segment : segments_with_references(incoming)) {
        Status done = rewrite_or_drop(incoming, segment, [&](HistoryValue& one) { move(one.ref); });
        if (!done) return done;
    }
    return Done{};
}

// ---- the form before kKnowsPackedValues

class AttachedValues final : public Attachments {
public:
    AttachedValues(std::shared_ptr<ValueFiles> files, std::uint64_t bytes_each)
        : files_(std::move(files)), bytes_each_(bytes_each) {}

    void add(const ValueRef& ref) {
        if (sizes_.empty() || sizes_.back() >= bytes_each_) {
            sizes_.push_back(0);
            values_.emplace_back();
        }
        values_.back().push_back({sizes_.back(), ref});
        sizes_.back() += ref.size;
        if (!pins_.contains(ref.place.file)) pins_[ref.place.file] = files_->pin(ref.place.file);
    }

    // Call it after the last add(). A history has too many values to list them in memory.
    void add_segment(const HistorySegmentHeader& header) {
        sizes_.push_back(header.info.referenced);
        segments_.push_back(header.info);
        for (const FileNumber file : header.files)
            if (!pins_.contains(file)) pins_[file] = pin_for_history(*files_, file);
    }

    void read_history_from(std::shared_ptr<SegmentSource> segments) override {
        history_ = std::move(segments);
    }
    const std::vector<std::uint64_t>& sizes() const override { return sizes_; }

    std::string_view read(std::size_t attachment, std::uint64_t from,
                          std::uint64_t count) override {
        CHECK(from + count <= sizes_.at(attachment));
        // A piece may have been read along with the one before it.
        const auto known = std::ranges::find_if(spans_, [&](const Span& span) {
            return span.attachment == attachment && span.from < from &&
                   from + count <= span.from + span.bytes.size();
        });
        const std::uint64_t to = std::min(from + std::max(count, kSpanBytes), sizes_[attachment]);
        const Span& span = known != spans_.end() ? *known : read_span(attachment, from, to);
        return std::string_view(span.bytes).substr(from - span.from, count);
    }

private:
    struct Value {
        std::uint64_t from;  // in its attachment
        ValueRef ref;
        std::uint64_t end() const { return from + ref.size; }
    };
    // Whole values, since only those can be verified.
    struct Span {
        std::size_t attachment;
        std::uint64_t from;
        std::string bytes;
    };

    static constexpr std::uint64_t kSpanBytes = 8 << 20;  // a busy disk makes each read wait

    std::vector<Value> values_of(std::size_t attachment) const {
        if (attachment < values_.size()) return values_[attachment];
        CHECK(history_, "the snapshot has provided its history");
        std::vector<Value> values;
        for (const HistoryValue& value :
             referenced_values(*history_, segments_[attachment - values_.size()]))
            values.push_back({values.empty() ? 0 : values.back().end(), value.ref});
        return values;
    }

    const Span& read_span(std::size_t attachment, std::uint64_t from, std::uint64_t to) {
        const auto load = [&] { return load_span(attachment, from, to); };
        Span span = attachment < values_.size()
                        ? load()
                        : within_segment(segments_[attachment - values_.size()].end_page, load);
        if (spans_.size() == kCachedReadsMax) spans_.pop_front();
        return spans_.emplace_back(std::move(span));
    }

    Span load_span(std::size_t attachment, std::uint64_t from, std::uint64_t to) const {
        const std::vector<Value> values = values_of(attachment);
        const auto first = std::ranges::upper_bound(values, from, {}, &Value::end);
        const auto last = std::ranges::lower_bound(values, to, {}, &Value::end);
        Span span{attachment, first->from, std::string(last->end() - first->from, '\0')};
        std::vector<ValueRead> reads;
        for (auto value = first; value <= last; ++value)
            reads.push_back({value->ref, &span.bytes[value->from - span.from]});
        files_->read(std::move(reads));
        return span;
    }

    const std::shared_ptr<ValueFiles> files_;
    const std::uint64_t bytes_each_;
    std::vector<std::uint64_t> sizes_;
    std::vector<std::vector<Value>> values_;  // of each attachment of the keys
    std::vector<SegmentInfo> segments_;       // Each of the later attachments is for one of these.
    std::shared_ptr<SegmentSource> history_;
    FilePins pins_;
    std::deque<Span> spans_;  // those read last
};

// Copies the attachments from `first` on into their segments, and returns their number.
Result<std::size_t> adopt_history(KvBase& incoming, ReceivedAttachments& attachments,
                                  std::size_t first) {
    const std::vector<SegmentInfo> segments = segments_with_references(incoming);
    const std::vector<std::uint64_t> sizes = attachments.sizes();
    for (std::size_t i = 0; i < segments.size(); ++i) {
        if (first + i >= sizes.size() || sizes[first + i] != segments[i].referenced)
            return Error{"its large values are not those that its history refers to"};
        const SharedBytes bytes = SharedBytes::own(attachments.take(first + i));
        const Status done = rewrite_or_drop(incoming, segments[i], [&](HistoryValue& value) {
            const std::size_t from = std::min<std::size_t>(value.earlier_bytes, bytes.size());
            value.bytes = bytes.part(bytes.view().substr(from, value.ref.size));
            verify_value(value.ref, value.bytes.view());
        });
        if (!done) return done.error();
    }
    return segments.size();
}

}  // namespace

bool packs_values(const KvProgress& progress) {
    const auto configuration = decode_configuration(progress.configuration.body.view());
    return configuration && configuration->version >= kKnowsPackedValues;
}

bool has_history(KvBase& base) {
    bool found = false;
    base.each_note(KvHistory::kSpace, [&](std::string_view, std::string_view) { found = true; });
    return found;
}

std::vector<SegmentInfo> segments_with_references(KvBase& base) {
    std::optional<std::string> record;
    base.each_note(KvHistory::kSpace,
                   [&](std::string_view, std::string_view content) { record = content; });
    if (!record) return {};
    return KvHistory::segments_with_references(*record, base, base.progress().applied.index);
}

std::shared_ptr<Attachments> attach_values(KvBase& base, std::shared_ptr<ValueFiles> files,
                                           std::uint64_t bytes_each, bool with_history) {
    CHECK(bytes_each <= kAttachmentBytesMax / 2, "the last value may be as large again");
    if (!files) return nullptr;
    const std::vector<SegmentInfo> segments =
        with_history ? segments_with_references(base) : std::vector<SegmentInfo>();
    if (packs_values(base.progress()))
        return pack_values(base, std::move(files), bytes_each, segments);

    auto values = std::make_shared<AttachedValues>(std::move(files), bytes_each);
    base.each_note(ValueRef::kSpace, [&](std::string_view, std::string_view content) {
        values->add(decode_reference(content));
    });
    for (const SegmentInfo& segment : segments)
        within_segment(segment.end_page, [&] {
            values->add_segment(read_segment_header(base, segment.end_page).value());
        });
    return values->sizes().empty() ? nullptr : values;
}

ValuePlace AttachedPlaces::next(std::uint32_t size) {
    const ValuePlace place = next_;
    const std::uint64_t room = place.file < sizes_.size() ? sizes_[place.file] : 0;
    if (room > kAttachmentBytesMax || size > room - place.offset)
        throw StateDamaged("its large values are not those that its keys refer to");
    next_.offset += size;
    if (next_.offset == room) next_ = {place.file + 1, 0};
    return place;
}

Result<std::vector<FilePin>> adopt_values(KvBase& incoming, ReceivedAttachments& attachments,
                                          ValueFiles* files) {
    std::vector<FilePin> pins;  // of each attachment so far
    if (packs_values(incoming.progress())) {
        Status done = Done{};
        const std::string damage =
            damage_in([&] { done = adopt_packed_values(incoming, attachments, files, pins); });
        if (!damage.empty()) return Error{damage};
        if (!done) return done.error();
        return pins;
    }

    AttachedPlaces places(attachments.sizes());
    std::string bytes;  // of the last one
    bool room = true;
    NoteRun notes;
    Result<std::size_t> of_history = std::size_t{0};
    const auto adopt = [&](std::string_view name, std::string_view content) {
        ValueRef ref = decode_reference(content);
        ref.place = places.next(ref.size);
        if (room && ref.place.offset == 0) {
            bytes = attachments.take(ref.place.file);
            room = pins.emplace_back(files ? files->write(bytes, 0) : nullptr) != nullptr;
        }
        if (!room) return;
        verify_value(ref, std::string_view(bytes).substr(ref.place.offset, ref.size));
        ref.place.file = pins.back()->number;
        note_reference(notes, name.substr(1), ref);
    };
    const std::string damage = damage_in([&] {
        incoming.each_note(ValueRef::kSpace, adopt);
        KvTable table;
        table.note(std::move(notes));
        if (room && !pins.empty()) room = incoming.write(table, incoming.progress());
        if (room) of_history = adopt_history(incoming, attachments, pins.size());
    });
    if (!damage.empty()) return Error{damage};
    if (!room) return Error{"no disk space for its large values"};
    if (!of_history) return of_history.error();
    if (pins.size() + *of_history != attachments.sizes().size())
        return Error{"it has values that no key refers to"};
    return pins;
}

}  // namespace raftbus
