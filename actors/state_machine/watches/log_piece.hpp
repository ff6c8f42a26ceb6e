// SPDX-License-Identifier: MPL-2.0
// log_piece: turns a part of the log into a piece of history, so that watches read only one kind.
//
// Must not know: watches, and who has read the log.
#pragma once

#include "messages/local/local.hpp"
#include "storage/kv/history/history_view.hpp"
#include "storage/kv/metadata/outcome_notes.hpp"

namespace raftbus {

struct LogPieceRequest {
    ChangePosition from;
    std::span<const WantedChanges> wanted;
    LogIndex applied;  // Later batches may not be committed, and are ignored.
    LogIndex until;    // The piece ends before this revision at the latest.
    std::uint64_t bytes_max = 0;
};

// Returns the wanted changes from `request.from` on, until they have about `bytes_max`. The records
// have neither previous values nor key versions. If the log or the notes lack that position, the
// piece is empty, and begins at the first revision that they may still have.
HistoryPiece piece_from_log(const LogRead& read, const OutcomeNotes& notes,
                            const LogPieceRequest& request);

}  // namespace raftbus
