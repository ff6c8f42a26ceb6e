// SPDX-License-Identifier: MPL-2.0
// numbers: integers as bytes that sort in numeric order, for the names of records; little-endian
// and short ones, for their contents.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.hpp"

namespace raftbus {

inline constexpr std::size_t kBigEndianBytes = 8;
static_assert(kBigEndianBytes == sizeof(std::uint64_t));

inline void append_big_endian(std::string& out, std::uint64_t number) {
    for (std::size_t i = kBigEndianBytes; i-- > 0;) out += static_cast<char>(number >> (8 * i));
}
// The number in the first kBigEndianBytes bytes, which must be there.
inline std::uint64_t big_endian_at(std::string_view bytes) {
    CHECK(bytes.size() >= kBigEndianBytes, "the caller has looked at the size");
    std::uint64_t number = 0;
    for (std::size_t i = 0; i < kBigEndianBytes; ++i)
        number = number << 8 | static_cast<std::uint8_t>(bytes[i]);
    return number;
}

inline constexpr std::size_t kLittleEndianBytes = sizeof(std::uint64_t);

inline void append_little_endian(std::string& out, std::uint64_t number) {
    for (std::size_t i = 0; i < kLittleEndianBytes; ++i)
        out += static_cast<char>(number >> (8 * i));
}
// Removes a number from the front of `bytes`, which must be long enough.
inline std::uint64_t take_little_endian(std::string_view& bytes) {
    const std::uint64_t number = __builtin_bswap64(big_endian_at(bytes));
    bytes.remove_prefix(kLittleEndianBytes);
    return number;
}

// 7 bits a byte, the lowest first.
inline void append_varint(std::string& out, std::uint64_t number) {
    for (; number >= 0x80; number >>= 7) out += static_cast<char>(number | 0x80);
    out += static_cast<char>(number);
}
// Their size as such a number, then the bytes.
inline void append_sized(std::string& out, std::string_view bytes) {
    append_varint(out, bytes.size());
    out += bytes;
}

// Reads what these two have written. Once the bytes have ended too early, all reads as empty.
class VarintReader {
public:
    explicit VarintReader(std::string_view bytes) : rest_(bytes) {}
    bool ok() const { return ok_; }
    bool done() const { return rest_.empty(); }
    std::size_t left() const { return rest_.size(); }

    std::uint64_t number() {
        std::uint64_t number = 0;
        for (unsigned shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
            const auto byte = static_cast<std::uint8_t>(rest_.front());
            rest_.remove_prefix(1);
            number |= std::uint64_t{byte & 0x7fU} << shift;
            if (byte < 0x80) return number;
        }
        fail();
        return 0;
    }
    std::string_view sized() {
        const std::uint64_t size = number();
        if (size > rest_.size()) fail();
        const std::string_view bytes = rest_.substr(0, size);
        rest_.remove_prefix(bytes.size());
        return bytes;
    }
    void fail() { ok_ = false, rest_ = {}; }

private:
    std::string_view rest_;
    bool ok_ = true;
};

}  // namespace raftbus
