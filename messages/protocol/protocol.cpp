// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/protocol.hpp"

namespace raftbus::client {
namespace {

static_assert(std::is_trivially_copyable_v<Operation>, "requests are moved about a lot");

template <class Kind, Op op>
constexpr bool kNumbered =
    std::is_same_v<std::variant_alternative_t<static_cast<std::size_t>(op), Operation>, Kind>;
static_assert(kNumbered<Set, Op::set> && kNumbered<Get, Op::get> && kNumbered<Delete, Op::erase> &&
              kNumbered<NoOp, Op::no_op> && kNumbered<Scan, Op::scan> &&
              kNumbered<Status, Op::status> && kNumbered<Heartbeat, Op::heartbeat> &&
              kNumbered<Log, Op::log> && kNumbered<Elect, Op::elect> &&
              kNumbered<Members, Op::members> && kNumbered<Snapshot, Op::snapshot> &&
              kNumbered<Add, Op::add> && kNumbered<Remove, Op::remove> &&
              kNumbered<Promote, Op::promote> && kNumbered<OpenSession, Op::session> &&
              kNumbered<Txn, Op::txn> && kNumbered<Watch, Op::watch> &&
              kNumbered<Cancel, Op::cancel> && kNumbered<Demote, Op::demote> &&
              kNumbered<Backup, Op::backup> && kNumbered<KeepAlive, Op::keep_alive> &&
              kNumbered<Incarnate, Op::incarnate> && kNumbered<Update, Op::update> &&
              kNumbered<Keys, Op::keys> && kNumbered<ChangeKey, Op::change_key> &&
              kNumbered<Audit, Op::audit> && kNumbered<DeleteRange, Op::erase_range> &&
              kNumbered<Count, Op::count> && kNumbered<History, Op::history> &&
              kNumbered<Increment, Op::increment> && kNumbered<Append, Op::append> &&
              kNumbered<GrantLease, Op::lease> && kNumbered<Renew, Op::renew> &&
              kNumbered<Revoke, Op::revoke> && kNumbered<ListLeases, Op::leases> &&
              kNumbered<SetQuota, Op::quota> && kNumbered<ListQuotas, Op::quotas> &&
              kNumbered<Configure, Op::config>);

std::string span_text(const KeySpan& keys) {
    if (const auto* prefix = std::get_if<Prefix>(&keys)) return printable(prefix->prefix) + "*";
    const Range& range = std::get<Range>(keys);
    return printable(range.start) + ".." + printable(range.end.value_or(""));
}

struct Line {
    std::string operator()(const Set& set) const {
        return "Set " + printable(set.key) + " (" + std::to_string(set.value.size()) + " B)";
    }
    std::string operator()(const Get& get) const { return "Get " + printable(get.key); }
    std::string operator()(const Delete& erase) const { return "Delete " + printable(erase.key); }
    std::string operator()(const NoOp&) const { return "NoOp"; }
    std::string operator()(const Scan& scan) const { return "Scan " + span_text(scan.keys); }
    std::string operator()(const DeleteRange& erase) const {
        return "Delete " + span_text(erase.keys);
    }
    std::string operator()(const Count& count) const {
        return "Count " + span_text(count.scan.keys);
    }
    std::string operator()(const History& history) const {
        return "History " + printable(history.get.key);
    }
    std::string operator()(const Increment& add) const { return "Increment " + printable(add.key); }
    std::string operator()(const Append& append) const {
        return "Append " + printable(append.key) + " (" + std::to_string(append.value.size()) +
               " B)";
    }
    std::string operator()(const GrantLease& lease) const {
        return "Lease of " + std::to_string(lease.ttl_ms) + " ms";
    }
    std::string operator()(const Renew&) const { return "Renew"; }
    std::string operator()(const Revoke&) const { return "Revoke"; }
    std::string operator()(const ListLeases&) const { return "Leases"; }
    std::string operator()(const SetQuota& quota) const {
        return "Quota " + printable(quota.prefix) + "*";
    }
    std::string operator()(const ListQuotas&) const { return "Quotas"; }
    std::string operator()(const Configure& setting) const {
        return "Config " + printable(setting.name);
    }
    std::string operator()(const Status&) const { return "Status"; }
    std::string operator()(const Heartbeat&) const { return "Heartbeat"; }
    std::string operator()(const Log& log) const {
        return "Log from " + std::to_string(log.from.value);
    }
    std::string operator()(const Elect& elect) const {
        return elect.node ? "Elect n" + std::to_string(elect.node->value) : "Elect";
    }
    std::string operator()(const Members&) const { return "Members"; }
    std::string operator()(const Snapshot&) const { return "Snapshot"; }
    std::string operator()(const Add& add) const {
        return "Add n" + std::to_string(add.node.value);
    }
    std::string operator()(const Remove& remove) const {
        return "Remove n" + std::to_string(remove.node.value);
    }
    std::string operator()(const Promote& promote) const {
        return "Promote n" + std::to_string(promote.node.value);
    }
    std::string operator()(const OpenSession&) const { return "Session"; }
    std::string operator()(const Demote& demote) const {
        return "Demote n" + std::to_string(demote.node.value);
    }
    std::string operator()(const Backup& backup) const {
        return backup.backup ? "Backup from " + std::to_string(backup.offset) : "Backup";
    }
    std::string operator()(const Txn& txn) const {
        return "Txn of " + std::to_string(txn.conditions) + " conditions, " +
               std::to_string(txn.then) + " or " + std::to_string(txn.otherwise) + " steps";
    }
    std::string operator()(const Watch& watch) const {
        return "Watch " + printable(watch.key) + (watch.prefix ? "*" : "") +
               (watch.from ? " from " + std::to_string(*watch.from) : "");
    }
    std::string operator()(const Keys&) const { return "Keys"; }
    std::string operator()(const ChangeKey&) const { return "ChangeKey"; }
    std::string operator()(const Audit&) const { return "Audit"; }
    std::string operator()(const Cancel&) const { return "Cancel"; }
    std::string operator()(const KeepAlive&) const { return "KeepAlive"; }
    std::string operator()(const Incarnate& incarnate) const {
        return "Incarnate above " + std::to_string(incarnate.above.value);
    }
    std::string operator()(const Update& update) const {
        return "Update n" + std::to_string(update.node.value);
    }
};

}  // namespace

std::string_view to_string(ErrorCode code) {
    constexpr std::string_view names[] = {
        "BAD_REQUEST",  "TOO_LARGE", "CONDITION_FAILED", "NO_LEADER",       "BUSY",
        "NO_SPACE",     "TIMEOUT",   "UNSUPPORTED",      "SESSION_EXPIRED", "COMPACTED",
        "BAD_REVISION", "DAMAGED",   "UNAUTHORIZED",     "LEASE_EXPIRED",   "QUOTA_EXCEEDED"};
    return names[static_cast<std::size_t>(code)];
}

std::string to_text(const Operation& operation) {
    return std::visit(Line{}, operation);
}

std::string printable(std::string_view text, std::size_t length_max) {
    constexpr char digits[] = "0123456789abcdef";
    std::string out;
    for (const char c : text.substr(0, length_max)) {
        if (c >= ' ' && c <= '~' && c != '\\') {
            out += c;
        } else {
            const auto byte = static_cast<unsigned char>(c);
            out += {'\\', 'x', digits[byte >> 4], digits[byte & 15]};
        }
    }
    if (text.size() > length_max) out += "...";
    return out;
}

}  // namespace raftbus::client
