// SPDX-License-Identifier: MPL-2.0
// output_queue: the bytes of responses that wait for a client, counted against the budget.
#pragma once

#include "etcd/translator/budget.hpp"
#include "net/byte_queue.hpp"

namespace raftbus::etcd {

class OutputQueue {
public:
    explicit OutputQueue(Budget& budget) : charge_(budget) {}

    bool empty() const { return bytes_.empty(); }
    std::uint64_t size() const { return bytes_.size(); }
    Pool pool() const { return charge_.pool(); }

    void push(std::string piece, Pool pool) {
        bytes_.push(std::move(piece));
        charge_.move_to(pool);
        charge_.set(size());
    }
    std::size_t pop(char* out, std::size_t room) {
        const std::size_t copied = bytes_.pop(out, room);
        charge_.set(size());
        return copied;
    }
    void clear() {
        bytes_ = {};
        charge_.set(0);
    }

private:
    net::ByteQueue bytes_;
    Charge charge_;
};

}  // namespace raftbus::etcd
