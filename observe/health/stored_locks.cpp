// SPDX-License-Identifier: MPL-2.0
#include "observe/health/stored_locks.hpp"

#include <algorithm>

#include "base/os/clock.hpp"
#include "base/program/interrupt.hpp"
#include "clients/cpp/core/lock_layout.hpp"
#include "messages/protocol/key_prefix.hpp"
#include "messages/protocol/lock_keys.hpp"
#include "storage/audit/changes.hpp"

namespace raftbus::observe {
namespace {

// `identity` is what describe_holder() returns, and an election appends its value to that.
StoredContender stored_contender(const Value& item, std::string_view mode,
                                 std::string_view identity) {
    constexpr std::string_view kHost = "host=", kPid = " pid=";
    StoredContender contender{
        .key = std::string(item[0].text()), .revision = item[2].number(), .mode{mode}};
    const std::size_t pid = identity.find(kPid);
    if (identity.starts_with(kHost) && pid != std::string_view::npos) {
        contender.host = identity.substr(kHost.size(), pid - kHost.size());
        contender.pid = leading_number(identity.substr(pid + kPid.size()));
    }
    return contender;
}

void add_stored_key(StoredLocks& locks, const Value& item) {
    const std::string_view key = item[0].text(), value = item[1].text();
    const std::optional<LockKeys> keys = LockKeys::around(key);
    if (!keys) {
        if (!LockMarker::parse(value))
            locks.by_key[std::string(key)].holders.push_back(stored_contender(item, {}, value));
        return;
    }
    const std::string_view mode = value.substr(0, value.find(' '));
    const std::string_view identity = value.substr(std::min(mode.size() + 1, value.size()));
    if (key.starts_with(keys->holders()))
        locks.by_key[keys->lock].holders.push_back(stored_contender(item, mode, identity));
    else if (key.starts_with(keys->waiters()))
        locks.by_key[keys->lock].waiters.push_back(stored_contender(item, mode, identity));
}

// A node reports its locks only to a user who may read all keys. Without this test, the scans would
// be refused, or would appear as the only load of an idle cluster.
bool may_have_readable_locks(const Look& look) {
    return !look.leader()->vitals.value["locks"].empty() &&
           std::ranges::any_of(look.nodes, [](const NodeLook& node) {
               return node.figures.keys_expiring > 0 || !node.vitals.value["locks"].list().empty();
           });
}

}  // namespace

StoredLocks read_stored_locks(const blocking::Client& like, const Look& look, Duration patience) {
    constexpr int kPagesMax = 10;
    StoredLocks locks;
    if (!look.leader() || !may_have_readable_locks(look)) return locks;
    const Moment deadline = steady_now() + patience;
    const std::string end = client::end_of_prefix(client::kLockPrefix).value();
    locks.unread = client::kLockPrefix;
    try {
        blocking::Client store({look.leader()->client}, patience, like.key(), like.context());
        for (int page = 0; page < kPagesMax && locks.unread && steady_now() < deadline; ++page) {
            const Value reply = store.ask(client::Scan{.keys = client::Range{*locks.unread, end},
                                                       .consistency = client::Consistency::local});
            const Value::List& items = reply[Field::items].list();
            for (const Value& item : items) add_stored_key(locks, item);
            if (reply[Field::more].is_true() && !items.empty())
                locks.unread = std::string(items.back()[0].text()) + '\0';
            else
                locks.unread.reset();
        }
    } catch (const std::exception&) {  // The nodes' own reports stand in for the unread keys.
        throw_if_interrupted();
    }
    return locks;
}

}  // namespace raftbus::observe
