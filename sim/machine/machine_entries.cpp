// SPDX-License-Identifier: MPL-2.0
#include "sim/machine/machine_entries.hpp"

#include <algorithm>
#include <vector>

namespace raftbus::sim {
namespace {

constexpr std::uint64_t kSecondUs = 1'000'000, kHourUs = 3'600 * kSecondUs;

template <class T, std::size_t kSize>
T one_of(const T (&choices)[kSize], Random& random) {
    return choices[random.below(kSize)];
}

// Replaces one of the runs of `characters`, if the command has any.
void replace_run(std::string& command, std::string_view characters, std::string_view replacement,
                 Random& random) {
    std::vector<std::size_t> runs;
    for (std::size_t at = command.find_first_of(characters); at != std::string::npos;
         at = command.find_first_of(characters, command.find_first_not_of(characters, at)))
        runs.push_back(at);
    if (runs.empty()) return;
    const std::size_t begin = runs[random.below(runs.size())];
    command.replace(begin, command.find_first_not_of(characters, begin) - begin, replacement);
}

}  // namespace

MachineEntries::MachineEntries(std::uint64_t seed, std::uint64_t commands,
                               std::uint32_t first_version, std::uint32_t last_version)
    : random_(seed),
      commands_per_version_(commands / 4 + 1),
      last_version_(last_version),
      usual_pause_us_(
          one_of({kSecondUs / 1'000, kSecondUs / 10, 10 * kSecondUs, kHourUs / 6}, random_)),
      last_{.time = WallTime(1'800'000'000'000'000), .version = first_version} {
    CHECK(first_version >= 1 && first_version <= last_version);
}

WallTime MachineEntries::draw_time() {
    std::uint64_t longest_us = 2 * usual_pause_us_;
    if (random_.below(4) == 0) longest_us = 0;  // The commands of a batch have one time.
    if (random_.below(40) == 0)
        longest_us =
            one_of({60 * kSecondUs, kHourUs, 3 * kHourUs, 48 * kHourUs, 1'000 * kHourUs}, random_);
    return WallTime(last_.time.value + static_cast<std::int64_t>(random_.below(longest_us + 1)));
}

MachineCommand MachineEntries::entry_at(WallTime time) {
    constexpr std::uint64_t kSkewUs = 2 * kSecondUs;
    // An upgrade may skip versions.
    if (last_.index > 0 && last_.version < last_version_ &&
        random_.below(commands_per_version_) == 0)
        last_.version = random_.below(2) == 0 ? last_.version + 1 : last_version_;
    last_.index += random_.below(8) == 0 ? 1 + random_.below(5) : 1;
    last_.time = std::max(last_.time, time);
    last_.wall_time =
        WallTime(last_.time.value + static_cast<std::int64_t>(random_.below(kSkewUs)));
    return last_;
}

std::string damaged_command(std::string command, std::string_view other, Random& random) {
    constexpr std::string_view kDigits = "0123456789";
    constexpr std::string_view kWord =
        "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    // A machine may take a number as a size, so none of these is a size that memory could just
    // hold.
    constexpr const char* kNumbers[] = {
        "", "x", "0", "-1", "1.5", "9223372036854775807", "99999999999999999999"};
    constexpr char kSeparators[] = {' ', '\n', '\t', '"', '\'', '\\', ',', '\0', '\xff'};
    enum class Damage : std::uint8_t { cut, word, number, byte, separator, doubled, emptied };

    if (command.empty()) return command;
    const std::size_t at = random.below(command.size());
    switch (one_of({Damage::cut, Damage::word, Damage::number, Damage::number, Damage::byte,
                    Damage::separator, Damage::doubled, Damage::emptied},
                   random)) {
        case Damage::cut:
            command.resize(at);
            break;
        case Damage::word:
            replace_run(command, kWord, one_of({"", "x"}, random), random);
            break;
        case Damage::number:
            replace_run(command, kDigits, one_of(kNumbers, random), random);
            break;
        case Damage::byte:
            command[at] = static_cast<char>(random.next());
            break;
        case Damage::separator:
            command.insert(at, 1, one_of(kSeparators, random));
            break;
        case Damage::doubled:
            command.append(" ").append(other);
            break;
        case Damage::emptied:
            command.clear();
            break;
    }
    return command;
}

}  // namespace raftbus::sim
