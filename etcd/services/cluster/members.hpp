// SPDX-License-Identifier: MPL-2.0
// members: etcd's Cluster service. A member's id is its node id, and its name and URLs are its
// labels in the configuration. Only `raftbus etcd` changes the members, because other nodes need a
// native client address.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

struct MemberListRequest {
    bool linearizable = false;
    static void fields(auto& self, auto&& use) { use(1, "linearizable", self.linearizable); }
};
struct MemberAddRequest {
    std::vector<Text> peer_urls = {};
    bool is_learner = false;
    static void fields(auto& self, auto&& use) {
        use(1, "peerURLs", self.peer_urls);
        use(2, "isLearner", self.is_learner);
    }
};
// The request of MemberUpdate. Those of MemberRemove and MemberPromote have only the id.
struct MemberRequest {
    std::uint64_t id = 0;
    std::vector<Text> peer_urls = {};
    static void fields(auto& self, auto&& use) {
        use(1, "ID", self.id);
        use(2, "peerURLs", self.peer_urls);
    }
};

// Returns the member from a native reply that lists the members, or an empty value.
const ValueView& member_in(const ValueView& reply, std::uint64_t id);
// Returns the member's stored peer URLs if they still describe its endpoint, and otherwise the URL
// of that endpoint. The list is empty if the endpoint is invalid.
std::vector<Url> peer_urls_of(const ValueView& member, const PeerSchemes& schemes);

void serve_member_list(Exchange& exchange, const MemberListRequest& request);
void serve_member_add(Exchange& exchange, const MemberAddRequest& request);
void serve_member_remove(Exchange& exchange, const MemberRequest& request);
void serve_member_update(Exchange& exchange, const MemberRequest& request);
void serve_member_promote(Exchange& exchange, const MemberRequest& request);

}  // namespace raftbus::etcd
