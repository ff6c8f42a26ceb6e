// SPDX-License-Identifier: MPL-2.0
// bolt_format: the constants of a bbolt file, which its reader and its writer share (format.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.hpp"

namespace raftbus::etcd::database {

inline constexpr std::uint32_t kBoltMagic = 0xED0CDAED, kBoltVersion = 2;

enum class PageKind : std::uint16_t { branch = 1, leaf = 2, meta = 4, freelist = 16 };

// The offsets of the fields in a page.
inline constexpr std::size_t kPageIdAt = 0, kPageKindAt = 8, kPageCountAt = 10,
                             kPageOverflowAt = 12, kPageHeaderBytes = 16;
// The offsets of the fields in a meta page. The checksum covers the fields before it.
inline constexpr std::size_t kMetaMagicAt = 16, kMetaVersionAt = 20, kMetaPageBytesAt = 24,
                             kMetaRootAt = 32, kMetaFreelistAt = 48, kMetaPagesAt = 56,
                             kMetaTransactionAt = 64, kMetaChecksumAt = 72, kMetaBytes = 80;
// The offsets of the fields in an element of a leaf, and of a branch.
inline constexpr std::size_t kLeafFlagsAt = 0, kLeafOffsetAt = 4, kLeafKeyBytesAt = 8,
                             kLeafValueBytesAt = 12;
inline constexpr std::size_t kBranchOffsetAt = 0, kBranchKeyBytesAt = 4, kBranchChildAt = 8;
inline constexpr std::size_t kElementBytes = 16;

// An element with this flag is a bucket. Its value begins with the root page and a sequence number.
inline constexpr std::uint32_t kBucketFlag = 1;
inline constexpr std::size_t kBucketHeaderBytes = 16;

// Returns the little-endian number at that offset, which the caller has checked.
template <class Number>
Number number_at(std::string_view bytes, std::size_t offset) {
    CHECK(offset + sizeof(Number) <= bytes.size(), "the caller has checked the size");
    std::uint64_t number = 0;
    for (std::size_t i = sizeof(Number); i-- > 0;)
        number = number << 8 | static_cast<std::uint8_t>(bytes[offset + i]);
    return static_cast<Number>(number);
}

template <class Number>
void put_number(char* place, Number number) {
    for (std::size_t i = 0; i < sizeof(Number); ++i)
        place[i] = static_cast<char>(static_cast<std::uint64_t>(number) >> (8 * i));
}

}  // namespace raftbus::etcd::database
