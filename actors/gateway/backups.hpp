// SPDX-License-Identifier: MPL-2.0
// backups: BACKUP: sends clients a backup of this node's state, piece by piece.
//
// Owns: which request waits for which piece. Takes BackupRead; sends ReadBackup. Must not know: how
// a backup is made, what it contains.
#pragma once

#include <functional>
#include <map>

#include "actors/context.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "base/check.hpp"

namespace raftbus {

class GatewayBackups {
public:
    GatewayBackups(Context& context, Replies& replies) : context_(context), replies_(replies) {}

    void on_schedule(std::function<void()> listener) { on_schedule_ = std::move(listener); }

    // Takes a BACKUP request that is in flight.
    void add(RequestKey key, const client::Backup& backup) {
        if (backup.schedule) {
            if (on_schedule_) on_schedule_();
            return replies_.give(key, client::BackupScheduledReply{});
        }
        if (asked_.size() >= kAskedMax)
            return replies_.give(key, client::Failure{client::ErrorCode::busy,
                                                      "too many pieces of backups are being read "
                                                      "from this node: ask for fewer at once"});
        asked_[++last_ask_] = key;
        context_.tell(ActorName::state_machine, ReadBackup{last_ask_, backup.backup, backup.offset,
                                                           kPieceBytes, backup.local});
    }

    void on_read(const BackupRead& read) {
        CHECK(read.ask <= last_ask_, "only what was asked is answered");
        const auto asked = asked_.extract(read.ask);
        if (!asked) return;
        if (const auto* piece = std::get_if<BackupPiece>(&read.outcome))
            replies_.give(asked.mapped(), client::BackupReply{*piece});
        else
            replies_.give(asked.mapped(), failure(std::get<NoBackup>(read.outcome).why));
    }

private:
    static constexpr std::uint64_t kPieceBytes = 1 << 20;  // as large as the largest value
    // Pieces asked for, with those whose clients were answered at their deadlines.
    static constexpr std::size_t kAskedMax = 1'000;

    static client::Failure failure(BackupFault why) {
        if (why == BackupFault::busy)
            return {client::ErrorCode::busy,
                    "another backup is being read from this node: ask another node, or try later"};
        if (why == BackupFault::no_room)
            return {client::ErrorCode::no_space,
                    "this node's disk is full: ask another node, or free some space"};
        if (why == BackupFault::damaged) return state_damaged();
        if (why == BackupFault::history_damaged)
            return {client::ErrorCode::damaged,
                    "the backup has found damage in this node's history, and the node has given up "
                    "that part; the current keys are not affected: begin another backup"};
        return {client::ErrorCode::bad_request,
                "field 'backup': this node no longer has that backup: begin another one"};
    }

    Context& context_;
    Replies& replies_;
    std::function<void()> on_schedule_;
    std::map<std::uint64_t, RequestKey> asked_;
    std::uint64_t last_ask_ = 0;
    RAFTBUS_STATE(asked_, last_ask_);
};

}  // namespace raftbus
