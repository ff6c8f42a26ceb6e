// SPDX-License-Identifier: MPL-2.0
// raft_members: the members of etcd's Raft configuration, computed as etcd 3.4 and 3.5 compute them
// at a start: from the newest Raft snapshot, and the committed changes after it.
//
// The ids are unique, and no member has the id of a removed one. The class accepts any bytes, and
// throws Malformed. Must not know: the database, whose list of members these versions ignore.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "etcd/database/schema.hpp"

namespace raftbus::etcd::database {

// At each start, a member publishes its name with a request of API v2. For such a request, this
// function returns the member's id and name.
std::optional<MemberRecord> member_published_in(std::string_view request);

class RaftMembers {
public:
    // The log of a new cluster begins without members.
    RaftMembers() = default;
    // Takes the content of a file member/snap/TERM-INDEX.snap.
    explicit RaftMembers(std::string_view snapshot_file);

    // Applies an encoded ConfChange. The log also has the changes that etcd has rejected, and these
    // have no effect.
    void apply(std::string_view change);

    // Returns the members in the order of their ids.
    std::vector<MemberRecord> list() const;
    bool was_removed(std::uint64_t id) const { return removed_.contains(id); }

private:
    void read_store(std::string_view json);
    void add(MemberRecord member);
    bool others_have_url_of(const MemberRecord& member) const;

    std::map<std::uint64_t, MemberRecord> members_;
    std::set<std::uint64_t> removed_;
};

}  // namespace raftbus::etcd::database
