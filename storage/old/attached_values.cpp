// SPDX-License-Identifier: MPL-2.0
#include "storage/old/attached_values.hpp"

#include <algorithm>
#include <deque>

#include "base/check.hpp"
#include "storage/kv/history/referenced_files.hpp"
#include "storage/kv/layers.hpp"
#include "storage/values/packed_values.hpp"

namespace raftbus {
namespace {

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

    static constexpr std::size_t kSpansMax = 3;  // Peers may be at different places of a snapshot.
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
        if (spans_.size() == kSpansMax) spans_.pop_front();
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

ValuePlace AttachedPlaces::next(std::uint32_t size) {
    const ValuePlace place = next_;
    const std::uint64_t room = place.file < sizes_.size() ? sizes_[place.file] : 0;
    if (room > kAttachmentBytesMax || size > room - place.offset)
        throw StateDamaged("its large values are not those that its keys refer to");
    next_.offset += size;
    if (next_.offset == room) next_ = {place.file + 1, 0};
    return place;
}

std::shared_ptr<Attachments> attach_unpacked_values(KvBase& base, std::shared_ptr<ValueFiles> files,
                                                    std::uint64_t bytes_each,
                                                    const std::vector<SegmentInfo>& segments) {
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

Result<std::vector<FilePin>> adopt_unpacked_values(KvBase& incoming,
                                                   ReceivedAttachments& attachments,
                                                   ValueFiles* files) {
    std::vector<FilePin> pins;  // of each attachment so far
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
