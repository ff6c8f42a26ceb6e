// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/member_startup.hpp"

#include <fmt/format.h>

#include "etcd/services/cluster/members.hpp"
#include "etcd/services/health.hpp"
#include "etcd/services/txn_check.hpp"
#include "etcd/translator/failures.hpp"
#include "messages/raft/versions.hpp"

namespace raftbus::etcd {
namespace {

using namespace std::chrono_literals;

constexpr Duration kMemberPatienceMin = 3s, kRetryChangeAfter = 2s;
// The interval is a tenth of the time since the start, so that a single node is ready at once.
constexpr Duration kMemberPollMin = 2ms, kMemberPollMax = 200ms;

bool lacks_key_versions(const ValueView& status) {
    return setting_in(status, "key-versions")[Field::revision].number() == 0;
}

}  // namespace

MemberStartup::MemberStartup(Translator& translator, MemberOptions options, Report inform,
                             Report warn)
    : Startup(translator),
      options_(std::move(options)),
      inform_(std::move(inform)),
      warn_(std::move(warn)) {
    translator.set_prepared(false);
    translator.set_joining(options_.joins);
}

Startup::Verdict MemberStartup::examine(const ValueView& status) {
    const bool patient =
        waited() < std::max(kMemberPatienceMin, 3 * translator().options().election_timeout);
    if (!is_changing() && has_caught_up(status) &&
        (!patient || translator().view().check_caught_up())) {
        translator().set_joining(false);
        std::vector<Change> changes = missing_changes(status);
        if (changes.empty() && quota_applied_) {
            translator().set_prepared(true);
            inform_("ready to serve client requests");
            return {};
        }
        if (translator().now() >= retry_at_) {
            for (Change& wanted : changes) request(std::move(wanted));
            if (!quota_applied_) apply_quota();
        }
    }
    return {.holds_calls = patient || (lacks_key_versions(status) && translator().serves()),
            .poll_after = std::clamp(waited() / 10, kMemberPollMin, kMemberPollMax)};
}

// An entry that is not applied yet may be an operator's setting, which must not be overwritten.
bool MemberStartup::has_caught_up(const ValueView& status) {
    if (status[Field::leader].number() == 0 ||
        status[Field::cluster_version].number() < kVersions.oldest)
        return false;
    const std::uint64_t known_end =
        status[Field::applied].number() + status[Field::behind].number();
    return has_applied(status, std::max(status[Field::last].number(), known_end));
}

std::vector<MemberStartup::Change> MemberStartup::missing_changes(const ValueView& status) const {
    std::vector<Change> changes;
    const auto set = [&](std::string_view name, std::uint64_t value) {
        changes.push_back(
            {client::Configure{name, value}, fmt::format("set {} to {}", name, value)});
    };
    // The setting is never lowered, because another member may have a higher --max-txn-ops.
    const std::uint64_t parts = txn_parts_for(translator().options().txn_ops_max);
    if (setting_in(status, "txn-parts-max")[Field::value].number() < parts)
        set("txn-parts-max", parts);
    if (lacks_key_versions(status)) set("key-versions", 1);
    if (auto labels = announcement(member_in(status, status[Field::node].number())))
        changes.push_back(std::move(*labels));
    return changes;
}

// The flag has only the initial peer URLs, so it must not undo a MemberUpdate. The listeners,
// however, decide whether the URLs have TLS, because the other members connect accordingly.
std::string MemberStartup::own_peer_urls(const ValueView& self) const {
    const PeerSchemes& schemes = translator().options().peer_schemes.value();
    const bool is_new = self[Field::peer_urls].empty() &&
                        self[Field::peer].text() == options_.peer_urls[0].peer_endpoint();
    std::vector<Url> urls = is_new ? options_.peer_urls : peer_urls_of(self, schemes);
    for (Url& url : urls) url.tls = schemes.tls_only || (url.tls && schemes.has_certificate);
    return list_of(urls);
}

std::optional<MemberStartup::Change> MemberStartup::announcement(const ValueView& self) const {
    if (self.empty()) return std::nullopt;
    const std::string client_urls = list_of(options_.client_urls), peer_urls = own_peer_urls(self);
    const bool keeps_peer_urls = peer_urls.empty() || peer_urls == self[Field::peer_urls].text();
    if (keeps_peer_urls && self[Field::name].text() == options_.name &&
        self[Field::client_urls].text() == client_urls)
        return std::nullopt;
    client::Update update{.node = NodeId(self[Field::node].number()),
                          .name = options_.name,
                          .client_urls = client_urls};
    if (!keeps_peer_urls) update.peer_urls = peer_urls;
    return Change{update, "publish this member's name and URLs"};
}

void MemberStartup::request(Change wanted) {
    change(std::move(wanted.request),
           [this, description = std::move(wanted.description)](const ValueView& reply) {
               if (succeeded(reply)) return;
               retry_at_ = translator().now() + kRetryChangeAfter;
               warn_(fmt::format("cannot {}: {}; trying again", description,
                                 reply[Field::message].text()));
           });
}

void MemberStartup::apply_quota() {
    begin_change();
    const auto on_outcome = [this](const BackendQuota::Outcome& outcome) {
        if (!end_change()) return;
        quota_applied_ = outcome.done;
        if (!outcome.done) retry_at_ = translator().now() + kRetryChangeAfter;
        if (!outcome.warning.empty()) warn_(outcome.warning);
    };
    translator().quota().apply_flag(options_.quota_bytes, on_outcome);
}

}  // namespace raftbus::etcd
