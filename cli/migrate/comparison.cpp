// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/comparison.hpp"

#include <fmt/format.h>

#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "cli/data/requests.hpp"
#include "cli/migrate/lifetimes.hpp"
#include "cli/migrate/notes.hpp"
#include "cli/migrate/quota_forecast.hpp"
#include "clients/cpp/blocking/cluster_facts.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/lock_keys.hpp"
#include "messages/raft/alarms.hpp"

namespace raftbus::cli::moving {
namespace {

// The largest key or value that is written.
struct SizeNeed {
    std::string setting;
    std::string_view what;  // It precedes the key in a message.
    std::uint64_t limit = 0;
    std::uint64_t bytes = 0;
    std::string key = {};

    void add(std::string_view its_key, std::uint64_t its_bytes) {
        if (its_bytes <= bytes) return;
        bytes = its_bytes;
        key = its_key;
    }
};

class TargetComparison {
public:
    TargetComparison(const Move& move, blocking::Client& target, Plan& plan)
        : move_(move),
          target_(target),
          plan_(plan),
          quotas_(move, target, plan),
          lifetimes_(target),
          key_size_(size_need("key-bytes-max", "the key ")),
          value_size_(size_need("value-bytes-max", "the value of ")) {}

    void run() {
        check_protection(move_.is_protected, target_, plan_);
        if (move_.old_keys == OldKeys::made_equal)
            compare_all();
        else
            look_up_each();
        check_permissions();
        report_locks();
        for (const std::string& prefix : move_.own_quotas) key_size_.add(prefix, prefix.size());
        check_size(key_size_);
        check_size(value_size_);
        check_alarms(target_.ask(client::Status{}));
        quotas_.report(plan_);
    }

private:
    static constexpr std::size_t kExamplesMax = 10;

    SizeNeed size_need(const char* setting, std::string_view what) const {
        return {setting, what,
                blocking::ClusterFacts::lowest(target_, setting).value_or(UINT64_MAX)};
    }

    // ---- finding each key's counterpart

    void compare_all() {
        ScanItems old = ScanItems(target_, KeyRange::of_prefix(move_.prefix)).unpinned();
        const auto delete_before = [&](std::optional<std::string_view> end) {
            for (; old.item() && (!end || (*old.item())[0].text() < *end); old.next()) {
                const std::string_view key = (*old.item())[0].text();
                if (key.starts_with(move_.notes)) continue;
                plan_.deletes.add(key, kExamplesMax);
                plan_.last_deleted = key;
                quotas_.replace(key, (*old.item())[1].text().size(), std::nullopt);
            }
        };
        move_.each([&](const Record& record) {
            delete_before(record.key);
            if (!old.item() || (*old.item())[0].text() != record.key) return create(record);
            if (const std::string_view value = (*old.item())[1].text();
                digest_of(value) != record.digest)
                overwrite(record, value.size(), digest_of(value));
            old.next();
        });
        delete_before(std::nullopt);
    }

    // The target may be far larger than the source, so it is not scanned.
    void look_up_each() {
        const blocking::Reply first = target_.call(
            client::Scan{.keys = client::Prefix{move_.prefix}, .limit = 1, .keys_only = true},
            blocking::Effect::reads);
        if (first.ok() && first.body[Field::items].list().empty())
            return move_.each([&](const Record& record) { create(record); });
        move_.each([&](const Record& record) {
            batch_.push_back({std::string(record.key), record});
            if (batch_.size() == client::kListItemsMax) settle_batch();
        });
        settle_batch();
    }

    void settle_batch() {
        throw_if_interrupted("interrupted: nothing was written");
        lifetimes_.survey_if_due(move_.prefix);
        Lifetimes existing = read_batch();
        if (move_.old_keys == OldKeys::overwritten) lifetimes_.read(existing);
        for (auto& [key, record, old_bytes, old_digest] : batch_) {
            record.key = key;
            if (!old_bytes)
                create(record);
            else if (move_.old_keys == OldKeys::kept ||
                     !may_overwrite(record, old_digest, existing[key]))
                plan_.keeps.add(key);
            else
                overwrite(record, *old_bytes, old_digest);
        }
        batch_.clear();
    }

    // Completes the batch with the target's values, and returns the keys that exist.
    Lifetimes read_batch() {
        std::vector<std::string_view> keys;
        std::vector<Pending*> asked;
        for (Pending& pending : batch_) {
            if (pending.key.size() > key_size_.limit)
                continue;  // The target would refuse the read.
            keys.emplace_back(pending.key);
            asked.push_back(&pending);
        }
        Lifetimes existing;
        for (std::size_t done = 0; done < keys.size() && may_read_;) {
            const blocking::Reply reply = target_.call(
                client::GetMany{std::span(keys).subspan(done)}, blocking::Effect::reads);
            may_read_ = reply.error() != ErrorCode::unauthorized;
            if (!may_read_) break;
            for (const Value& item : blocking::succeeded(reply).body[Field::items].list()) {
                Pending& pending = *asked.at(done++);
                if (item[2].number() == 0) continue;
                pending.old_bytes = item[1].text().size();
                pending.old_digest = digest_of(item[1].text());
                existing.try_emplace(existing.end(), pending.key,
                                     Lifetime{.revision = item[2].number()});
            }
        }
        return existing;
    }

    // ---- what happens to one key

    bool may_overwrite(const Record& record, std::size_t old_digest, const Lifetime& old) {
        const bool differs = record.digest != old_digest;
        if (record.key.starts_with(client::kLockPrefix) ||
            (old.is_leased && !client::lock_behind(record.key).empty())) {
            const bool is_held = old.ttl_ms != 0;
            plan_.locks.emplace(record.key, is_held);
            if (is_held && differs) held_.add(record.key);
            if (is_held) return false;
        }
        const bool old_expires = old.ttl_ms != 0;
        if (old.is_leased || (old_expires && !record.expires) || (differs && record.expires))
            expiring_.add(record.key);
        return true;
    }

    void create(const Record& record) {
        if (record.was_moved) return;
        plan_.creates.add(record.key);
        note_write(record, std::nullopt);
    }
    void overwrite(const Record& record, std::uint64_t old_bytes, std::size_t old_digest) {
        plan_.changes_values = plan_.changes_values || old_digest != record.digest;
        plan_.overwrites.add(record.key, kExamplesMax);
        note_write(record, old_bytes);
    }
    void note_write(const Record& record, std::optional<std::uint64_t> old_bytes) {
        key_size_.add(record.key, record.key.size());
        value_size_.add(record.key, record.value_bytes);
        quotas_.replace(record.key, old_bytes, record.value_bytes);
        const std::string_view folder = record.key.substr(0, record.key.find('/', 1));
        if (samples_.size() < kStepsMax &&
            (samples_.empty() || !samples_.back().key.starts_with(folder)))
            samples_.push_back({.key = std::string(record.key)});
    }

    // ---- findings

    // The target authorizes a branch that it never executes. It has one key of each top folder.
    void check_permissions() {
        if (!may_read_)
            plan_.unchecked.emplace_back("the target's keys, which this user may not read");
        if (samples_.empty() || is_admin(target_)) return;
        NativeRequest request;
        ListWriter steps = client::TxnWriter(request.fields()).otherwise();
        for (const KeyWrite& sample : samples_) steps.add(client::Delete{sample.key});
        const blocking::Reply reply = target_.call(std::move(request), blocking::Effect::reads);
        if (reply.error() == ErrorCode::unauthorized) blocking::succeeded(reply);
    }

    void report_locks() {
        if (held_.count > 0)
            plan_.findings.push_back({&Policy::held_lock,
                                      fmt::format("the {} cannot write locks that are held:{}",
                                                  move_.name, held_.line()),
                                      "to write the other keys, add --accept-loss"});
        if (expiring_.count > 0)
            plan_.findings.push_back(
                {&Policy::expiring_overwrite,
                 fmt::format("the {} would overwrite keys that a running program may hold:{}",
                             move_.name, expiring_.line()),
                 "add --if-absent to keep them, or --accept-loss"});
    }

    // A limit that the move sets may be lower than what was written before it was set.
    void check_size(const SizeNeed& need) {
        if (need.bytes <= need.limit) return;
        if (move_.own_settings.contains(need.setting)) {
            plan_.limits_meanwhile[need.setting] = need.bytes;
            return;
        }
        plan_.findings.push_back(
            {&Policy::capacity,
             fmt::format("{}{} has {} bytes, but the cluster's {} is {} bytes", need.what,
                         in_quotes(need.key.substr(0, 64)), need.bytes, need.setting, need.limit),
             fmt::format("raise the limit with: raftbus config set {} {}", need.setting,
                         need.bytes)});
    }

    void check_alarms(const Value& status) {
        const auto is_manual = [](const Value& alarm) {
            return alarm[Field::cause].text() == name_of_cause(AlarmCause::manual);
        };
        if (std::ranges::any_of(status[Field::alarms].list(), is_manual))
            plan_.findings.push_back(
                {&Policy::capacity,
                 "a client has raised the alarm NOSPACE, so the store cannot grow",
                 "end the alarm with etcdctl alarm disarm"});
    }

    // A key of the source that waits for its counterpart.
    struct Pending {
        std::string key;
        Record record;                                // Its key is valid only in settle_batch().
        std::optional<std::uint64_t> old_bytes = {};  // nullopt: the target lacks the key.
        std::size_t old_digest = 0;
    };

    const Move& move_;
    blocking::Client& target_;
    Plan& plan_;
    QuotaForecast quotas_;
    LifetimeReader lifetimes_;
    SizeNeed key_size_, value_size_;
    std::vector<Pending> batch_;
    bool may_read_ = true;
    KeyWrites samples_;
    Tally held_{"held"}, expiring_{"with a TTL or lease on either side"};
};

}  // namespace

void compare(const Move& move, blocking::Client* target, Plan& plan) {
    if (target != nullptr) return TargetComparison(move, *target, plan).run();
    move.each([&](const Record&) { ++plan.creates.count; });
    plan.unchecked.emplace_back("the target; name it with --endpoints");
}

void check_protection(bool is_source_protected, blocking::Client& target, Plan& plan) {
    if (is_source_protected && !is_protected(target.ask(client::Status{})))
        plan.findings.push_back(
            {&Policy::protection,
             "the keys come from a cluster with authentication, but this cluster serves anybody",
             "start its nodes with --keys, require passwords, or use --without authentication"});
}

bool is_protected(const Value& status) {
    const std::string_view security = status[Field::security].text();
    return security == "keys" || security == "transition" ||
           status[Field::login_required].is_true();
}

bool is_admin(blocking::Client& cluster) {
    return !cluster.key() ||
           cluster.call(client::Keys{}, blocking::Effect::reads).error() != ErrorCode::unauthorized;
}

}  // namespace raftbus::cli::moving
