// SPDX-License-Identifier: MPL-2.0
#include "storage/log/applied_mark.hpp"

#include <algorithm>
#include <charconv>
#include <string>

#include "base/check.hpp"
#include "base/crc32c.hpp"

namespace raftbus {
namespace {

constexpr const char* kAppliedFile = "applied";

std::string to_file(std::uint64_t identity, EntryId applied) {
    const std::string text = "# What the last orderly stop had applied. Written by raftbus.\nlog=" +
                             std::to_string(identity) +
                             "\nindex=" + std::to_string(applied.index.value) +
                             "\nterm=" + std::to_string(applied.term.value) + "\n";
    return text + "crc32c=" + std::to_string(crc32c(text)) + "\n";
}

// The number after "\nNAME="; 0 if it is missing.
std::uint64_t number_in(const std::string& text, const std::string& name) {
    const std::size_t at = text.find("\n" + name + "=");
    std::uint64_t number = 0;
    if (at != std::string::npos)
        std::from_chars(text.data() + at + name.size() + 2, text.data() + text.size(), number);
    return number;
}

}  // namespace

void save_applied_mark(Disk& disk, std::uint64_t identity, EntryId applied) {
    CHECK(bool(applied.index), "0 means that there is no mark");
    disk.replace(kAppliedFile, to_file(identity, applied));
}

EntryId load_applied_mark(Disk& disk, std::uint64_t identity) {
    const std::vector<std::string> names = disk.list();
    if (!std::binary_search(names.begin(), names.end(), kAppliedFile)) return {};
    const std::unique_ptr<DiskFile> file = disk.open(kAppliedFile);
    const std::string text = file->read(0, file->size());
    const EntryId applied{LogIndex(number_in(text, "index")), Term(number_in(text, "term"))};
    // Only an undamaged file is the same when it is written again from what was read.
    return text == to_file(identity, applied) ? applied : EntryId();
}

}  // namespace raftbus
