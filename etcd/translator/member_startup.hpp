// SPDX-License-Identifier: MPL-2.0
// member_startup: takes the place of PortStartup in `raftbus etcd`. At every start, it makes the
// cluster agree with the member's flags: the member's name and URLs, and the settings that etcd's
// API needs, and the quota.
//
// The translator is not prepared, and so not healthy, before that is done. Calls wait for as long
// as key versions are missing, and otherwise for a few seconds at most.
#pragma once

#include "etcd/api/url.hpp"
#include "etcd/translator/startup.hpp"

namespace raftbus::etcd {

struct MemberOptions {
    std::string name;
    std::vector<Url> peer_urls, client_urls;  // Neither list is empty.
    std::uint64_t quota_bytes = 0;            // It is 0 for no quota.
    bool joins = false;  // The member enters an existing cluster with an empty log.
};

class MemberStartup final : public Startup {
public:
    MemberStartup(Translator& translator, MemberOptions options, Report inform, Report warn);

private:
    struct Change {
        NativeRequest request;
        std::string description;
    };

    Verdict examine(const ValueView& status) override;
    bool has_caught_up(const ValueView& status);
    std::vector<Change> missing_changes(const ValueView& status) const;
    std::string own_peer_urls(const ValueView& self) const;
    std::optional<Change> announcement(const ValueView& self) const;
    void request(Change wanted);
    void apply_quota();

    const MemberOptions options_;
    const Report inform_, warn_;
    bool quota_applied_ = false;
    Moment retry_at_;  // No change is requested before this time.
};

}  // namespace raftbus::etcd
