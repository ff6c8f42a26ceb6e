// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/change_trail.hpp"

namespace raftbus {

ChangeSink* ChangeTrail::sink(const Batch& batch, bool fresh, std::uint64_t incarnation, Work& work,
                              ChangeSink* next) {
    if (fresh && writer_.wants(batch.header)) {
        batch_ = batch.header;
        incarnation_ = incarnation;
        writer_.begin_batch();
        begin_batch(batch, lines_);
    }
    work_ = &work;
    next_ = next;
    return batch_ ? this : next;
}

// The head of a configuration's lines names the incarnation that it begins, which is not known yet.
void ChangeTrail::paused() {
    if (!batch_ || lines_.size() < TrailWriter::kPartBytes || batch_->kind == BatchKind::config)
        return;
    writer_.add_part(*batch_, std::exchange(lines_, {}), head(incarnation_));
}

void ChangeTrail::applied(std::uint64_t incarnation) {
    if (!batch_) return;
    end_batch(lines_);
    if (incarnation != incarnation_) writer_.write();
    writer_.add(*std::exchange(batch_, std::nullopt), std::exchange(lines_, {}), head(incarnation));
}

ChangeSink* ChangeTrail::late_sink(ChangeSink* next) {
    next_ = next;
    return writer_.holding() ? this : next;
}

void ChangeTrail::deletion_paused() {
    if (late_lines_.size() >= TrailWriter::kPartBytes)
        writer_.add_late(std::exchange(late_lines_, {}));
}

void ChangeTrail::deletion_ended() {
    if (!writer_.holding()) return;
    writer_.add_late(std::exchange(late_lines_, {}));
    writer_.release();
    describe_late_ = nullptr;
}

void ChangeTrail::abandon() {
    batch_.reset();
    lines_.clear();
    late_lines_.clear();
    writer_.abandon();
}

void ChangeTrail::on_change(const Change& change) {
    // Escaping a binary value takes ten times as long as applying it.
    constexpr std::uint64_t kLineBytesPerUnit = 8;
    const std::size_t before = lines_.size();
    add_change(change, lines_);
    work_->spend((lines_.size() - before) / kLineBytesPerUnit);
    if (next_) next_->on_change(change);
}

void ChangeTrail::on_part(const PartChange& change) {
    add_part_change(change, lines_);
    if (next_) next_->on_part(change);
}

void ChangeTrail::on_audited_command(std::uint64_t revision) {
    add_audited_command(revision, lines_);
    if (next_) next_->on_audited_command(revision);
}

void ChangeTrail::on_large_deletion(const KeyInterval& keys, std::uint64_t revision) {
    if (next_) next_->on_large_deletion(keys, revision);
}

void ChangeTrail::on_detached(const KeyInterval& keys, std::uint64_t revision) {
    writer_.add_part(*batch_, std::exchange(lines_, {}), head(incarnation_));
    writer_.hold(*batch_);
    describe_late_ = describer();
    if (next_) next_->on_detached(keys, revision);
}

void ChangeTrail::on_late_change(const Change& change) {
    describe_late_(change, late_lines_);
    if (next_) next_->on_late_change(change);
}

}  // namespace raftbus
