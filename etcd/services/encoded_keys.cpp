// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/encoded_keys.hpp"

#include <array>
#include <utility>

#include "base/check.hpp"
#include "etcd/api/protobuf.hpp"

namespace raftbus::etcd {
namespace {

template <class Out>
void write_kvs(Out& out, std::span<const KeyView> keys) {
    constexpr std::uint32_t kKvsField = 2;
    for (const KeyView& key : keys) protobuf::write_field(out, kKvsField, key, /*present=*/true);
}

}  // namespace

std::uint64_t EncodedKeys::size_of(std::span<const KeyView> keys) {
    protobuf::SizeCounter counter;
    write_kvs(counter, keys);
    return counter.size;
}

void EncodedKeys::add(std::span<const KeyView> keys) {
    expected_size_ = size_ + size_of(keys);
    for (std::size_t i = 0; i < keys.size(); ++i) {
        const std::span<const KeyView> one = keys.subspan(i, 1);
        const std::uint64_t size = size_of(one);
        if (blocks_.empty() || blocks_.back().capacity() - blocks_.back().size() < size) {
            write_kvs(*this, one);  // This slower way can continue in the next block.
            continue;
        }
        protobuf::append(blocks_.back(), size, [&](protobuf::Filler& out) { write_kvs(out, one); });
        size_ += size;
    }
    CHECK(size_ == expected_size_, "the keys were measured as they are written");
}

std::vector<std::string> EncodedKeys::take(std::string head, std::string tail) {
    if (!head.empty()) blocks_.insert(blocks_.begin(), std::move(head));
    if (!tail.empty()) blocks_.push_back(std::move(tail));
    size_ = 0;
    return std::exchange(blocks_, {});
}

void EncodedKeys::varint(std::uint64_t value) {
    std::array<char, protozero::max_varint_length> buffer{};
    const int length = protozero::add_varint_to_buffer(buffer.data(), value);
    bytes({buffer.data(), static_cast<std::size_t>(length)});
}

// A short rest gets a block of its own size, so that a small response holds little memory.
void EncodedKeys::bytes(std::string_view content) {
    while (!content.empty()) {
        if (blocks_.empty() || blocks_.back().size() == blocks_.back().capacity()) {
            if (const std::uint64_t rest = expected_size_ - size_;
                rest > BlockPool::kBlockBytes / 2)
                blocks_.push_back(pool_.take());
            else
                blocks_.emplace_back().reserve(rest);
        }
        std::string& block = blocks_.back();
        const std::string_view part = content.substr(0, block.capacity() - block.size());
        block += part;
        size_ += part.size();
        content.remove_prefix(part.size());
    }
}

}  // namespace raftbus::etcd
