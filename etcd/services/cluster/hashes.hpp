// SPDX-License-Identifier: MPL-2.0
// hashes: the methods HashKV and Hash, with which operators compare members.
//
// A hash covers the keys that exist at one revision, with their values, revisions, versions and
// leases. It does not cover the history, because members may keep different amounts of it. Each
// member reads its own state, and needs no leader.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

struct HashKvRequest {
    std::int64_t revision = 0;  // 0 selects the newest revision.
    static void fields(auto& self, auto&& use) { use(1, "revision", self.revision); }
};

void serve_hash_kv(Exchange& exchange, const HashKvRequest& request);
// Returns the hash of the newest revision.
void serve_hash(Exchange& exchange, const Empty& request);

}  // namespace raftbus::etcd
