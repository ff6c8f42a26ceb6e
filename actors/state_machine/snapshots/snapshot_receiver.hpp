// SPDX-License-Identifier: MPL-2.0
// snapshot_receiver: a snapshot that is being received from the leader.
//
// Owns: the pieces that have arrived, in order and without gaps, in files of the state's own. Must
// not know: which node sends them, when the snapshot is installed.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "actors/context.hpp"
#include "messages/check.hpp"
#include "messages/crc32c.hpp"
#include "storage/kv/snapshot.hpp"

namespace raftbus {

class SnapshotReceiver {
public:
    using Receive = std::function<std::unique_ptr<IncomingSnapshot>()>;

    SnapshotReceiver(Context& context, Receive receive)
        : context_(context), receive_(std::move(receive)) {}

    // Takes the piece if it is the next one of the snapshot that is being received, or the first
    // one of another.
    SnapshotWritten take(const WriteSnapshot& piece) {
        if (crc32c(piece.bytes.view()) != piece.crc) {
            context_.log(LogLevel::error, "dropped a damaged piece of a snapshot");
        } else if (!store(piece)) {
            complain(
                "no disk space for the snapshot that is being received: this node stays behind "
                "until keys are deleted, or space is freed here");
            drop();
            return {piece.snapshot, 0, /*declined=*/true};
        }
        return {piece.snapshot, incoming_ && name_ == piece.snapshot ? received_ : 0};
    }

    // Logs why a snapshot is of no use, unless the snapshot before it failed in the same way.
    void complain(const std::string& why) {
        if (std::exchange(complaint_, why) != why) context_.log(LogLevel::error, why);
    }
    void installed() { complaint_.clear(); }

    // Hands over the snapshot if it is complete; null if it is not.
    std::unique_ptr<IncomingSnapshot> hand_over(const SnapshotName& snapshot) {
        if (name_ != snapshot || received_ != snapshot.size) return nullptr;
        auto whole = std::move(incoming_);
        drop();
        return whole;
    }

    // In bytes; 0 if none is being received.
    std::uint64_t size() const { return name_.size; }
    std::uint64_t received() const { return received_; }

private:
    // False if the disk has no room.
    bool store(const WriteSnapshot& piece) {
        if (name_ != piece.snapshot && piece.offset == 0 && !begin(piece.snapshot)) return false;
        if (!incoming_ || name_ != piece.snapshot || piece.offset != received_) return true;
        CHECK(received_ <= name_.size, "longer pieces were not taken");
        if (piece.bytes.size() > name_.size - received_) return true;
        if (!incoming_->append(piece.bytes.view())) return false;
        received_ += piece.bytes.size();
        return true;
    }
    // A snapshot that cannot fit is not begun: it would fill the disk under the log.
    bool begin(const SnapshotName& snapshot) {
        drop();  // its files have to go before the next one's are made
        name_ = snapshot;
        incoming_ = receive_();
        return incoming_->expect(snapshot.size);
    }
    void drop() {
        incoming_.reset();
        name_ = {};
        received_ = 0;
    }

    Context& context_;
    const Receive receive_;
    SnapshotName name_;
    std::unique_ptr<IncomingSnapshot> incoming_;  // null: none is being received
    std::uint64_t received_ = 0;
    std::string complaint_;  // the last one that was logged
};

}  // namespace raftbus
