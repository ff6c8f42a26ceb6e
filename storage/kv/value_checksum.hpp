// SPDX-License-Identifier: MPL-2.0
// value_checksum: what a scan with `with_crc` returns in place of a value.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/crc32c.hpp"
#include "storage/commands/numbers.hpp"

namespace raftbus {

struct ValueChecksum {
    std::uint32_t size = 0;
    std::uint32_t crc = 0;  // The CRC32C of the value.

    static ValueChecksum of(std::string_view value) {
        return {static_cast<std::uint32_t>(value.size()), crc32c(value)};
    }
    // The encoding is the size and then the CRC, each in four bytes and big-endian.
    static ValueChecksum decode(std::string_view bytes) {
        const std::uint64_t both = big_endian_at(bytes);
        return {static_cast<std::uint32_t>(both >> 32), static_cast<std::uint32_t>(both)};
    }
    std::string encode() const {
        std::string bytes;
        append_big_endian(bytes, std::uint64_t{size} << 32 | crc);
        return bytes;
    }
};

}  // namespace raftbus
