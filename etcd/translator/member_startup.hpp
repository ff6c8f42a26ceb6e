// SPDX-License-Identifier: MPL-2.0
// member_startup: takes the place of Startup in `raftbus etcd`. At every start, it makes the
// cluster agree with the member's flags: the member's name and URLs, and the settings that etcd's
// API needs, and the quota.
//
// The translator is not prepared, and so not healthy, before that is done. Calls wait for as long
// as key versions are missing, and otherwise for a few seconds at most.
#pragma once

#include "etcd/api/url.hpp"
#include "etcd/translator/translator.hpp"

namespace raftbus::etcd {

struct MemberOptions {
    std::string name;
    std::vector<Url> peer_urls, client_urls;  // Neither list is empty.
    std::uint64_t quota_bytes = 0;            // It is 0 for no quota.
};

class MemberStartup {
public:
    using Report = std::function<void(const std::string& text)>;

    // The translator must outlive this object.
    MemberStartup(Translator& translator, MemberOptions options, Report inform, Report warn);
    MemberStartup(MemberStartup&&) = delete;

private:
    struct Change {
        NativeRequest request;
        std::string description;
    };

    void poll(Duration delay);
    void on_status(const ValueView& status);
    bool has_caught_up(const ValueView& status);
    std::vector<Change> missing_changes(const ValueView& status) const;
    std::string own_peer_urls(const ValueView& self) const;
    std::optional<Change> announcement(const ValueView& self) const;
    void request(Change change);
    void apply_quota();

    Translator& translator_;
    const MemberOptions options_;
    const Report inform_, warn_;
    const Moment begun_;
    std::size_t changing_ = 0;  // This many requests are in flight.
    bool quota_applied_ = false;
    std::optional<std::uint64_t> log_end_;  // The end of the log when a leader was first known.
    Moment retry_at_;                       // No change is requested before this time.
};

}  // namespace raftbus::etcd
