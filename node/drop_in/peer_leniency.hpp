// SPDX-License-Identifier: MPL-2.0
// peer_leniency: lets an upgraded member keep the peers that an older release has accepted,
// although etcd refuses them.
//
// A member is lenient only on a directory of such a release. It becomes strict once it has been
// connected with all peers in a run that has tolerated nothing. A file in the node's directory
// records that, so a strict member never becomes lenient again. Any thread may call the methods.
#pragma once

#include <spdlog/logger.h>

#include <mutex>
#include <set>
#include <string>

namespace raftbus::cli::drop_in {

class PeerLeniency {
public:
    // `has_run` is true if a node has used the directory before. `log` must outlive this object.
    PeerLeniency(const std::string& node_directory, bool has_run, spdlog::logger& log);

    // Returns true if the member is lenient, and then logs the fault, which must give its remedy.
    bool tolerates(const std::string& fault);
    void on_directory_ready();
    void on_all_connected();

private:
    void record_strictness() const;

    const std::string path_;
    spdlog::logger& log_;
    std::mutex mutex_;  // It guards the remaining members.
    bool is_lenient_;
    std::set<std::string> tolerated_;  // The faults that were logged. A strict member has none.
};

}  // namespace raftbus::cli::drop_in
