// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/restore_plan.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "cli/auth/actions.hpp"
#include "cli/data/requests.hpp"
#include "clients/cpp/blocking/cluster_facts.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/flag_quota.hpp"
#include "messages/raft/alarms.hpp"
#include "storage/kv/metadata/command_limits.hpp"

namespace raftbus::cli::moving {
namespace {

class RestoreCheck {
public:
    RestoreCheck(Session& session, StateView& view)
        : session_(session), client_(*session.client), view_(view) {}

    RestorePlan run() {
        choose_parts();
        expect_empty();
        expect_no_manual_alarm();
        check_settings();
        check_sizes();
        check_quotas();
        find_owners();
        return std::move(plan_);
    }

private:
    void choose_parts() {
        plan_.leases = view_.leases();
        plan_.quotas = view_.quotas();
        // The members of the target have a --quota-backend-bytes of their own.
        std::erase_if(plan_.quotas, [](const auto& quota) {
            return quota.first.empty() && quota.second.keys_max >= kFlagQuotaMark;
        });
        plan_.settings = view_.settings();
        for (const std::string& part : split_list(session_.options.text("without"))) {
            if (part == "leases")
                plan_.with_leases = false;
            else if (part == "quotas")
                plan_.quotas.clear();
            else if (part == "settings")
                plan_.settings.clear();
            else if (part != "authentication")
                refuse("--without", part, "is not leases, quotas, settings or authentication");
        }
        if (!plan_.with_leases) plan_.leases.clear();
    }

    void expect_empty() {
        const Value body = client_.ask(client::Scan{.keys = client::Prefix{}, .keys_only = true});
        const std::size_t keys = body[Field::items].list().size();
        if (keys == 0 || session_.options.on("force")) return;
        std::string text = fmt::format("{} key{}", keys, keys == 1 ? "" : "s");
        if (body[Field::more].is_true())
            text =
                fmt::format("about {} keys", client_.ask(client::Status{})[Field::keys].number());
        throw Failure(
            Exit::refused, fmt::format("the cluster already holds {}", text),
            "restore into an empty cluster, or use --force to overwrite the keys that are "
            "in the backup and keep all others");
    }

    void expect_no_manual_alarm() {
        const Value status = client_.ask(client::Status{});
        for (const Value& alarm : status[Field::alarms].list())
            if (alarm[Field::cause].text() == name_of_cause(AlarmCause::manual))
                refuse_restore("a client has raised the alarm NOSPACE, so the store cannot grow",
                               "end the alarm with etcdctl alarm disarm");
    }

    void check_settings() const {
        for (const auto& [name, value] : plan_.settings) {
            const Tunable* tunable = find_tunable(name);
            if (!tunable || !tunable->admits(value))
                refuse_restore(
                    fmt::format("the backup sets {} to {}, which this release does not allow",
                                in_quotes(name), value),
                    "use --without settings, and set the others with raftbus config");
        }
    }

    void check_sizes() {
        std::uint64_t key_bytes = 0, value_bytes = 0;
        std::string longest_key, largest_value;  // keys
        each_key(view_, "", LargeValueAccess::size_only, [&](const StateView::Key& one) {
            ++plan_.keys;
            if (one.key.size() > key_bytes) longest_key = one.key;
            if (one.value_bytes() > value_bytes) largest_value = one.key;
            key_bytes = std::max<std::uint64_t>(key_bytes, one.key.size());
            value_bytes = std::max(value_bytes, one.value_bytes());
        });
        for (const auto& [prefix, limits] : plan_.quotas)
            if (prefix.size() > key_bytes) key_bytes = (longest_key = prefix).size();
        check_limit("key-bytes-max", 4 << 10, key_bytes, "the key ", longest_key);
        check_limit("value-bytes-max", 1 << 20, value_bytes, "the value of ", largest_value);
    }

    // A limit that the backup sets may be lower than what was written before it was set.
    void check_limit(const std::string& name, std::uint64_t usual, std::uint64_t needed,
                     std::string_view what, const std::string& key) {
        const std::uint64_t limit = blocking::ClusterFacts::lowest(client_, name).value_or(usual);
        if (needed <= limit) return;
        if (!plan_.settings.contains(name))
            refuse_restore(
                fmt::format("{}{} has {} bytes, but the cluster's {} is {} bytes", what,
                            in_quotes(key.substr(0, 64)), needed, name, limit),
                fmt::format("raise the limit with: raftbus config set {} {}", name, needed));
        plan_.limits_meanwhile[name] = needed;
    }

    void check_quotas() {
        const Value reply = client_.ask(client::ListQuotas{});
        std::size_t quotas = plan_.quotas.size();
        for (const Value& quota : reply[Field::quotas].list()) {
            const std::string prefix(quota[Field::prefix].text());
            if (quota[Field::backend].is_true() && plan_.quotas.erase(prefix) > 0) {
                --quotas;
                session_.output.note(
                    "warning: the backup's quota on all keys is left out, because the cluster has "
                    "--quota-backend-bytes");
            }
            if (plan_.quotas.contains(prefix)) continue;
            ++quotas;
            check_quota(prefix, quota);
        }
        if (quotas > CommandLimits().quotas_max)
            refuse_restore(
                fmt::format("the backup and the cluster have {} quotas together, but the "
                            "limit is {}",
                            quotas, CommandLimits().quotas_max),
                "remove some with raftbus quota remove, or use --without quotas");
    }

    // The keys are written in their order, so the usage on the way counts, and not only the last.
    void check_quota(const std::string& prefix, const Value& quota) {
        struct Usage {
            std::uint64_t now;
            std::uint64_t peak = 0;  // after a write that has increased it
            void replace(std::uint64_t before, std::uint64_t after) {
                now = now - std::min(now, before) + after;
                if (after > before) peak = std::max(peak, now);
            }
        };
        ScanItems present(client_, KeyRange::of_prefix(prefix));
        Usage keys{quota[Field::keys].number()}, bytes{quota[Field::bytes].number()};
        each_key(view_, prefix, LargeValueAccess::size_only, [&](const StateView::Key& one) {
            while (present.item() && (*present.item())[0].text() < one.key) present.next();
            const bool there = present.item() && (*present.item())[0].text() == one.key;
            keys.replace(there, 1);
            bytes.replace(there ? one.key.size() + (*present.item())[1].text().size() : 0,
                          one.key.size() + one.value_bytes());
        });
        for (const auto& [unit, total] :
             {std::pair("keys", keys.peak), std::pair("bytes", bytes.peak)}) {
            const std::uint64_t most = quota[std::string(unit) + "_max"].number();
            if (most > 0 && total > most)
                refuse_restore(
                    fmt::format("the cluster's quota on {} allows {} {}, but the restore "
                                "needs {}",
                                in_quotes(prefix), most, unit, total),
                    quota[Field::backend].is_true()
                        ? "restart the members with a larger --quota-backend-bytes"
                        : "raise or remove the quota with raftbus quota");
        }
    }

    void find_owners() {
        std::set<std::string> missing;
        for (const StateView::Lease& lease : plan_.leases)
            if (!lease.owner.empty()) missing.insert(lease.owner);
        if (missing.empty() || !client_.key()) return;
        const Value keyring = keys::ask_keyring(session_);
        std::uint64_t place = 0;
        for (const Value& holder : keyring[Field::names].list()) {
            const std::string name(holder[Field::name].text());
            plan_.owners[name] = ++place;
            missing.erase(name);
        }
        if (missing.empty()) return;
        session_.output.note(fmt::format(
            "warning: the cluster does not know these owners of leases, so only admins can renew "
            "their leases: {}",
            fmt::join(missing, ", ")));
    }

    Session& session_;
    blocking::Client& client_;
    StateView& view_;
    RestorePlan plan_;
};

}  // namespace

void refuse_restore(const std::string& why, const std::string& next) {
    throw Failure(Exit::refused, why, "nothing was written; " + next);
}

RestorePlan RestorePlan::checked(Session& session, StateView& view) {
    return RestoreCheck(session, view).run();
}

std::uint64_t each_key(StateView& view, std::string_view prefix, LargeValueAccess access,
                       const std::function<void(const StateView::Key&)>& use) {
    const auto visit = [&](const StateView::Key& key) {
        throw_if_interrupted();
        use(key);
        return true;
    };
    return or_refuse(view.each(prefix, visit, access), "use another backup");
}

}  // namespace raftbus::cli::moving
