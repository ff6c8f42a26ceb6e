// SPDX-License-Identifier: MPL-2.0
// receive_budget: bounds the memory that libzmq holds for requests that the node has not taken yet.
//
// libzmq allocates a whole frame when its header arrives, and limits its queues by the number of
// messages only. The budget therefore decides what libzmq may read (receive_hook.hpp). A connection
// that must wait is not read, so TCP slows its client down.
//
// - A message above kUnreservedBytes needs a reservation before libzmq sees its header. One remote
//   address gets at most half of the budget. While others wait, a client that holds a reservation
//   and sends too slowly is disconnected.
// - While the queue of complete messages is full, no reservation is granted, and each connection
//   is read only until it has added a message.
//
// Owns: the reservations. Must not know: what a message contains.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <map>
#include <set>
#include <span>
#include <string>
#include <unordered_map>

#include "bus/client_port/frame_scanner.hpp"
#include "bus/client_port/identity_filter.hpp"
#include "bus/config.hpp"

namespace raftbus {

class ReceiveBudget {
public:
    static constexpr std::uint64_t kUnreservedBytes = 20 << 10;

    explicit ReceiveBudget(const ClientPortOptions& options);

    // ---- Only libzmq's I/O thread calls these functions.

    // Starts to follow a connection whose ZMTP greeting has not ended yet.
    void add(int fd);
    void remove(int fd);
    bool has(int fd) const { return connections_.contains(fd); }
    // Works like recv(2), and fails with EAGAIN while the connection must wait.
    ssize_t read(int fd, std::span<char> buffer);

    // ---- Any thread may call these functions.

    // Reports that the client port's socket has no message left.
    void on_queue_empty();
    // Returns the number of slow clients that were disconnected since the last call.
    std::uint64_t take_disconnected() { return disconnected_.exchange(0); }

private:
    struct Connection {
        std::uint64_t cookie = 0;  // Identifies the socket, whose descriptor may be reused.
        std::string address;
        FrameScanner scanner;
        IdentityFilter identity_filter;
        std::uint64_t needed = 0;      // Memory for the current message, as far as it is announced.
        std::uint64_t reserved = 0;    // Zero, or at most `needed`.
        Moment deadline;               // A reservation may be revoked from this moment on.
        std::string withheld;          // Bytes that were read, from the end of a waiting header on.
        std::uint64_t queued_in = 0;   // The value of round_ when a message was last completed.
        std::uint64_t refused_at = 0;  // The value of progress_ when a read was last refused.
        bool revoked = false;

        bool needs_reservation() const { return needed > std::max(reserved, kUnreservedBytes); }
    };
    // One waiting connection has room kept for it, so that smaller messages cannot starve it.
    struct Priority {
        int fd = -1;
        std::string address;
        std::uint64_t bytes = 0;
        Moment until;
    };

    std::size_t account(int fd, Connection& connection, std::string_view bytes);
    bool reserve(int fd, Connection& connection);
    void release(int fd, Connection& connection);
    void revoke_stalled(Moment now);
    ssize_t refuse(Connection& connection);
    bool queue_full() const { return queued_.load(std::memory_order_relaxed) >= queued_max_; }

    const std::uint64_t frame_max_;
    const std::uint64_t reserved_max_;
    const std::uint64_t queued_max_;
    std::unordered_map<int, Connection> connections_;
    std::set<int> holders_;  // The connections that have a reservation.
    std::map<std::string, std::uint64_t> reserved_by_address_;
    std::uint64_t reserved_ = 0;
    Priority priority_;
    Moment next_revocation_;
    std::uint64_t progress_ = 1;  // Counts successful reads and pauses.

    std::atomic<std::uint64_t> queued_ = 0;  // Memory of the messages completed in this round.
    std::atomic<std::uint64_t> round_ = 1;   // A round ends whenever the queue is empty.
    std::atomic<std::uint64_t> disconnected_ = 0;
};

}  // namespace raftbus
