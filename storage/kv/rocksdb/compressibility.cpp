// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/rocksdb/compressibility.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>

namespace raftbus {
namespace {

// RocksDB stores a block uncompressed unless it shrinks by this fraction.
constexpr std::size_t kSavingOneIn = 8;
// A sample of this size is taken from one place in each stretch of the blocks.
constexpr std::size_t kSampledBytes = 16 << 10, kSampleStretchBytes = 32 * kSampledBytes;

// Returns the number of places whose next four bytes have occurred before. That is about what LZ4
// saves, because a match of n bytes has n - 3 such places, and its encoding takes three bytes.
std::size_t repeated_bytes(std::string_view sample) {
    constexpr unsigned kSlotBits = 12;
    std::array<std::uint32_t, 1U << kSlotBits> seen{};
    std::size_t repeated = 0;
    std::uint32_t word = 0;
    for (std::size_t at = 0; at + sizeof word <= sample.size(); ++at) {
        std::memcpy(&word, sample.data() + at, sizeof word);
        std::uint32_t& slot = seen[word * 0x9e3779b1U >> (32 - kSlotBits)];
        repeated += slot == word ? 1 : 0;
        slot = word;
    }
    return repeated;
}

}  // namespace

// Few bytes give too few samples, and are compressed quickly anyway.
bool worth_compressing(std::span<const std::string_view> blocks) {
    constexpr std::size_t kSamplesMin = 4;
    std::size_t samples = 0, next_sample = kSampleStretchBytes / 2, passed = 0;
    double saved = 0;  // The sum of each sample's saving, as a fraction of that sample.
    for (const std::string_view block : blocks) {
        for (; next_sample < passed + block.size(); next_sample += kSampleStretchBytes, ++samples) {
            const std::size_t last_start = block.size() - std::min(block.size(), kSampledBytes);
            const std::string_view sample =
                block.substr(std::min(next_sample - passed, last_start), kSampledBytes);
            if (const std::size_t repeated = repeated_bytes(sample);
                repeated * kSavingOneIn >= sample.size())
                saved += static_cast<double>(repeated) / static_cast<double>(sample.size());
        }
        passed += block.size();
    }
    return samples < kSamplesMin || saved * kSavingOneIn >= static_cast<double>(samples);
}

}  // namespace raftbus
