// SPDX-License-Identifier: MPL-2.0
#include "storage/log/divergence_mark.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>

#include "base/crc32c.hpp"

namespace raftbus {
namespace {

std::string divergence_line(const Divergence& diverged) {
    std::string line;
    for (const std::uint64_t number :
         {diverged.index.value, diverged.digest, diverged.expected,
          std::uint64_t{diverged.by_majority}, std::uint64_t{diverged.of_machine},
          diverged.from.value, diverged.to.value, std::uint64_t{diverged.in_reply}})
        line += std::to_string(number) + ' ';
    return line + std::to_string(crc32c(line)) + '\n';
}

bool has_divergence_file(Disk& disk) {
    return std::ranges::binary_search(disk.list(), std::string(kDivergenceFile));
}

}  // namespace

std::optional<Divergence> load_divergence(Disk& disk) {
    constexpr std::size_t kLineBytesMax = 256;
    if (!has_divergence_file(disk)) return std::nullopt;
    const std::string line = disk.open(kDivergenceFile)->read(0, kLineBytesMax);
    const char *next = line.data(), *const end = next + line.size();
    std::array<std::uint64_t, 8> numbers{};
    for (std::uint64_t& number : numbers) {
        next = std::from_chars(next, end, number).ptr;
        if (next != end) ++next;
    }
    const auto [index, digest, expected, by_majority, of_machine, from, to, in_reply] = numbers;
    const Divergence diverged{.index = LogIndex(index),
                              .digest = digest,
                              .expected = expected,
                              .by_majority = by_majority != 0,
                              .of_machine = of_machine != 0,
                              .from = LogIndex(from),
                              .to = LogIndex(to),
                              .in_reply = in_reply != 0};
    return line == divergence_line(diverged) ? diverged : Divergence();
}

bool save_divergence(Disk& disk, const std::optional<Divergence>& diverged) {
    if (diverged) return disk.replace(kDivergenceFile, divergence_line(*diverged));
    if (has_divergence_file(disk)) disk.remove(kDivergenceFile);
    return true;
}

}  // namespace raftbus
