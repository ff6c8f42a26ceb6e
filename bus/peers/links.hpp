// SPDX-License-Identifier: MPL-2.0
// links: the connections to all peers, and how broken ones are replaced.
//
// Owns: which peers to connect to, and at which numeric address to try each of them (names are
// resolved elsewhere, again and again while there is no connection). So a peer that has moved is
// found again. No address, and no lack of sockets or files, ends the node: it logs that it has no
// link, goes on without it, and tries again. Must not know: what the links carry.
//
// A working connection is given up for a new address only once that one works, too.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "base/os/resolver.hpp"
#include "bus/auth/known_keys.hpp"
#include "bus/peers/link.hpp"
#include "bus/workers/poller.hpp"
#include "bus/workers/router.hpp"
#include "messages/peers/places.hpp"

namespace raftbus {

class PeerLinks final : public PeerOutlet {
public:
    PeerLinks(NodeShared& shared, const KnownKeys& keys, Complaints& complaints, Resolver& resolver,
              LinkEvents& events);

    void send(NodeId peer, const EncodedMessage& message) override;
    // The same for a message in frames; frame 0 is reserved for the preamble.
    void send(NodeId peer, Frames& message);

    // Takes a note of the relay about the link with this number, which may have ended.
    void on_relay_note(RelayNote note, std::uint64_t number, Frames& frames);

    // To be called regularly, and when the resolver has answered; not while sources are being
    // visited. `watched` serves the links.
    void check(Moment now, Poller& watched);
    void hear_answers();
    void close();
    // The peer says that it listens there. True: that is new: call check().
    bool peer_is_at(NodeId peer, const std::string& endpoint);
    // The peer's link is connected to another node, as that node says.
    void mistaken(NodeId peer, Moment now);
    // Makes a link to each member without one, and ends all others. Not while sources are being
    // visited. `configured`: index of the configuration in force. `self`: this node's endpoint in
    // it; empty: none.
    void follow(const std::vector<Member>& members, LogIndex configured, std::uint64_t formed,
                const std::string& self, Moment now, Poller& watched);

    // Peers without a working connection, and why, in the order of ids.
    std::vector<UnreachablePeer> unreachable() const;
    std::map<NodeId, PeerTraffic> traffic() const;
    void count_connection(NodeId peer) { ++wanted_.at(peer).traffic.connections; }

    bool is_up(NodeId peer) const {
        const auto found = wanted_.find(peer);
        return found != wanted_.end() && found->second.link && found->second.link->up();
    }
    // Where the peer listens; empty: this node does not connect to it.
    std::string endpoint(NodeId peer) const {
        const auto found = wanted_.find(peer);
        return found == wanted_.end() ? std::string() : found->second.member.peer;
    }
    const Member& member(NodeId peer) const { return wanted_.at(peer).member; }
    std::vector<EventSource*> sources();

private:
    // A peer to connect to.
    struct Wanted {
        Member member;
        PeerPlaces places;
        std::size_t transport = 0;       // This many transports to the current place have failed.
        Moment tried_since;              // since when the current place is tried
        int passed_on = 0;               // places that have failed since the last connection
        std::optional<Moment> asked;     // when its names were last resolved
        std::unique_ptr<PeerLink> link;  // null: none at the moment
        // To the peer's new address in the configuration, while the link to the old one works.
        std::unique_ptr<PeerLink> next;
        Moment next_since;
        PeerTraffic traffic = {};
    };

    std::string preamble_for(NodeId peer) const;
    void want(const Member& member, Moment now);
    void move(Wanted& wanted, const Member& member, Moment now, Poller& watched);
    void follow_urls(Wanted& wanted, const Member& member);
    bool names_only_sockets(const Member& member, const std::string& host) const;
    void ask(Wanted& wanted, Moment now);
    void take_names(Moment now);
    std::vector<PeerTransport> transports_to_current(const Wanted& wanted) const;
    PeerTransport current_transport(const Wanted& wanted) const;
    bool uses_current(const Wanted& wanted) const;
    void pass_on(Wanted& wanted, Moment now) const;
    std::optional<PeerLink::Target> target_of(const Wanted& wanted, Moment now);
    std::unique_ptr<PeerLink> made(const Wanted& wanted, Moment now);
    // Makes the link if it is missing and an address is known. True: it was made.
    bool make(Wanted& wanted, Moment now);
    void rebuild(Wanted& wanted, Moment now, Poller& watched);
    void check_key(Wanted& wanted, Moment now, Poller& watched);
    void check_next(Wanted& wanted, Moment now, Poller& watched);
    void take_over(Wanted& wanted, Poller& watched);
    void drop(std::unique_ptr<PeerLink>& link, Poller& watched);
    Duration patience(const Wanted& wanted) const;
    void complain(const Member& member, std::string_view why, Moment now);

    NodeShared& shared_;
    const KnownKeys& keys_;
    Complaints& complaints_;
    Resolver& resolver_;
    LinkEvents& events_;
    PeerDialer* const dialer_;  // It may be null.
    // Only follow() brings the URLs, without which a link might omit the TLS that they require.
    bool awaits_urls_ = dialer_ != nullptr;
    LogIndex configured_;
    std::uint64_t formed_ = 0;  // the id of this node's cluster; 0: not formed
    std::string endpoint_;      // where this node tells its peers to connect
    std::map<NodeId, Wanted> wanted_;
    Frames frames_;
};

}  // namespace raftbus
