// SPDX-License-Identifier: MPL-2.0
#include "storage/commands/actions.hpp"

#include <algorithm>
#include <utility>

#include "messages/protocol/flag_quota.hpp"
#include "storage/commands/numbers.hpp"

namespace raftbus::commands {
namespace {

using Numbers = std::vector<std::uint64_t>;

Command with_numbers(Command command, std::span<const std::uint64_t> numbers, std::string& bytes) {
    bytes.clear();
    for (const std::uint64_t number : numbers) append_varint(bytes, number);
    command.value = bytes;
    return command;
}

Command on_backend(QuotaAction action, std::uint64_t bytes_max, NodeId node, std::string& bytes) {
    const std::uint64_t numbers[] = {0, bytes_max, std::to_underlying(action), node.value};
    return with_numbers({CommandKind::quota, ""}, numbers, bytes);
}

// Returns nullopt unless the value consists of numbers, of which only the id of a lease reaches
// 2^53.
std::optional<Numbers> unpack_numbers(const Command& command) {
    Numbers numbers;
    VarintReader in(command.value);
    while (!in.done()) numbers.push_back(in.number());
    if (!in.ok()) return std::nullopt;
    if (command.kind == CommandKind::renew || command.kind == CommandKind::revoke) return numbers;
    const bool begins_with_id = command.kind == CommandKind::lease && numbers.size() > 1;
    for (const std::uint64_t number : std::span(numbers).subspan(begins_with_id ? 1 : 0))
        if (number >= kIndexEnd) return std::nullopt;
    return numbers;
}

std::optional<Action> lease_of(const Command& command, const Numbers& numbers) {
    if (numbers.empty()) return GrantLease{command.ttl_ms};
    if (numbers[0] == 0) return std::nullopt;
    if (numbers.size() == 1 && !command.seq) return GrantLease{command.ttl_ms, numbers[0]};
    if (numbers.size() == 2 && numbers[1] == 0) return GrantChosenLease{numbers[0], command.ttl_ms};
    if (numbers.size() != 3 || numbers[1] == 0) return std::nullopt;
    return RestoreLease{
        .id = numbers[0], .ttl_ms = command.ttl_ms, .left_ms = numbers[1], .owner = numbers[2]};
}

std::optional<Action> quota_of(std::string_view prefix, const Numbers& numbers) {
    if (numbers.size() == 2) return SetQuota{prefix, numbers[0], numbers[1]};
    if (numbers.size() != 4 || !prefix.empty() || numbers[0] != 0 || numbers[3] > UINT32_MAX)
        return std::nullopt;
    const auto is = [&](QuotaAction action) { return numbers[2] == std::to_underlying(action); };
    const NodeId node(static_cast<NodeId::rep>(numbers[3]));
    if (is(QuotaAction::set_backend) && node) return SetBackendQuota{numbers[1], node};
    if (is(QuotaAction::raise_alarm) && node) return RaiseAlarm{node};
    if (is(QuotaAction::disarm) && !node) return DisarmAlarms{};
    return std::nullopt;
}

std::optional<Action> decode_numbers(const Command& command) {
    std::optional<Numbers> unpacked = unpack_numbers(command);
    if (!unpacked) return std::nullopt;
    Numbers& numbers = *unpacked;
    const CommandKind kind = command.kind;
    if (kind == CommandKind::lease) return lease_of(command, numbers);
    if (kind == CommandKind::quota) return quota_of(command.key, numbers);
    if (kind == CommandKind::renew && numbers.size() <= client::kRenewedMax && !command.seq)
        return RenewLeases{std::move(numbers)};
    if (kind == CommandKind::revoke && numbers.size() == 1) return RevokeLease{numbers[0]};
    if (kind == CommandKind::compact && numbers.size() == 1) return CompactHistory{numbers[0]};
    if (kind == CommandKind::setting && numbers.empty()) return ChangeSetting{command.key};
    if (kind == CommandKind::setting && numbers.size() == 1)
        return ChangeSetting{command.key, numbers[0]};
    if (kind == CommandKind::announce && numbers.size() == 2 &&
        std::ranges::max(numbers) <= UINT32_MAX)
        return AnnounceMachine{NodeId(static_cast<NodeId::rep>(numbers[0])),
                               static_cast<std::uint32_t>(numbers[1])};
    return std::nullopt;
}

std::optional<Action> if_readable(auto parsed) {
    if (!parsed) return std::nullopt;
    return std::move(*parsed);
}

}  // namespace

std::optional<Action> decode(const Command& command) {
    switch (command.kind) {
        case CommandKind::set:
            return SetKey{};
        case CommandKind::erase:
            return EraseKey{};
        case CommandKind::no_op:
            return NoOp{};
        case CommandKind::session:
            return OpenSession{};
        case CommandKind::apply:
            return ApplyToMachine{};
        case CommandKind::transaction:
            return if_readable(read_transaction(command.value));
        case CommandKind::keys:
            return if_readable(auth::decode_change(command.value));
        case CommandKind::load:
            return if_readable(MachinePiece::decode(command.value));
        case CommandKind::lease:
        case CommandKind::renew:
        case CommandKind::revoke:
        case CommandKind::quota:
        case CommandKind::setting:
        case CommandKind::compact:
        case CommandKind::announce:
            return decode_numbers(command);
    }
    return std::nullopt;
}

Command encode(const Transaction& transaction, std::string& bytes) {
    bytes.clear();
    append_transaction(bytes, transaction);
    return {.kind = CommandKind::transaction, .value = bytes};
}
Command encode(const GrantLease& lease, std::string& bytes) {
    return with_numbers({.kind = CommandKind::lease, .ttl_ms = lease.ttl_ms},
                        {&lease.session_life_ms, lease.session_life_ms ? 1U : 0U}, bytes);
}
Command encode(const GrantChosenLease& lease, std::string& bytes) {
    const std::uint64_t numbers[] = {lease.id, 0};
    return with_numbers({.kind = CommandKind::lease, .ttl_ms = lease.ttl_ms}, numbers, bytes);
}
Command encode(const RestoreLease& lease, std::string& bytes) {
    const std::uint64_t numbers[] = {lease.id, lease.left_ms, lease.owner};
    return with_numbers({.kind = CommandKind::lease, .ttl_ms = lease.ttl_ms}, numbers, bytes);
}
Command encode(const RenewLeases& leases, std::string& bytes) {
    return with_numbers({CommandKind::renew}, leases.ids, bytes);
}
Command encode(const RevokeLease& lease, std::string& bytes) {
    return with_numbers({CommandKind::revoke}, {&lease.id, 1}, bytes);
}
Command encode(const SetQuota& quota, std::string& bytes) {
    const std::uint64_t numbers[] = {quota.keys_max, quota.bytes_max};
    return with_numbers({CommandKind::quota, quota.prefix}, numbers, bytes);
}
Command encode(const SetBackendQuota& quota, std::string& bytes) {
    return on_backend(QuotaAction::set_backend, quota.bytes_max, quota.node, bytes);
}
Command encode(const RaiseAlarm& alarm, std::string& bytes) {
    return on_backend(QuotaAction::raise_alarm, 0, alarm.node, bytes);
}
Command encode(const DisarmAlarms&, std::string& bytes) {
    return on_backend(QuotaAction::disarm, 0, NodeId(), bytes);
}
Command encode(const ChangeSetting& setting, std::string& bytes) {
    const std::uint64_t value = setting.value.value_or(0);
    return with_numbers({CommandKind::setting, setting.name}, {&value, setting.value ? 1U : 0U},
                        bytes);
}
Command encode(const CompactHistory& compact, std::string& bytes) {
    return with_numbers({CommandKind::compact}, {&compact.floor, 1}, bytes);
}
Command encode(const AnnounceMachine& machine, std::string& bytes) {
    const std::uint64_t numbers[] = {machine.node.value, machine.version};
    return with_numbers({CommandKind::announce}, numbers, bytes);
}
Command encode(const MachinePiece& piece, std::string& bytes) {
    bytes = piece.encode();
    return {.kind = CommandKind::load, .value = bytes};
}

}  // namespace raftbus::commands
