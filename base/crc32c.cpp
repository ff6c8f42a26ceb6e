// SPDX-License-Identifier: MPL-2.0
#include "base/crc32c.hpp"

#include <array>
#include <cstring>

#if defined(__x86_64__)
#include <nmmintrin.h>
#define RAFTBUS_CRC_TARGET __attribute__((target("sse4.2")))
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <sys/auxv.h>
#define RAFTBUS_CRC_TARGET __attribute__((target("+crc")))
#endif

namespace raftbus {
namespace {

constexpr std::uint32_t kPolynomial = 0x82f63b78;  // reflected: the highest bit is x^0

// The product of two polynomials, modulo that one.
constexpr std::uint32_t times(std::uint32_t a, std::uint32_t b) {
    std::uint32_t product = 0;
    for (; a != 0; a <<= 1) {
        product ^= b * (a >> 31);
        b = (b >> 1) ^ (kPolynomial * (b & 1));
    }
    return product;
}

// Element [i][n]: what a remainder is multiplied by when n * 256^i zero bytes follow.
constexpr auto kBehindZeros = [] {
    constexpr std::uint32_t kOne = 1U << 31;
    std::array<std::array<std::uint32_t, 256>, sizeof(std::uint64_t)> factors{};
    std::uint32_t step = kOne >> 8;
    for (auto& of_digit : factors) {
        of_digit[0] = kOne;
        for (std::size_t n = 1; n < of_digit.size(); ++n)
            of_digit[n] = times(of_digit[n - 1], step);
        step = times(of_digit.back(), step);
    }
    return factors;
}();

constexpr std::array<std::uint32_t, 256> make_table() {
    std::array<std::uint32_t, 256> table{};
    for (std::uint32_t i = 0; i < 256; ++i) {
        std::uint32_t c = i;
        for (int bit = 0; bit < 8; ++bit) c = (c & 1) ? kPolynomial ^ (c >> 1) : c >> 1;
        table[i] = c;
    }
    return table;
}
constexpr auto kTable = make_table();

#if defined(__x86_64__)
bool has_crc_instructions() {
    return __builtin_cpu_supports("sse4.2");
}
RAFTBUS_CRC_TARGET inline std::uint64_t add_word(std::uint64_t crc, std::uint64_t word) {
    return _mm_crc32_u64(crc, word);
}
RAFTBUS_CRC_TARGET inline std::uint32_t add_byte(std::uint32_t crc, std::uint8_t byte) {
    return _mm_crc32_u8(crc, byte);
}
#elif defined(__aarch64__)
// The instructions are optional in ARMv8.0.
bool has_crc_instructions() {
    return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
}
RAFTBUS_CRC_TARGET inline std::uint64_t add_word(std::uint64_t crc, std::uint64_t word) {
    return __crc32cd(static_cast<std::uint32_t>(crc), word);
}
RAFTBUS_CRC_TARGET inline std::uint32_t add_byte(std::uint32_t crc, std::uint8_t byte) {
    return __crc32cb(crc, byte);
}
#endif

#if defined(RAFTBUS_CRC_TARGET)
// The instruction takes three cycles, and one can begin in each: so three strides are computed side
// by side, and combined as if zeros had followed the first.
constexpr std::size_t kStride = 512;

// The remainder after another stride of zeros. A linear function, so one table for each byte of the
// remainder is enough.
class BehindStride {
public:
    BehindStride() {
        for (std::uint32_t byte = 0; byte < 4; ++byte) {
            for (std::uint32_t bit = 0; bit < 8; ++bit) {
                std::uint32_t crc = 1U << (8 * byte + bit);
                for (std::size_t i = 0; i < kStride; ++i) crc = kTable[crc & 0xff] ^ (crc >> 8);
                tables_[byte][1U << bit] = crc;
            }
            for (std::uint32_t i = 1; i < 256; ++i)
                tables_[byte][i] = tables_[byte][i & (i - 1)] ^ tables_[byte][i & (~i + 1)];
        }
    }
    std::uint32_t operator()(std::uint64_t crc) const {
        return tables_[0][crc & 0xff] ^ tables_[1][crc >> 8 & 0xff] ^ tables_[2][crc >> 16 & 0xff] ^
               tables_[3][crc >> 24 & 0xff];
    }

private:
    std::array<std::array<std::uint32_t, 256>, 4> tables_{};
};

std::uint64_t word_at(const char* p) {
    std::uint64_t word;
    std::memcpy(&word, p, sizeof word);
    return word;
}

RAFTBUS_CRC_TARGET std::uint32_t crc32c_hardware(std::string_view bytes, std::uint32_t seed) {
    std::uint64_t crc = ~seed & 0xffffffffU;
    const char* p = bytes.data();
    std::size_t left = bytes.size();
    if (left >= 3 * kStride) {
        static const BehindStride behind_stride;
        for (; left >= 3 * kStride; p += 3 * kStride, left -= 3 * kStride) {
            std::uint64_t second = 0, third = 0;
            // The processor does not foresee three strides.
            const char* ahead = left >= 9 * kStride ? p + 6 * kStride : p;
#pragma GCC unroll 8
            for (std::size_t at = 0; at < kStride; at += 8) {
                __builtin_prefetch(ahead + 3 * at);
                crc = add_word(crc, word_at(p + at));
                second = add_word(second, word_at(p + kStride + at));
                third = add_word(third, word_at(p + 2 * kStride + at));
            }
            crc = behind_stride(behind_stride(crc) ^ second) ^ third;
        }
    }
#pragma GCC unroll 8
    for (; left >= 8; p += 8, left -= 8) crc = add_word(crc, word_at(p));
    auto narrow = static_cast<std::uint32_t>(crc);
    for (; left > 0; ++p, --left) narrow = add_byte(narrow, static_cast<std::uint8_t>(*p));
    return ~narrow;
}
#endif

}  // namespace

std::uint32_t crc32c_combine(std::uint32_t first, std::uint32_t second,
                             std::uint64_t second_bytes) {
    for (std::size_t i = 0; second_bytes != 0; ++i, second_bytes >>= 8)
        first = times(kBehindZeros[i][second_bytes & 0xff], first);
    return first ^ second;
}

std::uint32_t crc32c_portable(std::string_view bytes, std::uint32_t seed) {
    std::uint32_t crc = ~seed;
    for (char c : bytes) crc = kTable[(crc ^ static_cast<std::uint8_t>(c)) & 0xff] ^ (crc >> 8);
    return ~crc;
}

std::uint32_t crc32c(std::string_view bytes, std::uint32_t seed) {
#if defined(RAFTBUS_CRC_TARGET)
    static const bool in_hardware = has_crc_instructions();
    if (in_hardware) return crc32c_hardware(bytes, seed);
#endif
    return crc32c_portable(bytes, seed);
}

}  // namespace raftbus
