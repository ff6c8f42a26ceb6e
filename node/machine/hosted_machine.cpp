// SPDX-License-Identifier: MPL-2.0
#include "node/machine/hosted_machine.hpp"

#include <bit>
#include <system_error>
#include <utility>

namespace raftbus::node {

HostedMachine::HostedMachine(MachineType type, const Identity& identity, const Options& options,
                             spdlog::logger& log)
    : type_(std::move(type)),
      log_(log),
      accepts_new_replies_(options.accepts_new_replies),
      replies_(options.directory,
               static_cast<std::uint32_t>(identity.disk ^ identity.rejoin_at.value),
               options.accepts_new_replies),
      calls_(type_.name, options.log_end.value, log) {
    type_.host = this;
}

void HostedMachine::store_replies() {
    const int error = replies_.store();
    if (error == 0 || std::exchange(store_failed_, true)) return;
    log_.warn(
        "cannot store the checksums of the machine's replies: {}. The next start may not notice if "
        "a recent command gets another reply; check the disk",
        std::generic_category().message(error));
}

// Each line is for twice as many replies as the one before.
bool HostedMachine::accepts_new_reply(std::uint64_t index) {
    if (!accepts_new_replies_) return false;
    if (const std::uint64_t count = ++accepted_; std::has_single_bit(count))
        log_.warn(
            "the machine \"{}\" gives entry {} another reply than it gave the first time; "
            "--accept-new-replies has accepted {} so far. Remove that option before the next start",
            type_.name, index, count);
    return true;
}

bool HostedMachine::accepts_new_state() {
    if (!accepts_new_replies_) return false;
    log_.warn(
        "the machine \"{}\" has loaded another state than it saved, which --accept-new-replies "
        "accepts. Remove that option before the next start",
        type_.name);
    return true;
}

}  // namespace raftbus::node
