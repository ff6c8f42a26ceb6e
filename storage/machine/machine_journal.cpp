// SPDX-License-Identifier: MPL-2.0
#include "storage/machine/machine_journal.hpp"

#include "storage/commands/numbers.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kJournalWakes = 1, kJournalInitial = 2;
constexpr unsigned kJournalChecksumShift = 32;

// The caller checks in.ok().
JournalRecord read_journal_record(VarintReader& in) {
    const auto time = [&] { return WallTime(static_cast<std::int64_t>(in.number())); };
    JournalRecord record;
    MachineCommand& command = record.command;
    command.index = in.number();
    if (command.index == 0) {
        const std::uint64_t flags = in.number();
        command.wakes = (flags & kJournalWakes) != 0;
        record.initial = (flags & kJournalInitial) != 0;
        command.wall_time = time();
        command.index = in.number();
    }
    command.time = time();
    const std::uint64_t both = in.number();
    command.version = static_cast<std::uint32_t>(both);
    record.checksum = static_cast<std::uint32_t>(both >> kJournalChecksumShift);
    command.bytes = in.sized();
    return record;
}

}  // namespace

void JournalRecord::append_to(std::string& journal) const {
    if (extended()) {
        append_varint(journal, 0);
        append_varint(journal,
                      (command.wakes ? kJournalWakes : 0) | (initial ? kJournalInitial : 0));
        append_varint(journal, static_cast<std::uint64_t>(command.wall_time.value));
    }
    append_varint(journal, command.index);
    append_varint(journal, static_cast<std::uint64_t>(command.time.value));
    append_varint(journal, std::uint64_t{checksum} << kJournalChecksumShift | command.version);
    append_sized(journal, command.bytes);
}

void JournalReader::read(std::string_view chunk,
                         const std::function<void(const JournalRecord&)>& use) {
    rest_ += chunk;
    VarintReader in(rest_);
    std::size_t incomplete = rest_.size();
    while (!in.done()) {
        const JournalRecord record = read_journal_record(in);
        if (!in.ok()) break;
        use(record);
        incomplete = in.left();
    }
    rest_.erase(0, rest_.size() - incomplete);
}

}  // namespace raftbus
