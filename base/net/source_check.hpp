// SPDX-License-Identifier: MPL-2.0
// source_check: decides, as etcd does, whether a client connects from a host that its certificate
// names.
//
// A certificate passes if it names no host, if it has the source address, or if one of its names
// belongs to that address. Names are resolved in other threads, so no method blocks. One thread
// uses an object, which remembers at most kLookupsMax look-ups.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/net/stream.hpp"
#include "base/os/resolver.hpp"

namespace raftbus::net {

class SourceCheck {
public:
    enum class Verdict : std::uint8_t { pending, passed, failed };

    SourceCheck();

    // The handshake must be complete. After `pending`, repeat the call after take_answers().
    // A wildcard also stands for those `known_hosts` that it matches, because the C library reports
    // only one of the names that a name server has for an address.
    Verdict judge(const Stream& stream, Moment now, const std::set<std::string>& known_hosts = {});

    // Call take_answers() when this descriptor is readable.
    int descriptor() { return resolver_.source().fd(); }
    void take_answers(Moment now);

private:
    // While this many look-ups are under way, a client that needs a further one fails.
    static constexpr std::size_t kLookupsMax = 256;

    struct Lookup {
        Verdict verdict = Verdict::pending;
        Moment answered_at = {};
        bool under_way = false;
    };

    Verdict look_up(const std::string& question, Moment now);

    Resolver resolver_;
    std::map<std::string, Lookup> lookups_;  // A key has an address and names, with spaces between.
};

}  // namespace raftbus::net
