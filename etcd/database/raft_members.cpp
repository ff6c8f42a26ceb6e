// SPDX-License-Identifier: MPL-2.0
#include "etcd/database/raft_members.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <ranges>

#include "base/crc32c.hpp"
#include "etcd/api/protobuf.hpp"

namespace raftbus::etcd::database {
namespace {

struct SnapshotFile {
    std::uint32_t crc = 0;
    Bytes data = {};
    static void fields(auto& self, auto&& use) {
        use(1, "crc", self.crc);
        use(2, "data", self.data);
    }
};

struct ConfState {
    std::vector<std::uint64_t> voters = {}, learners = {};
    static void fields(auto& self, auto&& use) {
        use(1, "voters", self.voters);
        use(2, "learners", self.learners);
    }
};

struct RaftSnapshotMetadata {
    ConfState conf_state = {};
    static void fields(auto& self, auto&& use) { use(1, "conf_state", self.conf_state); }
};

struct RaftSnapshot {
    Bytes store = {};  // The store of API v2, as JSON. It has the members' URLs.
    RaftSnapshotMetadata metadata = {};
    static void fields(auto& self, auto&& use) {
        use(1, "data", self.store);
        use(2, "metadata", self.metadata);
    }
};

struct ConfChange {
    static constexpr std::int64_t kAddVoter = 0, kRemove = 1, kUpdate = 2, kAddLearner = 3;
    std::int64_t type = kAddVoter;
    std::uint64_t member = 0;
    Bytes context = {};  // The member, as JSON.
    static void fields(auto& self, auto&& use) {
        use(2, "Type", self.type);
        use(3, "NodeID", self.member);
        use(4, "Context", self.context);
    }
};

struct V2Request {
    Bytes path = {}, value = {};
    static void fields(auto& self, auto&& use) {
        use(3, "Path", self.path);
        use(4, "Val", self.value);
    }
};

// Go writes an empty list as null.
std::vector<std::string> peer_urls_in(const nlohmann::json& member) {
    const auto urls = member.find("peerURLs");
    if (urls == member.end() || urls->is_null()) return {};
    return urls->get<std::vector<std::string>>();
}

// Returns the entries of a directory in a node of the v2 store; none if the directory is missing.
const nlohmann::json& v2_directory(const nlohmann::json& parent, std::string_view name) {
    static const nlohmann::json kEmpty = nlohmann::json::object();
    const auto node = parent.find(name);
    return node == parent.end() || node->at("Children").is_null() ? kEmpty : node->at("Children");
}

std::uint64_t member_id_in(const std::string& name) {
    std::uint64_t id = 0;
    const char* const end = name.data() + name.size();
    if (std::from_chars(name.data(), end, id, 16).ptr != end || id == 0)
        throw Malformed("a member has an invalid id");
    return id;
}

}  // namespace

std::optional<MemberRecord> member_published_in(std::string_view request) try {
    constexpr std::string_view kMembers = "/0/members/", kAttributes = "/attributes";
    const auto [path, value] = protobuf::decode<V2Request>(request);
    if (!path.starts_with(kMembers) || !path.ends_with(kAttributes)) return std::nullopt;
    const std::string below = path.substr(kMembers.size());
    return MemberRecord{.id = member_id_in(below.substr(0, below.find('/'))),
                        .name = nlohmann::json::parse(value).value("name", "")};
} catch (const nlohmann::json::exception&) {
    throw Malformed("the name of a member cannot be decoded");
}

RaftMembers::RaftMembers(std::string_view snapshot_file) {
    const auto file = protobuf::decode<SnapshotFile>(snapshot_file);
    if (file.data.empty() || file.crc != crc32c(file.data))
        throw Malformed("it does not match its checksum");
    const auto snapshot = protobuf::decode<RaftSnapshot>(file.data);
    read_store(snapshot.store);
    const auto& [voters, learners] = snapshot.metadata.conf_state;
    for (auto& [id, member] : members_) {
        member.learner = !std::ranges::contains(voters, id);
        if (member.learner && !std::ranges::contains(learners, id))
            throw Malformed(fmt::format("it lists member {:x}, which Raft does not know", id));
    }
    for (const auto* ids : {&voters, &learners})
        for (const std::uint64_t id : *ids)
            if (!members_.contains(id))
                throw Malformed(fmt::format("it has no URL for Raft's member {:x}", id));
}

void RaftMembers::read_store(std::string_view json) try {
    const nlohmann::json store = nlohmann::json::parse(json);
    const nlohmann::json& cluster = v2_directory(v2_directory(store, "Root"), "0");
    for (const auto& removed : v2_directory(cluster, "removed_members").items())
        removed_.insert(member_id_in(removed.key()));
    const nlohmann::json& members = v2_directory(cluster, "members");
    for (const auto& entry : members.items()) {
        const nlohmann::json& parts = v2_directory(members, entry.key());
        const auto part = [&](const char* name) {
            return nlohmann::json::parse(parts.at(name).at("Value").get<std::string>());
        };
        const std::uint64_t id = member_id_in(entry.key());
        if (was_removed(id) || !parts.contains("raftAttributes")) continue;
        MemberRecord& member = members_[id];
        member = {.id = id, .peer_urls = peer_urls_in(part("raftAttributes"))};
        if (parts.contains("attributes")) member.name = part("attributes").value("name", "");
    }
} catch (const nlohmann::json::exception&) {
    throw Malformed("its list of members cannot be decoded");
}

// The conditions are those of etcd's ValidateConfigurationChange.
void RaftMembers::apply(std::string_view change) try {
    const auto [type, id, context] = protobuf::decode<ConfChange>(change);
    const auto known = members_.find(id);
    if (was_removed(id)) return;
    if (type == ConfChange::kRemove) {
        if (members_.erase(id) > 0) removed_.insert(id);
        return;
    }
    const nlohmann::json json = nlohmann::json::parse(context);
    MemberRecord member{.id = id,
                        .name = json.value("name", ""),
                        .peer_urls = peer_urls_in(json),
                        .learner = type == ConfChange::kAddLearner};
    if (type == ConfChange::kUpdate) {
        if (known != members_.end() && !others_have_url_of(member))
            known->second.peer_urls = member.peer_urls;
    } else if (type != ConfChange::kAddVoter && type != ConfChange::kAddLearner) {
        throw Malformed("a change of the members has an unknown type");
    } else if (!json.value("isPromote", false)) {
        add(std::move(member));
    } else if (known != members_.end()) {
        known->second.learner = false;
    }
} catch (const nlohmann::json::exception&) {
    throw Malformed("a change of the members cannot be decoded");
}

// etcd 3.4 and 3.5 allow one learner.
void RaftMembers::add(MemberRecord member) {
    const auto is_learner = [](const auto& other) { return other.second.learner; };
    if (others_have_url_of(member) || (member.learner && std::ranges::any_of(members_, is_learner)))
        return;
    const std::uint64_t id = member.id;
    members_.try_emplace(id, std::move(member));
}

bool RaftMembers::others_have_url_of(const MemberRecord& member) const {
    return std::ranges::any_of(members_, [&](const auto& other) {
        const std::vector<std::string>& urls = other.second.peer_urls;
        return other.first != member.id &&
               std::ranges::find_first_of(urls, member.peer_urls) != urls.end();
    });
}

std::vector<MemberRecord> RaftMembers::list() const {
    return members_ | std::views::values | std::ranges::to<std::vector>();
}

}  // namespace raftbus::etcd::database
