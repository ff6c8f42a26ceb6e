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
    : translator_(translator),
      options_(std::move(options)),
      inform_(std::move(inform)),
      warn_(std::move(warn)),
      begun_(translator.now()) {
    translator_.enter(Translator::Phase::starting);
    translator_.set_prepared(false);
    poll({});
}

void MemberStartup::poll(Duration delay) {
    translator_.run_at(translator_.now() + delay, [this] {
        translator_.view().with_status(std::bind_front(&MemberStartup::on_status, this));
    });
}

void MemberStartup::on_status(const ValueView& status) {
    if (translator_.phase() == Translator::Phase::stopping) return;
    const Duration waited = translator_.now() - begun_;
    const Duration patience =
        std::max(kMemberPatienceMin, 3 * translator_.options().election_timeout);
    if (changing_ == 0 && has_caught_up(status) &&
        (waited >= patience || translator_.view().check_caught_up())) {
        std::vector<Change> changes = missing_changes(status);
        if (changes.empty() && quota_applied_) {
            translator_.set_prepared(true);
            translator_.enter(Translator::Phase::running);
            return inform_("ready to serve client requests");
        }
        if (translator_.now() >= retry_at_) {
            for (Change& change : changes) request(std::move(change));
            if (!quota_applied_) apply_quota();
        }
    }
    if (waited >= patience && (!lacks_key_versions(status) || !translator_.serves()))
        translator_.enter(Translator::Phase::running);
    poll(std::clamp(waited / 10, kMemberPollMin, kMemberPollMax));
}

// An entry that is not applied yet may be an operator's setting, which must not be overwritten.
bool MemberStartup::has_caught_up(const ValueView& status) {
    if (status[Field::leader].number() == 0 ||
        status[Field::cluster_version].number() < kKnowsMemberLabels)
        return false;
    const std::uint64_t applied = status[Field::applied].number();
    const std::uint64_t end =
        std::max(status[Field::last].number(), applied + status[Field::behind].number());
    log_end_ = std::min(log_end_.value_or(end), end);
    return applied >= *log_end_;
}

std::vector<MemberStartup::Change> MemberStartup::missing_changes(const ValueView& status) const {
    std::vector<Change> changes;
    const auto set = [&](std::string_view name, std::uint64_t value) {
        changes.push_back({{{Field::op, "CONFIG"}, {Field::name, name}, {Field::value, value}},
                           fmt::format("set {} to {}", name, value)});
    };
    // The setting is never lowered, because another member may have a higher --max-txn-ops.
    const std::uint64_t parts = txn_parts_for(translator_.options().txn_ops_max);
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
    const PeerSchemes& schemes = translator_.options().peer_schemes.value();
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
    Change change{{{Field::op, "UPDATE"},
                   {Field::node, self[Field::node].number()},
                   {Field::name, options_.name},
                   {Field::client_urls, client_urls}},
                  "publish this member's name and URLs"};
    if (!keeps_peer_urls) change.request.add(Field::peer_urls, peer_urls);
    return change;
}

void MemberStartup::request(Change change) {
    ++changing_;
    translator_.native().send(
        {}, std::move(change.request),
        [this, description = std::move(change.description)](const ValueView& reply) {
            --changing_;
            if (succeeded(reply) || translator_.phase() == Translator::Phase::stopping) return;
            retry_at_ = translator_.now() + kRetryChangeAfter;
            warn_(fmt::format("cannot {}: {}; trying again", description,
                              reply[Field::message].text()));
        });
}

void MemberStartup::apply_quota() {
    ++changing_;
    translator_.quota().apply_flag(options_.quota_bytes,
                                   [this](const BackendQuota::Outcome& outcome) {
                                       --changing_;
                                       if (translator_.phase() == Translator::Phase::stopping)
                                           return;
                                       quota_applied_ = outcome.done;
                                       if (!outcome.done)
                                           retry_at_ = translator_.now() + kRetryChangeAfter;
                                       if (!outcome.warning.empty()) warn_(outcome.warning);
                                   });
}

}  // namespace raftbus::etcd
