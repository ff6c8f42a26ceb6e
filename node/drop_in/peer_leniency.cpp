// SPDX-License-Identifier: MPL-2.0
#include "node/drop_in/peer_leniency.hpp"

#include <unistd.h>

#include <fstream>

#include "messages/result.hpp"
#include "toolkit/files.hpp"

namespace raftbus::cli::drop_in {

PeerLeniency::PeerLeniency(const std::string& node_directory, bool has_run, spdlog::logger& log)
    : path_(node_directory + "/strict-peers"),
      log_(log),
      is_lenient_(has_run && ::access(path_.c_str(), F_OK) != 0) {}

bool PeerLeniency::tolerates(const std::string& fault) {
    constexpr std::size_t kFaultsMax = 256;
    const std::scoped_lock lock(mutex_);
    if (!is_lenient_) return false;
    if (tolerated_.size() == kFaultsMax) tolerated_.clear();
    if (tolerated_.insert(fault).second)
        log_.warn(
            "allowing a peer connection that etcd refuses, because an older release has allowed "
            "it: {}; then restart the members one at a time",
            fault);
    return true;
}

void PeerLeniency::on_directory_ready() {
    const std::scoped_lock lock(mutex_);
    if (!is_lenient_) record_strictness();
}

void PeerLeniency::on_all_connected() {
    const std::scoped_lock lock(mutex_);
    if (!is_lenient_ || !tolerated_.empty()) return;
    is_lenient_ = false;
    record_strictness();
    log_.info("all peers meet etcd's rules for connections, which this member now enforces");
}

// The file needs no sync, because the next run reaches the same result without it.
void PeerLeniency::record_strictness() const {
    CHECK(!is_lenient_ && tolerated_.empty());
    if (!std::ofstream(path_, std::ios::app))
        log_.warn("{}; the next start tries again", with_reason("cannot create " + path_));
}

}  // namespace raftbus::cli::drop_in
