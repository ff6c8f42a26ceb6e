// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/protocol.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <locale>
#include <span>

#include "messages/protocol/operation_keys.hpp"

namespace raftbus::client {
namespace {

static_assert(std::is_nothrow_move_constructible_v<Operation>, "requests are moved about a lot");

static_assert(std::ranges::max(kOperations.rows, {}, &OpInfo::since).since <= kVersions.newest,
              "raise kVersions in messages/raft/versions.hpp");

std::string joined_names(std::span<const OpInfo> rows) {
    std::string names;
    for (const OpInfo& row : rows)
        if (!row.has(kInternal)) names.append(names.empty() ? "" : ", ") += row.name;
    return names;
}
template <class... T>
constexpr std::array<OpInfo, sizeof...(T)> rows_of(const std::variant<T...>&) {
    return {kInfo<T>...};
}

struct Line {
    // By default, a line has the operation's name, its keys or node, and the size of its value.
    template <class T>
    std::string operator()(const T& operation) const {
        std::string line = camel_case(kInfo<T>.name);
        if (const auto keys = keys_of(operation)) line += " " + to_text(*keys);
        if constexpr (requires { operation.node; })
            line += " n" + std::to_string(operation.node.value);
        if constexpr (requires { operation.value; })
            line += " (" + std::to_string(operation.value.size()) + " B)";
        return line;
    }
    std::string operator()(const DeleteRange& erase) const {
        return "Delete " + to_text(use_of(erase.keys));
    }
    std::string operator()(const GrantLease& lease) const {
        return "Lease of " + std::to_string(lease.ttl_ms) + " ms";
    }
    std::string operator()(const Configure& setting) const {
        return "Config " + printable(setting.name);
    }
    std::string operator()(const Log& log) const {
        return "Log from " + std::to_string(log.from.value);
    }
    std::string operator()(const Elect& elect) const {
        return elect.node ? "Elect n" + std::to_string(elect.node->value) : "Elect";
    }
    std::string operator()(const Backup& backup) const {
        if (backup.schedule) return "Backup on schedule";
        if (backup.close) return "Close a view";
        if (backup.of_view()) return "View from record " + std::to_string(backup.offset);
        return backup.backup ? "Backup from " + std::to_string(backup.offset) : "Backup";
    }
    std::string operator()(const Txn& txn) const {
        return "Txn of " + std::to_string(txn.parts->conditions.size()) + " conditions, " +
               std::to_string(txn.parts->then.size()) + " or " +
               std::to_string(txn.parts->otherwise.size()) + " steps";
    }
    std::string operator()(const Watch& watch) const {
        return "Watch " + to_text(use_of(watch)) +
               (watch.from ? " from " + std::to_string(*watch.from) : "");
    }
    std::string operator()(const KeepAlive&) const { return "KeepAlive"; }
    std::string operator()(const Incarnate& incarnate) const {
        if (!incarnate.succeeds.empty())
            return "Incarnate as the successor of " + std::string(incarnate.succeeds);
        std::string text = "Incarnate above " + std::to_string(incarnate.above.value);
        if (incarnate.epoch == WallTime()) return text;
        return text + ", epoch " + std::to_string(incarnate.epoch.value);
    }
};

}  // namespace

std::string camel_case(std::string_view name) {
    std::string text;
    for (std::size_t i = 0; i < name.size(); ++i)
        if (name[i] != '-')
            text += i == 0 || name[i - 1] == '-' ? name[i]
                                                 : std::tolower(name[i], std::locale::classic());
    return text;
}

std::string operation_names() {
    return joined_names(kOperations.rows);
}

std::string step_names() {
    std::string names = joined_names(rows_of(TxnStep(Nested())));
    return names.replace(names.rfind(','), 1, " or");
}

std::string to_text(const KeyUse& use) {
    const std::string first = printable(use.key, kShownKeyBytes);
    const bool from_start = use.key.empty() || use.key == std::string_view("\0", 1);
    if (use.extent == KeyUse::Extent::range && from_start && !use.end) return "*";
    if (use.extent == KeyUse::Extent::range)
        return first + ".." + printable(use.end.value_or(""), kShownKeyBytes);
    return use.extent == KeyUse::Extent::prefix ? first + "*" : first;
}

std::string to_text(const Operation& operation) {
    return std::visit(Line{}, operation);
}

}  // namespace raftbus::client
