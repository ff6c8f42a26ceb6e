// SPDX-License-Identifier: MPL-2.0
// request_encoding: turns the struct of an operation into a NativeRequest.
//
// Owns: which fields an operation has on the wire, for all senders in C++. It omits options that
// are not set, so a request has no field that its sender has not asked for. Must not know: which
// values a node accepts, or the fields of one attempt, such as `id`, `timeout_ms` and `session`.
#pragma once

#include <span>

#include "messages/protocol/native_request.hpp"
#include "messages/protocol/operations.hpp"

namespace raftbus::client {

// A decoded Get or Renew only points to its packed list, so senders use these three structs.
struct GetMany {
    std::span<const std::string_view> keys = required_field<std::span<const std::string_view>>();
    Get options{.key = {}};  // Its key is ignored.
};
struct RenewOne {
    std::uint64_t lease = required_field<std::uint64_t>();
};
struct RenewMany {
    std::span<const std::uint64_t> leases = required_field<std::span<const std::uint64_t>>();
    bool with_version = false;  // See Renew.
};

// Writes a transaction, which may be a step of another one. Each list may be begun once, and ends
// when the next one begins.
class TxnWriter {
public:
    explicit TxnWriter(FieldWriter out) : out_(out) { out_.add(Field::op, kInfo<Txn>.name); }

    ListWriter conditions() { return out_.add_list(Field::if_); }
    ListWriter then() { return out_.add_list(Field::then); }
    ListWriter otherwise() { return out_.add_list(Field::else_); }

private:
    FieldWriter out_;
};

// An operation without fields needs no function of its own.
template <class T>
    requires std::is_empty_v<T>
void encode_into(FieldWriter out, const T& /*operation*/) {
    out.add(Field::op, kInfo<T>.name);
}

void encode_into(FieldWriter out, const Set& set);
void encode_into(FieldWriter out, const Get& get);
void encode_into(FieldWriter out, const GetMany& get);
void encode_into(FieldWriter out, const Delete& erase);
void encode_into(FieldWriter out, const DeleteRange& erase);
void encode_into(FieldWriter out, const Increment& increment);
void encode_into(FieldWriter out, const Append& append);
void encode_into(FieldWriter out, const Scan& scan);
void encode_into(FieldWriter out, const Count& count);
void encode_into(FieldWriter out, const History& history);
void encode_into(FieldWriter out, const TxnCondition& condition);
void encode_into(FieldWriter out, const OpenSession& session);
void encode_into(FieldWriter out, const GrantLease& grant);
void encode_into(FieldWriter out, const RenewOne& renew);
void encode_into(FieldWriter out, const RenewMany& renew);
void encode_into(FieldWriter out, const Revoke& revoke);
void encode_into(FieldWriter out, const ListLeases& list);
void encode_into(FieldWriter out, const Compact& compact);
void encode_into(FieldWriter out, const SetQuota& quota);
void encode_into(FieldWriter out, const Configure& setting);
void encode_into(FieldWriter out, const Watch& watch);
void encode_into(FieldWriter out, const KeepAlive& sign);
void encode_into(FieldWriter out, const ApplyToMachine& apply);
void encode_into(FieldWriter out, const QueryMachine& query);
void encode_into(FieldWriter out, const LoadMachine& piece);
void encode_into(FieldWriter out, const Keys& keys);
void encode_into(FieldWriter out, const Audit& audit);
void encode_into(FieldWriter out, const Log& log);
void encode_into(FieldWriter out, const Elect& elect);
void encode_into(FieldWriter out, const Add& add);
void encode_into(FieldWriter out, const Remove& remove);
void encode_into(FieldWriter out, const Promote& promote);
void encode_into(FieldWriter out, const Demote& demote);
void encode_into(FieldWriter out, const Update& update);
void encode_into(FieldWriter out, const Incarnate& incarnate);
void encode_into(FieldWriter out, const Backup& backup);

}  // namespace raftbus::client
