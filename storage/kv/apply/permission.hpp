// SPDX-License-Identifier: MPL-2.0
// permission: whether a command's author may do what it says, at its place in the log.
//
// The gate has asked the same of the request (messages/auth/gate.hpp), but with the keyring of a
// node that may have lagged. Must not know: what the command would find.
#pragma once

#include "messages/auth/keyring.hpp"
#include "storage/commands/actions.hpp"
#include "storage/kv/metadata/parts.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

// Nullopt: it may. `caller` is the command's author, as the keyring knows it.
std::optional<Denied> denial(const Command& command, const commands::Action& action,
                             auth::Caller caller, const KvParts& parts);

// For Lease::usable_by(): a name uses only its own leases, unless it is an admin's.
std::uint32_t lease_user(auth::Caller caller, const auth::Keyring& keyring);
// Returns Lease::owner for a lease that the caller creates.
std::uint32_t lease_owner(auth::Caller caller, const auth::Keyring& keyring);

// Returns true if the caller, who must have a name, has that access to every key of the lease.
bool permits_keys(const Leases::Lease& lease, auth::Access access, auth::Caller caller,
                  const auth::Keyring& keyring, Work& work);

}  // namespace raftbus
