// SPDX-License-Identifier: MPL-2.0
// output_queue: the bytes of responses that wait for a client, counted against the budget.
#pragma once

#include "base/net/byte_queue.hpp"
#include "etcd/translator/block_pool.hpp"
#include "etcd/translator/budget.hpp"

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
    // Appends that many bytes to `out`, and gives their blocks back to the pool.
    void pop(std::string& out, std::size_t count, BlockPool& blocks) {
        bytes_.pop(
            count, [&out](std::string_view part) { out += part; },
            [&blocks](std::string spent) { blocks.give(std::move(spent)); });
        charge_.set(size());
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
