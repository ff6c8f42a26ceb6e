// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/snapshots/snapshot_reader.hpp"

#include "base/check.hpp"
#include "storage/kv/metadata/parts.hpp"

namespace raftbus {

// A leader requests one piece at a time for each peer; a newer request replaces the older one.
void SnapshotReader::on(const ReadSnapshot& read) {
    constexpr std::size_t kPeersMax = 1'000;
    std::erase_if(waiting_, [&](const ReadSnapshot& old) { return old.peer == read.peer; });
    waiting_.push_back(read);
    asked_at_ = context_.now();
    CHECK(waiting_.size() <= kPeersMax, "a cluster has fewer nodes");
    work();
}

void SnapshotReader::work() {
    if (snapshot_.making() || snapshot_.reading() || waiting_.empty()) return;
    const ReadSnapshot asked = waiting_.front();
    const SnapshotName& name = snapshot_.name();
    if (!snapshot_.is_open() || name.last.index < asked.at_least ||
        (asked.without_history && with_history_)) {
        wanted_ = asked.at_least;
        with_history_ = !asked.without_history && state_.parts().history.enabled();
        return snapshot_.make({.with_history = !asked.without_history},
                              std::bind_front(&SnapshotReader::made, this));
    }
    waiting_.pop_front();
    reply_ = {asked.peer, name, asked.id == name.id ? asked.offset : 0};
    snapshot_.read(reply_.offset, asked.bytes_max,
                   std::bind_front(&SnapshotReader::piece_read, this));
}

// After a failure, a leader that still needs the snapshot asks again.
void SnapshotReader::made(OpenSnapshot::Made result) {
    if (result != OpenSnapshot::Made::done) return waiting_.clear();
    CHECK(snapshot_.name().last.index >= wanted_,
          "the log is compacted only up to what is flushed");
    work();
}

void SnapshotReader::piece_read(std::optional<OpenSnapshot::Piece> piece) {
    if (!piece) return waiting_.clear();
    context_.tell(ActorName::replicator, SnapshotRead{reply_.peer, reply_.snapshot, reply_.offset,
                                                      piece->crc, std::move(piece->bytes)});
    work();
}

void SnapshotReader::drop() {
    waiting_.clear();
    snapshot_.drop();
}

}  // namespace raftbus
