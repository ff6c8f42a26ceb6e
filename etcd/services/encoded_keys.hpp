// SPDX-License-Identifier: MPL-2.0
// encoded_keys: the field `kvs` of a RangeResponse in protobuf. The keys are written once, from the
// views of a native reply into blocks, which the transport sends without joining them.
//
// Invariant: all blocks except the last one are full, and less than half a block is unused.
#pragma once

#include <span>

#include "etcd/api/messages.hpp"
#include "etcd/translator/block_pool.hpp"

namespace raftbus::etcd {

class EncodedKeys {
public:
    // The pool must outlive this object.
    explicit EncodedKeys(BlockPool& pool) : pool_(pool) {}

    // Returns the number of bytes that add() would write.
    static std::uint64_t size_of(std::span<const KeyView> keys);

    void add(std::span<const KeyView> keys);
    std::uint64_t size() const { return size_; }
    // Returns the blocks between `head` and `tail`, without empty parts. No key remains here.
    std::vector<std::string> take(std::string head = {}, std::string tail = {});

    // protobuf.hpp writes through these two methods.
    void varint(std::uint64_t value);
    void bytes(std::string_view content);

private:
    BlockPool& pool_;
    std::vector<std::string> blocks_;
    std::uint64_t size_ = 0;
    std::uint64_t expected_size_ = 0;  // The size when the current add() has ended.
};

}  // namespace raftbus::etcd
