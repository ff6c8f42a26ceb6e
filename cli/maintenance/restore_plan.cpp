// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/restore_plan.hpp"

#include <fmt/format.h>

#include <ranges>

#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "cli/auth/actions.hpp"
#include "cli/migrate/comparison.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/flag_quota.hpp"
#include "storage/kv/metadata/command_limits.hpp"

namespace raftbus::cli::moving {
namespace {

class RestoreCheck {
public:
    RestoreCheck(Session& session, const StateCopy& copy, Plan& plan)
        : session_(session),
          client_(*session.client),
          copy_(copy),
          view_(copy.view()),
          plan_(plan) {}

    RestoreParts run() {
        choose_parts();
        check_empty();
        check_settings();
        check_quotas();
        compare_keys();
        parts_.revoked = keys::revoked_in(copy_.counts().keyring, session_);
        if (!omits_authentication(session_.options))
            parts_.users = keys::users_to_restore(copy_.counts().keyring, session_);
        return std::move(parts_);
    }

private:
    void choose_parts() {
        parts_.leases = view_.leases();
        parts_.quotas = view_.quotas();
        // The members of the target have a --quota-backend-bytes of their own.
        std::erase_if(parts_.quotas, [](const auto& quota) {
            return quota.first.empty() && quota.second.keys_max >= kFlagQuotaMark;
        });
        parts_.settings = view_.settings();
        for (const std::string& part : split_list(session_.options.text("without"))) {
            if (part == "leases")
                parts_.with_leases = false;
            else if (part == "quotas")
                parts_.quotas.clear();
            else if (part == "settings")
                parts_.settings.clear();
            else if (part != "authentication")
                refuse("--without", part, "is not leases, quotas, settings or authentication");
        }
        if (!parts_.with_leases) parts_.leases.clear();
    }

    void check_empty() {
        const Value body = client_.ask(client::Scan{.keys = client::Prefix{}, .keys_only = true});
        const std::size_t keys = body[Field::items].list().size();
        if (keys == 0) return;
        std::string text = fmt::format("{} key{}", keys, keys == 1 ? "" : "s");
        if (body[Field::more].is_true())
            text =
                fmt::format("about {} keys", client_.ask(client::Status{})[Field::keys].number());
        plan_.findings.push_back(
            {&Policy::used_target, fmt::format("the cluster already holds {}", text),
             "restore into an empty cluster, or use --force to overwrite the keys that are "
             "in the backup and keep all others"});
    }

    void check_settings() const {
        for (const auto& [name, value] : parts_.settings) {
            const Tunable* tunable = find_tunable(name);
            if (!tunable || !tunable->admits(value))
                refuse_restore(
                    fmt::format("the backup sets {} to {}, which this release does not allow",
                                in_quotes(name), value),
                    "use --without settings, and set the others with raftbus config");
        }
    }

    void check_quotas() {
        const Value reply = client_.ask(client::ListQuotas{});
        std::size_t quotas = parts_.quotas.size();
        for (const Value& quota : reply[Field::quotas].list()) {
            const std::string prefix(quota[Field::prefix].text());
            if (quota[Field::backend].is_true() && parts_.quotas.erase(prefix) > 0) {
                --quotas;
                session_.output.note(
                    "warning: the backup's quota on all keys is left out, because the cluster has "
                    "--quota-backend-bytes");
            }
            if (!parts_.quotas.contains(prefix)) ++quotas;
        }
        if (quotas > CommandLimits().quotas_max)
            refuse_restore(
                fmt::format("the backup and the cluster have {} quotas together, but the "
                            "limit is {}",
                            quotas, CommandLimits().quotas_max),
                "remove some with raftbus quota remove, or use --without quotas");
    }

    // The restore turns on the backup's passwords, which an open TCP port would bypass.
    bool brings_its_protection() const {
        const auth::Keyring& keyring = copy_.counts().keyring;
        if (keyring.has_keys() || omits_authentication(session_.options)) return false;
        const Value status = client_.ask(client::Status{});
        return !status[Field::client].text().starts_with("tcp://") &&
               !status[Field::trace].text().starts_with("tcp://");
    }

    void compare_keys() {
        const auto each = [&](const VisitRecord& visit) {
            each_key(view_, LargeValueAccess::size_only, [&](const StateView::Key& one) {
                visit({one.key, one.value_bytes(), digest_of(one.value), one.ttl_ms != 0});
            });
        };
        const auth::Keyring& keyring = copy_.counts().keyring;
        Move move{.name = "restore",
                  .each = each,
                  .writes_in_order = true,
                  .is_protected = (keyring.has_keys() || keyring.accounts().required) &&
                                  !brings_its_protection()};
        move.own_settings.insert_range(std::views::keys(parts_.settings));
        move.own_quotas.insert_range(std::views::keys(parts_.quotas));
        compare(move, &client_, plan_);
    }

    Session& session_;
    blocking::Client& client_;
    const StateCopy& copy_;
    StateView& view_;
    Plan& plan_;
    RestoreParts parts_;
};

}  // namespace

void refuse_restore(const std::string& why, const std::string& next) {
    throw Failure(Exit::refused, why, "nothing was written; " + next);
}

RestoreParts plan_restore(Session& session, const StateCopy& copy, Plan& plan) {
    return RestoreCheck(session, copy, plan).run();
}

std::uint64_t each_key(StateView& view, LargeValueAccess access,
                       const std::function<void(const StateView::Key&)>& use) {
    const auto visit = [&](const StateView::Key& key) {
        throw_if_interrupted();
        use(key);
        return true;
    };
    return or_refuse(view.each("", visit, access), "use another backup");
}

}  // namespace raftbus::cli::moving
