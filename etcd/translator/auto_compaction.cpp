// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/auto_compaction.hpp"

#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

using namespace std::chrono_literals;

constexpr Duration kCompactEveryMax = 1h, kCountRevisionsEvery = 5min, kNoteEveryMin = 100ms;
constexpr int kNotesPerCompaction = 10;

}  // namespace

AutoCompaction::AutoCompaction(Translator& translator, Retention retention)
    : translator_(translator), retention_(retention) {
    if (retention.time > 0s || retention.revisions > 0) look_later();
}

void AutoCompaction::look_later() {
    const Duration delay =
        retention_.revisions > 0
            ? kCountRevisionsEvery
            : std::max(std::min(retention_.time, kCompactEveryMax) / kNotesPerCompaction,
                       kNoteEveryMin);
    translator_.run_at(translator_.now() + delay, [this] {
        translator_.view().with_status(std::bind_front(&AutoCompaction::on_status, this));
    });
}

void AutoCompaction::on_status(const ValueView& status) {
    if (translator_.phase() == Translator::Phase::stopping) return;
    look_later();
    if (!succeeded(status)) return;
    const std::uint64_t revision = expired_revision(status[Field::applied].number());
    // A compaction takes a revision itself, which must not keep an idle cluster compacting.
    if (status[Field::role].text() != "leader" || revision <= floor_ + 1 ||
        translator_.now() < compact_at_)
        return;
    translator_.native().send({}, {{Field::op, "COMPACT"}, {Field::revision, revision}},
                              [this, revision](const ValueView& reply) {
                                  if (!succeeded(reply) && !failed_with(reply, "COMPACTED")) return;
                                  floor_ = std::max(floor_, revision);
                                  compact_at_ = translator_.now() +
                                                std::min(retention_.time, kCompactEveryMax);
                              });
}

// Returns the newest revision that is beyond the retention, or 0.
std::uint64_t AutoCompaction::expired_revision(std::uint64_t applied) {
    if (retention_.revisions > 0) return applied - std::min(applied, retention_.revisions);
    const Moment now = translator_.now();
    if (notes_.empty() || notes_.back().revision != applied) notes_.push_back({now, applied});
    const auto has_expired = [&](const Note& note) { return now - note.time >= retention_.time; };
    while (notes_.size() > 1 && has_expired(notes_[1])) notes_.pop_front();
    return has_expired(notes_.front()) ? notes_.front().revision : 0;
}

}  // namespace raftbus::etcd
