// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/auto_compaction.hpp"

#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

using namespace std::chrono_literals;

constexpr Duration kCompactEveryMax = 1h, kCompactRevisionsEvery = 5min;
constexpr Duration kNoteEveryMin = 100ms, kCountChangesEvery = 1s;
constexpr int kNotesPerCompaction = 10;
constexpr std::uint64_t kNotesPerRetention = 1'024;

}  // namespace

AutoCompaction::AutoCompaction(Translator& translator, Retention retention)
    : translator_(translator), retention_(retention), compact_at_(translator.now() + period()) {
    if (retention.time > 0s || retention.revisions > 0) look_later();
}

Duration AutoCompaction::period() const {
    return retention_.revisions > 0 ? kCompactRevisionsEvery
                                    : std::min(retention_.time, kCompactEveryMax);
}

void AutoCompaction::look_later() {
    const Duration delay = retention_.revisions > 0
                               ? kCountChangesEvery
                               : std::max(period() / kNotesPerCompaction, kNoteEveryMin);
    translator_.run_at(translator_.now() + delay, [this] {
        translator_.view().with_status(std::bind_front(&AutoCompaction::on_status, this));
    });
}

void AutoCompaction::on_status(const ValueView& status) {
    if (translator_.phase() == Translator::Phase::stopping) return;
    look_later();
    if (!succeeded(status)) return;
    const Note now{translator_.now(), revision_in(status, Field::applied).value,
                   status[Field::changes].number()};
    // The next change follows the applied index, which may be far beyond the last change.
    const std::uint64_t revision =
        retention_.revisions > 0
            ? expired_by_changes({now.time, status[Field::applied].number(), now.changes})
            : expired_by_time(now);
    if (status[Field::role].text() != "leader" || revision <= floor_ || now.time < compact_at_)
        return;
    translator_.native().send(
        {}, client::Compact{revision}, [this, revision](const ValueView& reply) {
            if (!succeeded(reply) && !failed_with(reply, ErrorCode::compacted)) return;
            floor_ = std::max(floor_, revision);
            compact_at_ = translator_.now() + period();
        });
}

// A revision that has risen without a change gets no note, so a quiet store keeps its watches.
std::uint64_t AutoCompaction::expired_by_time(const Note& now) {
    if (notes_.empty()) notes_.push_back({now.time});
    if (notes_.back().changes != now.changes) notes_.push_back(now);
    const auto has_expired = [&](const Note& note) {
        return now.time - note.time >= retention_.time;
    };
    while (notes_.size() > 1 && has_expired(notes_[1])) notes_.pop_front();
    return has_expired(notes_.front()) ? notes_.front().revision : 0;
}

// Revisions have gaps, so counting back from the newest one would keep too few changes. Counting
// forward from a note is safe, because each change takes at least one revision.
std::uint64_t AutoCompaction::expired_by_changes(const Note& now) {
    // The count begins anew when the cluster starts to track its last change.
    if (notes_.empty() || now.changes < notes_.back().changes) notes_.assign(1, Note());
    if (now.changes == notes_.back().changes) notes_.back() = now;
    if (now.changes - notes_.back().changes > retention_.revisions / kNotesPerRetention)
        notes_.push_back(now);
    if (now.changes - notes_.front().changes <= retention_.revisions) return 0;
    const std::uint64_t expired = now.changes - retention_.revisions;
    while (notes_.size() > 1 && notes_[1].changes < expired) notes_.pop_front();
    return notes_.front().revision + (expired - notes_.front().changes);
}

}  // namespace raftbus::etcd
