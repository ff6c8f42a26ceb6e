// SPDX-License-Identifier: MPL-2.0
// checked_trail: the audit or the archive of a simulated node. It keeps no lines, but checks that
// they arrive whole and in the order of their revisions. A broken rule is a CHECK, because a job
// finds it.
#pragma once

#include "storage/audit/changes.hpp"
#include "storage/audit/files.hpp"

namespace raftbus::sim {

class CheckedTrail final : public TrailFiles {
public:
    explicit CheckedTrail(std::string name) : name_(std::move(name)) {}

    const std::string& name() const override { return name_; }
    LogIndex through() const override { return through_; }

    Status append(const TrailPiece& piece, WallTime) override {
        if (piece.first > piece.last) return Done{};  // It is a mark without changes.
        CHECK(piece.first > through_, "no revision is recorded twice");
        if (piece.offset == 0) write_ = {piece.first, piece.first};
        CHECK(piece.first == write_.first && piece.offset == write_.bytes, "a write has no gap");
        write_.bytes += piece.lines.size();
        for (std::string_view rest = piece.lines; !rest.empty();) {
            const LogIndex revision(leading_number(take_field('\n', rest)));
            if (!revision) continue;
            CHECK(write_.revision <= revision && revision <= piece.last, "lines are in order");
            write_.revision = revision;
        }
        if (!piece.more) through_ = piece.last;
        return Done{};
    }

    Result<AuditRead> read(const ReadAudit&) const override {
        return Error{"a simulated node keeps no files"};
    }

private:
    struct Write {
        LogIndex first, revision;  // The first revision of the write, and that of its last line.
        std::uint64_t bytes = 0;
    };

    const std::string name_;
    LogIndex through_;
    Write write_;
};

}  // namespace raftbus::sim
