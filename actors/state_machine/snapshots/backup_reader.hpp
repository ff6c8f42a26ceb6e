// SPDX-License-Identifier: MPL-2.0
// backup_reader: reads a backup of the state piece by piece, for clients of the gateway.
//
// Owns: the one backup that is being read, made of a flush that was begun for it, and dropped when
// nobody has read on for a while; the requests that wait. Files are read in the background.
// Must not know: which client reads it, when it is flushed.
// Sends: BackupRead (gateway).
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "actors/state_machine/snapshots/open_snapshot.hpp"

namespace raftbus {

class BackupReader {
public:
    BackupReader(Context& context, TimerTable& timers, StateJobs& jobs, KvSnapshots& state)
        : context_(context),
          snapshot_(context, timers, jobs, state, {state_job::kBackup, state_timer::kBackupIdle}) {}

    // Answers now, or keeps the request until it can.
    void on(const ReadBackup& read, const Envelope& envelope);

    // A new backup was requested: it needs a flush of what is applied.
    bool wants_flush() const { return asked_ && !covered_; }
    // The next flushed() is about what is applied now, with this digest and clock.
    void flushing(std::uint64_t digest, WallTime clock);
    // That is on the disk, and nothing newer.
    void flushed();
    // It never will be: the state was replaced.
    void flush_lost();
    // The state is damaged, so its backup is, too.
    void drop();
    void state_replaced() { snapshot_.state_replaced(); }

private:
    struct Asked {
        Envelope envelope;
        ReadBackup read;
    };
    struct Covered {
        std::uint64_t digest;
        WallTime clock;
    };
    struct Reading {
        Asked asked;
        BackupPiece piece;  // without its bytes
    };
    void begin(Asked asked);
    bool in_use() const;
    BackupFault kind_of_damage() const;
    void made(OpenSnapshot::Made result);
    void read_next();
    void piece_read(std::optional<OpenSnapshot::Piece> read);
    void answer(const Asked& asked, std::variant<BackupPiece, NoBackup> outcome);

    Context& context_;
    OpenSnapshot snapshot_;
    std::optional<Asked> asked_;      // the request for a new backup that waits for it
    std::optional<Covered> covered_;  // what it will hold; nullopt: its flush has not begun
    BackupPiece head_;                // what its pieces have in common
    bool read_to_its_end_ = false;
    Moment asked_at_;  // when a piece of it was last requested
    std::deque<Asked> waiting_;
    std::optional<Reading> reading_;  // nullopt: no piece is being read
};

}  // namespace raftbus
