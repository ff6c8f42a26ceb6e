// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/recovery_mark.hpp"

#include "base/program/failure.hpp"

namespace raftbus::etcd::member {
namespace {

constexpr const char* kRecoveryMarkFile = "etcd-recovered";

bool has_recovery_mark(Disk& disk) {
    return std::ranges::contains(disk.list(), kRecoveryMarkFile);
}

}  // namespace

bool set_recovery_mark(Disk& disk) {
    return has_recovery_mark(disk) || disk.replace(kRecoveryMarkFile, {});
}

void clear_recovery_mark(Disk& disk) {
    if (has_recovery_mark(disk)) disk.remove(kRecoveryMarkFile);
}

void refuse_repeated_recovery(Disk& disk, const Inspection& own) {
    const std::optional<Configuration> stored = own.configuration();
    if (!has_recovery_mark(disk) || !stored || stored->everybody().size() == 1) return;
    throw Failure(
        Exit::refused,
        "--force-new-cluster has been applied already, and would now remove the members "
        "that were added since, which may have newer writes",
        "remove the flag, and start this member again; if those members are lost too, one "
        "start without the flag permits it again");
}

}  // namespace raftbus::etcd::member
