// SPDX-License-Identifier: MPL-2.0
// machine_records: the stored form of a user's machine.
//
// A stored machine is an image, which save() has written, and a journal of the later commands. Its
// records are in the state's files (storage/kv/records.hpp):
//   '|h'          -> the head (MachineHead)
//   '|i' + number -> a chunk of the image, which may be empty
//   '|j' + number -> a chunk of the journal (machine_journal.hpp)
//   '|r' + number -> a piece of a restore that is not complete yet
// The numbers have 8 bytes, are big-endian, and count from 0.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/commands/numbers.hpp"

namespace raftbus {

inline constexpr char kMachineSpace = '|';
enum class MachineRecord : char { head = 'h', image = 'i', journal = 'j', restore = 'r' };

inline std::string machine_record_name(MachineRecord kind) {
    return {kMachineSpace, static_cast<char>(kind)};
}
inline std::string machine_record_name(MachineRecord kind, std::uint64_t number) {
    std::string name = machine_record_name(kind);
    append_big_endian(name, number);
    return name;
}
inline MachineRecord machine_record_kind(std::string_view name) {
    return static_cast<MachineRecord>(name.size() > 1 ? name[1] : '\0');
}

}  // namespace raftbus
