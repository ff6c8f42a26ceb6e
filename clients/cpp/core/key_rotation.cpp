// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/key_rotation.hpp"

#include <algorithm>
#include <utility>

#include "clients/cpp/core/endpoints.hpp"

namespace raftbus::v1::detail {
namespace {

constexpr Duration kCheckKeyFileEvery = 1s;

std::string obstacle_of(Link& probe) {
    if (probe.refusal()) return probe.refusal()->message;
    return probe.up() ? "the node belongs to another cluster" : probe.trouble().reason;
}

}  // namespace

KeyRotation::KeyRotation(Loop& loop, ClientKeyFile& file, LinkRules rules, Owner& owner)
    : loop_(loop),
      file_(file),
      owner_(owner),
      used_(rules.key),
      rules_(std::move(rules)),
      next_check_(loop) {
    rules_.standing = true;
    rules_.paced = false;
    check_after({});
}

// The check waits for the next turn, because the caller may be reading one of the owner's links.
bool KeyRotation::has_new_key() {
    file_.refresh();
    const bool changed = file_.candidate() || file_.key() != used_;
    if (changed) check_after({});
    return changed;
}

void KeyRotation::check_after(Duration delay) {
    next_check_.start(delay, [this] { check(); });
}

void KeyRotation::check() {
    check_after(kCheckKeyFileEvery);
    file_.refresh();
    if (!probes_.empty() && rules_.key == file_.candidate()) judge_probes();
    restart_probes_if_outdated();
    used_ = file_.key();
    owner_.use_key(used_);
}

void KeyRotation::judge_probes() {
    for (const Link& probe : probes_)
        if (!probe.status().empty() && owner_.is_trusted(probe.status()))
            return file_.adopt(probe.status()[Field::user].text());
    if (file_.has_reported() || !std::ranges::all_of(probes_, &Link::tried)) return;
    std::string obstacles;
    for (Link& probe : probes_)
        obstacles += (obstacles.empty() ? "" : ", ") + short_form(probe.endpoint()) + " (" +
                     obstacle_of(probe) + ")";
    file_.report("no node has accepted the new key yet: " + obstacles);
}

void KeyRotation::restart_probes_if_outdated() {
    std::set<std::string> wanted;
    if (file_.candidate()) wanted = owner_.endpoints();
    std::erase_if(wanted, is_ipc);  // A Unix socket takes no key.
    if (rules_.key == file_.candidate() && std::ranges::equal(probes_, wanted, {}, &Link::endpoint))
        return;
    probes_.clear();
    rules_.key = file_.candidate();
    for (const std::string& endpoint : wanted)
        probes_.emplace_back(loop_, rules_, endpoint,
                             Link::Observer{.on_status = [this](Link&) { check_after({}); },
                                            .is_wanted = [](const Link&) { return false; }});
}

}  // namespace raftbus::v1::detail
