// SPDX-License-Identifier: MPL-2.0
// wire: the public types, and the fields of requests and replies (docs/reference/protocol.md).
//
// Owns: how replies are read into these types. Must not know: sockets, retries.
#pragma once

#include <optional>

#include "clients/cpp/core/body.hpp"
#include "raftbus/client.hpp"

namespace raftbus::v1::detail {

inline Value blob(std::string_view bytes) {
    return Blob{std::string(bytes)};
}

// From 0 to a year, so that no sum of times overflows.
Duration bounded(Milliseconds time);

client::Consistency on_wire(Consistency consistency);
// A negative time becomes a number that every node refuses.
std::uint64_t on_wire(Milliseconds time);
// These two results point into the arguments.
client::KeySpan on_wire(const KeyRange& keys);
client::Set set_of(std::string_view key, std::string_view value, std::optional<Milliseconds> ttl,
                   LeaseId lease);

// Returns the least key above the range, or nullopt if the range includes the last key.
std::optional<std::string> end_of(const KeyRange& keys);
// Returns the fields `start`, and `end` or `no_end`.
Value::Map bound_fields(const KeyRange& keys);
// Begins a request that a user of the C functions completes. A prefix becomes the field `prefix`,
// which all cluster versions accept.
Value::Map range_request(std::string_view op, const KeyRange& keys);

Revision read_revision(const Reply& reply);
Deleted read_deleted(const Reply& reply);
DeletedKeys read_deleted_keys(const Reply& reply);
Written read_written(std::string_view key, const Reply& reply);
Incremented read_incremented(const Reply& reply);
Appended read_appended(const Reply& reply);
MachineResult read_machine_result(const Reply& reply);
Counted read_counted(const Reply& reply);
std::optional<KeyValue> read_item(std::string_view key, const Reply& reply);
std::optional<VersionedKey> read_versioned(std::string_view key, const Reply& reply);
std::optional<Lifetime> read_lifetime(const Reply& reply);
Page read_page(const Reply& reply);
Change read_change(const Reply& reply);
History read_history(const Reply& reply);
LeaseList read_leases(const Reply& reply);
std::vector<LeaseId> read_gone_leases(const Reply& reply);
TxnResult read_txn(const Txn& txn, const Reply& reply);
VersionedWritten read_versioned_written(std::string_view key, const Reply& reply);
VersionedPage read_versioned_page(const Reply& reply);
VersionedChange read_versioned_change(const Reply& reply);
HistoryPage read_history_page(const Reply& reply);
// `request` is the TXN that the reply answers.
ExtendedTxnResult read_extended_txn(const Value& request, const Reply& reply);

struct LeaseKeysPage {
    std::vector<std::string> keys;
    bool more = false;
};
LeaseKeysPage read_lease_keys(const Reply& reply);

}  // namespace raftbus::v1::detail
