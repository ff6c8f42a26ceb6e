// SPDX-License-Identifier: MPL-2.0
#include "storage/values/transfer.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "storage/kv/history/referenced_files.hpp"
#include "storage/kv/layers.hpp"
#include "storage/old/attached_values.hpp"
#include "storage/old/old_rules.hpp"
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

// The file of each attachment is verified and becomes a value file, with its table. Throws
// StateDamaged.
Status adopt_packed_values(KvBase& incoming, ReceivedAttachments& attachments, ValueFiles* files,
                           std::vector<FilePin>& pins) {
    const Error no_space{"no disk space for its large values"};
    PackedValues values;
    for (const std::uint64_t size : attachments.sizes()) {
        if (size > kAttachmentBytesMax) return Error{"one of its attachments is too large"};
        const std::size_t attachment = pins.size();
        const std::string bytes = attachments.read(attachment);
        values.load(bytes, bytes.size());
        for (const ValueRef& ref : values.values_of(attachment))
            verify_value(ref, std::string_view(bytes).substr(ref.place.offset, ref.size));
        FilePin pin = files ? files->adopt(attachments.path(attachment), bytes) : nullptr;
        if (!pin) return no_space;
        pins.push_back(std::move(pin));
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

}  // namespace

Status rewrite_or_drop(KvBase& incoming, const SegmentInfo& segment,
                       const std::function<void(HistoryValue&)>& change) {
    if (rewrite_segment(incoming, segment, change) || incoming.remove_segments(0, segment.end_page))
        return Done{};
    return Error{"no disk space for its history"};
}

bool packs_values(const KvProgress& progress) {
    const auto configuration = decode_configuration(progress.configuration.body.view());
    return configuration && !OldRules{configuration->version}.unpacked_values;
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
    return attach_unpacked_values(base, std::move(files), bytes_each, segments);
}

Result<std::vector<FilePin>> adopt_values(KvBase& incoming, ReceivedAttachments& attachments,
                                          ValueFiles* files) {
    if (!packs_values(incoming.progress()))
        return adopt_unpacked_values(incoming, attachments, files);
    std::vector<FilePin> pins;  // of each attachment so far
    Status done = Done{};
    const std::string damage =
        damage_in([&] { done = adopt_packed_values(incoming, attachments, files, pins); });
    if (!damage.empty()) return Error{damage};
    if (!done) return done.error();
    return pins;
}

}  // namespace raftbus
