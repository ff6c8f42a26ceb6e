// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/key_change_encoding.hpp"

#include "messages/protocol/operations.hpp"

namespace raftbus::auth {
namespace {

constexpr NativeField kChangeKeyOp{Field::op, client::kInfo<client::ChangeKey>.name};

void add_prefixes(ListWriter list, const std::vector<std::string>& prefixes) {
    for (const std::string& prefix : prefixes) list.add(Binary{prefix});
}

void add_grant(FieldWriter out, const Grant& grant) {
    out.add(Field::role, to_string(grant.role));
    add_prefixes(out.add_list(Field::read), grant.read);
    add_prefixes(out.add_list(Field::write), grant.write);
    out.add({{Field::rate, grant.rate}, {Field::bytes_per_second, grant.bytes_per_second}});
}

}  // namespace

void encode_into(FieldWriter out, const KeyChange& change) {
    out.add({kChangeKeyOp, {Field::action, to_string(change.action)}, {Field::name, change.name}});
    if (change.grace_ms != 0) out.add(Field::grace_ms, change.grace_ms);
    if (change.life_ms) out.add(Field::expires_ms, *change.life_ms);
    if (has_grant(change.action)) add_grant(out, change.grant);
    if (change.replaces) out.add(Field::replaces, std::uint64_t{change.replaces.value});
    if (!change.key.empty()) out.add(Field::public_key, change.key);
}

void encode_into(FieldWriter out, const AccountChange& change) {
    out.add({kChangeKeyOp, {Field::action, to_string(change.action)}});
    if (!change.user.empty()) out.add(Field::name, change.user);
    if (!change.role.empty()) out.add(Field::role, change.role);
    if (!change.password_hash.empty()) out.add(Field::password_hash, change.password_hash);
    if (change.action == AccountAction::permit || change.action == AccountAction::forbid)
        out.add({{Field::key, Binary{change.permission.key}},
                 {Field::end, Binary{change.permission.range_end}},
                 {Field::access, to_string(change.permission.access)}});
    if (change.action == AccountAction::sign)
        out.add({{Field::node, std::uint64_t{change.signer.node.value}},
                 {Field::public_key, change.signer.key}});
}

}  // namespace raftbus::auth
