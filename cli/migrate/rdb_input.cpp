// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/rdb_input.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "toolkit/failure.hpp"

namespace raftbus::cli::moving {
namespace {

constexpr std::size_t kRdbPiece = 16 << 10;

// LZF: runs of literal bytes, and copies of earlier output. nullopt unless it gives `size` bytes.
std::optional<std::string> lzf_expanded(std::string_view packed, std::uint64_t size) {
    std::string plain;
    std::size_t at = 0;
    const auto next = [&] { return std::size_t{static_cast<std::uint8_t>(packed[at++])}; };
    while (at < packed.size() && plain.size() < size) {
        const std::size_t control = next();
        if (control < 32) {
            plain += packed.substr(at, control + 1);
            at += control + 1;
            continue;
        }
        std::size_t count = control >> 5;
        if (packed.size() - at < (count == 7 ? 2U : 1U)) return std::nullopt;
        if (count == 7) count += next();
        const std::size_t back = ((control & 31) << 8 | next()) + 1;
        if (back > plain.size()) return std::nullopt;
        for (count += 2; count > 0; --count) plain += plain[plain.size() - back];
    }
    if (at != packed.size() || plain.size() != size) return std::nullopt;
    return plain;
}

}  // namespace

std::string RdbInput::bytes(std::uint64_t count) {
    std::string taken = dump_.take(count);
    offset_ += taken.size();
    if (taken.size() < count) damaged("the file ends too early");
    crc_.process_bytes(taken.data(), taken.size());
    return taken;
}

void RdbInput::skip(std::uint64_t count) {
    while (count > 0) count -= bytes(std::min<std::uint64_t>(count, kRdbPiece)).size();
}

std::uint64_t RdbInput::little_endian(std::size_t size) {
    const std::string digits = bytes(size);
    std::uint64_t number = 0;
    while (size > 0) number = number << 8 | static_cast<std::uint8_t>(digits[--size]);
    return number;
}

std::uint64_t RdbInput::length() {
    return length_after(byte());
}

std::uint64_t RdbInput::length_after(std::uint8_t first) {
    if (first < 0x40) return first;
    if (first < 0x80) return (first & 0x3fU) << 8 | byte();
    if (first > 0x81) damaged("a length is malformed");
    std::uint64_t number = 0;
    for (int left = first == 0x80 ? 4 : 8; left > 0; --left) number = number << 8 | byte();
    return number;
}

std::string RdbInput::string(std::uint64_t most) {
    const std::uint8_t first = byte();
    if (first == 0xc0) return std::to_string(static_cast<std::int8_t>(little_endian(1)));
    if (first == 0xc1) return std::to_string(static_cast<std::int16_t>(little_endian(2)));
    if (first == 0xc2) return std::to_string(static_cast<std::int32_t>(little_endian(4)));
    if (first == 0xc3) return compressed_string(most);
    const std::uint64_t size = length_after(first);
    std::string kept = bytes(size > most ? most + 1 : size);
    skip(size - kept.size());
    return kept;
}

std::string RdbInput::compressed_string(std::uint64_t most) {
    const std::uint64_t packed = length();
    const std::uint64_t size = length();
    if (size > most) {
        skip(packed);
        return std::string(most + 1, '\0');
    }
    auto plain = packed / 2 > size ? std::nullopt : lzf_expanded(bytes(packed), size);
    if (!plain) damaged("a compressed string is malformed");
    return std::move(*plain);
}

void RdbInput::damaged(std::string_view what) const {
    throw Failure(Exit::refused, fmt::format("{}, byte {}: {}", dump_.name(), offset_, what),
                  "nothing was written; try the file with redis-check-rdb, or make a new one with "
                  "redis-cli --rdb FILE");
}

}  // namespace raftbus::cli::moving
