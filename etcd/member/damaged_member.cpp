// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/damaged_member.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "messages/peers/member_advice.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/inspection.hpp"

namespace raftbus::etcd::member {

std::string damaged_member_advice() {
    return replace_member_advice() +
           ". If no quorum can serve, start an intact member with --force-new-cluster, or restore "
           "a snapshot; both lose the writes that their copy lacks (docs/etcd/members.md)";
}

bool is_member_directory(const std::string& directory) {
    namespace fs = std::filesystem;
    std::error_code unknown;  // Opening the directory reports it.
    const fs::path path(directory);
    return !fs::exists(path / "identity", unknown) && fs::is_directory(path / "member", unknown) &&
           fs::is_directory(path / kNodeSubdirectory, unknown);
}

void refuse_damaged_member(const std::string& node_directory) {
    const auto disk = open_disk_to_read(node_directory);
    if (!disk) return;
    const Inspection found = inspect(**disk, node_directory, [](auto, auto, auto) {});
    if (found.newer_format || found.keys_intact()) return;
    const Damage& damage = *std::ranges::find(found.damages, false, &Damage::in_history);
    const std::string place =
        damage.file.empty() ? "" : fmt::format("{}, offset {}: ", damage.file, damage.offset);
    throw Failure(
        Exit::refused,
        fmt::format("the data in {} is damaged: {}{}", node_directory, place, escaped(damage.what)),
        damaged_member_advice());
}

}  // namespace raftbus::etcd::member
