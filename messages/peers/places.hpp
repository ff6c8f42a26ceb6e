// SPDX-License-Identifier: MPL-2.0
// places: the addresses where a peer may be, and which of them to try next. A value.
//
// Owns: the peer's address in the configuration, and others: from this node's command line, or from
// the peer itself, which may have moved before the configuration says so. A name counts as the
// numeric addresses that it was last resolved to. Must not know: sockets, name servers. An address
// proves nothing: the preamble says which node answers there.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.hpp"
#include "base/types.hpp"

namespace raftbus {

class PeerPlaces {
public:
    // The address in the configuration; tried next. The previous one is kept as another place.
    void configure(const Endpoint& endpoint);
    // The peer may be there, too. True: that is new.
    bool add(const Endpoint& endpoint);
    // The endpoint is one of the places, whether an address of its host is known or not.
    bool has(const Endpoint& endpoint) const;

    // The names to resolve.
    std::vector<std::string> names() const;
    void resolved(const std::string& host, const std::vector<std::string>& addresses);

    // What to connect to, tcp://ADDRESS:PORT with a numeric address; empty: none is known.
    std::string current() const;
    // Returns the host, as it was configured, that a result of current() belongs to.
    std::string host_of(std::string_view target) const;
    bool several() const { return targets().size() > 1; }
    bool is_configured(std::string_view target) const;
    // The current one does not work: goes on to the next.
    void pass_on(Moment now);
    // Another node answers there: the address is skipped for a while, if there are others.
    void mistaken(const std::string& target, Moment now);
    bool is_mistaken(const std::string& target, Moment now) const {
        const auto found = mistaken_.find(target);
        return found != mistaken_.end() && now < found->second;
    }
    // Tried next, if an address of it is known.
    void prefer(const Endpoint& endpoint);

private:
    struct Place {
        Endpoint endpoint;
        std::vector<std::string> addresses;  // of its host; empty: not known yet
    };

    static std::vector<std::string> targets_of(const Place& place);
    std::vector<std::string> targets() const;
    Place& take_in(const Endpoint& endpoint);

    std::vector<Place> places_;  // the first: the configuration's
    std::string current_;        // if it is not one of the targets, the first one counts
    std::map<std::string, Moment> mistaken_;  // to skip, until then
};

}  // namespace raftbus
