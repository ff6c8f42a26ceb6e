// SPDX-License-Identifier: MPL-2.0
#include "storage/log/log_mark.hpp"

#include <algorithm>
#include <string>

#include "messages/raft/membership.hpp"

namespace raftbus {
namespace {

constexpr std::string_view kLogMarkPrefix = "has-log-";

std::string log_mark_name(std::uint64_t directory_id) {
    return std::string(kLogMarkPrefix) + id_text(directory_id);
}

}  // namespace

bool is_log_mark(std::string_view name) {
    return name.starts_with(kLogMarkPrefix);
}

bool has_log_mark(Disk& disk, std::uint64_t directory_id) {
    return std::ranges::binary_search(disk.list(), log_mark_name(directory_id));
}

void save_log_mark(Disk& disk, std::uint64_t directory_id) {
    if (has_log_mark(disk, directory_id)) return;
    remove_log_marks(disk);
    disk.replace(log_mark_name(directory_id), {});  // On a full disk, the next start tries again.
}

void remove_log_marks(Disk& disk) {
    for (const std::string& name : disk.list())
        if (is_log_mark(name)) disk.remove(name);
}

}  // namespace raftbus
