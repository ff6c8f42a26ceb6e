// SPDX-License-Identifier: MPL-2.0
// mail: messages in flight. Each pair of actors has a pipe, whose letters arrive in the order in
// which they were sent; between pipes there is no order. Letters are the bytes that a real node
// would send.
//
// Owns: the pipes, the encoding and decoding of what is in them. Must not know: what delays or
// loses a letter.
#pragma once

#include <optional>
#include <unordered_map>
#include <vector>

#include "messages/codec.hpp"
#include "sim/schedule.hpp"

namespace raftbus::sim {

struct Letter {
    Moment sent;
    Moment due;
    SharedBytes head;
    std::vector<SharedBytes> bodies;
};

// A letter that has come out of its pipe.
struct Opened {
    Delivery delivery;
    Moment sent;
    std::uint64_t hash;  // of its bytes
};

class Mail {
public:
    // Which pipe; the same pair has the same number, and no two pairs share one.
    using PipeNumber = std::uint64_t;

    // For nodes 1 to `nodes`.
    explicit Mail(std::size_t nodes);

    PipeNumber pipe(Address from, Address to) const;
    Address receiver(PipeNumber pipe) const;
    Address sender(PipeNumber pipe) const;

    static Letter seal(const Envelope& envelope, const AnyMessage& message, Moment sent);
    // Puts a letter into its pipe. It arrives at letter.due, or with the one before it.
    // Returns when.
    Moment put(PipeNumber pipe, Letter letter);
    // Puts a letter outside its pipe: it may overtake others. Returns the number to take it by.
    std::uint64_t put_stray(Letter letter);

    bool empty(PipeNumber pipe) const;
    // The oldest letter of the pipe; nullopt if there is none, or it is not due at `now`.
    std::optional<Opened> take(PipeNumber pipe, Moment now);
    // The same, but the letter stays.
    Opened peek(PipeNumber pipe) const;
    std::optional<Opened> take_stray(std::uint64_t number);

    // Drops what is in flight from one node to the other, or inside a node if they are the same.
    void drop(NodeId from, NodeId to);
    // The pipes that hold something, in the order of their addresses.
    std::vector<PipeNumber> in_use() const;

private:
    struct Pipe {
        std::vector<Letter> letters;
        std::size_t first = 0;  // of those that are left
        Moment last_due;
    };
    std::uint64_t place(Address address) const {
        return (address.node.value - 1) * kActorCount + static_cast<std::uint64_t>(address.actor);
    }
    static Opened open(const Letter& letter);

    std::size_t places_;  // addresses
    std::vector<Pipe> pipes_;
    std::unordered_map<std::uint64_t, Letter> strays_;
    std::uint64_t last_stray_ = 0;
};

}  // namespace raftbus::sim
