// SPDX-License-Identifier: MPL-2.0
// host_name: finds the addresses of an endpoint's host, without blocking the loop.
//
// Owns: the lookups, and their last answers. Must not know: connections.
#pragma once

#include <mutex>

#include "base/os/resolver.hpp"
#include "clients/cpp/core/loop.hpp"

namespace raftbus::v1::detail {

// Keeps the last successful answer for each name. Any thread may use it.
class KnownNames {
public:
    // Blocks until the name server answers.
    Resolved look_up(const std::string& host);
    std::vector<std::string> addresses_of(const std::string& host) const;

private:
    mutable std::mutex mutex_;
    std::map<std::string, std::vector<std::string>> addresses_;
};

// Hands out the addresses of one name in rounds. Each round begins with a lookup, and uses the
// previous answer if that lookup fails or is slow.
class HostName {
public:
    // Throws if the process has no file descriptor left.
    HostName(Loop& loop, std::shared_ptr<KnownNames> known, std::string host);
    ~HostName();

    // Calls `ready` in a later turn. The round is empty only if no lookup has ever succeeded.
    void begin_round(Action ready);
    // Drops the remaining addresses, and a pending call of `ready`.
    void end_round();
    bool has_next() const { return !untried_.empty(); }
    std::string take_next();

private:
    void use_known_addresses();

    Loop& loop_;
    const std::shared_ptr<KnownNames> known_;
    const std::string host_;
    Resolver resolver_;
    std::vector<std::string> untried_;
    Action ready_;  // It is set only while a round waits for its lookup.
    Timer patience_;
};

}  // namespace raftbus::v1::detail
