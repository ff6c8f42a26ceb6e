// SPDX-License-Identifier: MPL-2.0
// table_key: a key as the nodes of a table's tree hold it. A search compares keys all the way down
// the tree, and every byte outside of the node costs a cache miss. So a short key is kept whole,
// and of a longer one the first bytes.
//
// Owns: nothing; a key longer than kInside is a view.
#pragma once

#include <absl/types/compare.h>
#include <endian.h>

#include <cstdint>
#include <cstring>
#include <limits>
#include <string_view>

#include "base/check.hpp"

namespace raftbus {

class TableKey {
public:
    static constexpr std::size_t kInside = 20;  // bytes

    // The bytes must stay in their place, unless they fit inside.
    explicit TableKey(std::string_view bytes) : size_(static_cast<std::uint32_t>(bytes.size())) {
        CHECK(bytes.size() <= std::numeric_limits<std::uint32_t>::max(), "a size has 32 bits");
        if (inside()) {
            bytes.copy(bytes_, kInside);
        } else {
            const char* elsewhere = bytes.data();
            std::memcpy(bytes_, elsewhere, kHead);
            std::memcpy(bytes_ + kHead, &elsewhere, sizeof elsewhere);
        }
    }

    bool inside() const { return size_ <= kInside; }
    // Valid no longer than this object.
    std::string_view view() const {
        if (inside()) return {bytes_, size_};
        const char* elsewhere;
        std::memcpy(&elsewhere, bytes_ + kHead, sizeof elsewhere);
        return {elsewhere, size_};
    }

    // Below, at or above 0 as `a` comes before, equals or comes after `b` by unsigned bytes. A
    // short key is padded with zeros: if they decide, the other key goes on where this one ends,
    // and comes after it.
    static int compare(const TableKey& a, const TableKey& b) {
        if (const int order = compare_word<std::uint64_t>(a, b, 0)) return order;
        if (const int order = compare_word<std::uint32_t>(a, b, kHead - sizeof(std::uint32_t)))
            return order;
        if (!a.inside() || !b.inside()) return a.view().compare(b.view());
        if (const int order = compare_word<std::uint64_t>(a, b, kHead)) return order;
        return a.size_ < b.size_ ? -1 : a.size_ > b.size_;
    }

private:
    static constexpr std::size_t kHead = 12;  // The bytes of a long key that are inside.
    static_assert(kHead + sizeof(const char*) <= kInside, "a long key's address follows them");
    static_assert(kInside == kHead + sizeof(std::uint64_t), "compare() reads the rest as one word");

    // Compares the bytes at that offset as memcmp() does, but without a call.
    template <class Word>
    static int compare_word(const TableKey& a, const TableKey& b, std::size_t offset) {
        std::uint64_t left = 0, right = 0;
        std::memcpy(&left, a.bytes_ + offset, sizeof(Word));
        std::memcpy(&right, b.bytes_ + offset, sizeof(Word));
        if (left == right) return 0;
        return be64toh(left) < be64toh(right) ? -1 : 1;
    }

    std::uint32_t size_;
    char bytes_[kInside] = {};  // the key; or its first bytes and the address of all of them
};
static_assert(sizeof(TableKey) == 24);

// For absl's B-trees: one comparison tells less, equal and greater apart.
struct TableKeyOrder {
    absl::weak_ordering operator()(const TableKey& a, const TableKey& b) const {
        const int order = TableKey::compare(a, b);
        if (order == 0) return absl::weak_ordering::equivalent;
        return order < 0 ? absl::weak_ordering::less : absl::weak_ordering::greater;
    }
};

}  // namespace raftbus
