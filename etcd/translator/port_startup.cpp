// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/port_startup.hpp"

#include <fmt/format.h>

#include "etcd/services/health.hpp"
#include "etcd/translator/failures.hpp"
#include "messages/raft/versions.hpp"

namespace raftbus::etcd {
namespace {

using namespace std::chrono_literals;

// Calls wait at most this long for the node to catch up, and for the settings of a new cluster.
constexpr Duration kLeaderPatience = 2s, kSettingsPatience = 10s;
constexpr Duration kPollWhileStarting = 50ms, kPollLater = 1s;
// A node with an empty log may also be joining an old cluster, which has a longer log than this.
constexpr std::uint64_t kNewClusterEntriesMax = 1'000;

constexpr std::string_view kHistorySettings[] = {"history-bytes", "history-revisions",
                                                 "history-time"};
constexpr std::uint64_t kHistoryBytes = 4ULL << 30, kValueBytesMax = 1536 << 10;

bool is_chosen(const ValueView& status, std::string_view setting) {
    return setting_in(status, setting)[Field::revision].number() != 0;
}
bool is_on(const ValueView& status, std::string_view setting) {
    return setting_in(status, setting)[Field::value].number() != 0;
}

std::vector<std::pair<std::string_view, std::uint64_t>> missing_settings(
    const ValueView& status, const StartupOptions& options) {
    std::vector<std::pair<std::string_view, std::uint64_t>> missing;
    if (!options.keeps_history &&
        std::ranges::none_of(kHistorySettings, std::bind_front(is_chosen, std::cref(status))))
        for (const std::string_view name : kHistorySettings)
            missing.emplace_back(name, name == "history-bytes" ? kHistoryBytes : 0);
    if (!options.keeps_value_limit && !is_chosen(status, "value-bytes-max"))
        missing.emplace_back("value-bytes-max", kValueBytesMax);
    if (!is_chosen(status, "key-versions")) missing.emplace_back("key-versions", 1);
    return missing;
}

}  // namespace

PortStartup::PortStartup(Translator& translator, const StartupOptions& options, Report inform,
                         Report warn)
    : Startup(translator), options_(options), inform_(std::move(inform)), warn_(std::move(warn)) {}

Startup::Verdict PortStartup::examine(const ValueView& status) {
    const std::uint64_t entries =
        std::max(status[Field::last].number(),
                 status[Field::applied].number() + status[Field::behind].number());
    options_.new_node = options_.new_node && entries <= kNewClusterEntriesMax;
    const bool has_leader = status[Field::leader].number() != 0;
    const Duration patience = options_.new_node ? kSettingsPatience : kLeaderPatience;
    const bool patient = waited() < patience;
    const bool done = has_leader && (!patient || translator().view().check_caught_up()) &&
                      (options_.new_node ? configure(status) : advise(status));
    if (done) return {};
    return {.holds_calls = patient, .poll_after = patient ? kPollWhileStarting : kPollLater};
}

// Returns true once no setting is missing. An entry that is not applied yet may be a user's
// setting, which must not be overwritten, so a busy log delays the change for a moment.
bool PortStartup::configure(const ValueView& status) {
    if (status[Field::cluster_version].number() < kVersions.oldest || is_changing()) return false;
    const auto missing = missing_settings(status, options_);
    if (missing.empty()) return true;
    if (status[Field::applied].number() < status[Field::last].number() &&
        waited() < kLeaderPatience)
        return false;
    for (const auto& [name, value] : missing) {
        change(client::Configure{name, value},
               [this, setting = fmt::format("{} = {}", name, value)](const ValueView& reply) {
                   if (succeeded(reply)) inform_("the cluster is new, so it now has " + setting);
               });
    }
    return false;
}

// Returns false until the node has applied the settings that its log had at the start.
bool PortStartup::advise(const ValueView& status) {
    if (!has_applied(status, status[Field::last].number()) ||
        status[Field::behind].number() > kNewClusterEntriesMax)
        return false;
    if (!is_on(status, "key-versions"))
        warn_("it cannot serve keys until you run: raftbus config set key-versions on");
    if (std::ranges::none_of(kHistorySettings, std::bind_front(is_on, std::cref(status))))
        warn_("it cannot serve earlier revisions until you run: raftbus config set history 4GiB");
    return true;
}

}  // namespace raftbus::etcd
