// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/snapshots/backup_reader.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace raftbus {
namespace {

using namespace std::chrono_literals;

// A client that has been silent for this long makes room for another one.
constexpr Duration kAbandonedAfter = 20s;
static_assert(kAbandonedAfter < OpenSnapshot::kClosedAfter,
              "a backup outlives the claim of its reader");

}  // namespace

void BackupReader::on(const ReadBackup& read, const Envelope& envelope) {
    if (!read.backup) return begin({envelope, read});
    if (!snapshot_.is_open() || read.backup != head_.snapshot.id)
        return answer({envelope, read}, NoBackup{BackupFault::gone});
    asked_at_ = context_.now();
    waiting_.push_back({envelope, read});
    read_next();
}

// A client that was not answered in time asks again, and replaces its own request. Once the
// contents of the backup are settled this is refused: it might be another client, whose backup must
// hold what is applied by now.
void BackupReader::begin(Asked asked) {
    if (covered_ || in_use()) return answer(asked, NoBackup{BackupFault::busy});
    if (asked_) answer(*asked_, NoBackup{BackupFault::busy});
    snapshot_.close();
    asked_ = std::move(asked);
}

bool BackupReader::in_use() const {
    return snapshot_.is_open() && !read_to_its_end_ && context_.now() - asked_at_ < kAbandonedAfter;
}

void BackupReader::flushing(std::uint64_t digest, WallTime clock) {
    if (wants_flush()) covered_ = Covered{digest, clock};
}

void BackupReader::flushed() {
    if (!covered_ || snapshot_.making()) return;
    CHECK(asked_.has_value(), "a flush covers a backup that was requested");
    snapshot_.make({.merged = true}, std::bind_front(&BackupReader::made, this));
}

void BackupReader::flush_lost() {
    if (!snapshot_.making()) covered_.reset();
}

void BackupReader::drop() {
    flush_lost();
    snapshot_.drop();
    read_next();  // tells those that wait
}

void BackupReader::read_next() {
    if (reading_) return;
    while (!reading_ && !waiting_.empty()) {
        Asked asked = std::move(waiting_.front());
        waiting_.pop_front();
        const bool here = asked.read.backup == 0 || asked.read.backup == head_.snapshot.id;
        if (snapshot_.is_open() && here)
            reading_ = Reading{std::move(asked), head_};
        else
            answer(asked, NoBackup{BackupFault::gone});
    }
    if (!reading_) return;
    BackupPiece& piece = reading_->piece;
    piece.offset = std::min(reading_->asked.read.offset, head_.snapshot.size);
    snapshot_.read(piece.offset, reading_->asked.read.bytes_max,
                   std::bind_front(&BackupReader::piece_read, this));
}

BackupFault BackupReader::kind_of_damage() const {
    return snapshot_.history_was_damaged() ? BackupFault::history_damaged : BackupFault::damaged;
}

void BackupReader::made(OpenSnapshot::Made result) {
    CHECK(asked_);
    CHECK(covered_, "a backup is made for a request");
    Asked asked = *std::exchange(asked_, std::nullopt);
    const Covered covered = *std::exchange(covered_, std::nullopt);
    if (result != OpenSnapshot::Made::done) {
        const bool damaged = result == OpenSnapshot::Made::damaged;
        return answer(asked, NoBackup{damaged ? kind_of_damage() : BackupFault::no_room});
    }
    head_ = BackupPiece{};
    head_.snapshot = snapshot_.name();
    head_.digest = covered.digest;
    head_.clock = covered.clock;
    read_to_its_end_ = false;
    asked_at_ = context_.now();
    waiting_.push_front(std::move(asked));
    read_next();
}

void BackupReader::piece_read(std::optional<OpenSnapshot::Piece> read) {
    CHECK(reading_.has_value(), "a piece was being read");
    auto [asked, piece] = *std::exchange(reading_, std::nullopt);
    if (!read) {
        answer(asked, NoBackup{kind_of_damage()});
        return read_next();
    }
    piece.bytes = std::move(read->bytes);
    piece.crc = read->crc;
    if (piece.snapshot.id == head_.snapshot.id &&
        piece.offset + piece.bytes.size() == piece.snapshot.size)
        read_to_its_end_ = true;
    answer(asked, std::move(piece));
    read_next();
}

void BackupReader::answer(const Asked& asked, std::variant<BackupPiece, NoBackup> outcome) {
    context_.reply(asked.envelope, BackupRead{asked.read.ask, std::move(outcome)});
}

}  // namespace raftbus
