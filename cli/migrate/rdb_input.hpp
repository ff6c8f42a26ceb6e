// SPDX-License-Identifier: MPL-2.0
// rdb_input: the numbers and strings that an RDB file of Redis is made of (its rdb.h).
//
// Owns: the position in the file, and its checksum so far. A length in the file is never allocated
// for beyond a limit. Throws Failure{refused}. Must not know: types of values, the order of
// records.
#pragma once

#include <boost/crc.hpp>
#include <cstdint>
#include <string>
#include <string_view>

#include "toolkit/input/input.hpp"

namespace raftbus::cli::moving {

class RdbInput {
public:
    // `dump` outlives it.
    explicit RdbInput(Input& dump) : dump_(dump) {}

    std::string bytes(std::uint64_t count);
    void skip(std::uint64_t count);
    std::uint8_t byte() { return static_cast<std::uint8_t>(little_endian(1)); }
    std::uint64_t little_endian(std::size_t size);
    std::uint64_t length();
    // Returns a string that is longer than `most` as `most` + 1 bytes, of which only the beginning
    // may be its own.
    std::string string(std::uint64_t most);
    void skip_string() { string(0); }

    std::uint64_t checksum() const { return crc_.checksum(); }
    [[noreturn]] void damaged(std::string_view what) const;

private:
    std::uint64_t length_after(std::uint8_t first);
    std::string compressed_string(std::uint64_t most);

    Input& dump_;
    std::uint64_t offset_ = 0;
    boost::crc_optimal<64, 0xad93d23594c935a9, 0, 0, true, true> crc_;  // CRC-64/Jones
};

}  // namespace raftbus::cli::moving
