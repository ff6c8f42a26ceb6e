// SPDX-License-Identifier: MPL-2.0
// store_ops: the requests that work on the store itself: keys, ranges, leases, quotas, settings.
//
// Owns: which fields each of these ops has, and which may go together. Every function returns what
// it finds, and leaves errors in the fields' failure(). Must not know: the ops on the cluster.
#pragma once

#include "messages/protocol/codec.hpp"
#include "messages/protocol/fields.hpp"

namespace raftbus::client {

class StoreOps {
public:
    // `fields` were found in `body`. `request`: the fields of the TXN that this is a step of.
    StoreOps(std::string_view body, Fields& fields, const Limits& limits, Fields* request = nullptr)
        : body_(body), fields_(fields), limits_(limits), request_(request ? *request : fields) {}

    // nullopt: it is not one of these ops.
    std::optional<Operation> read(std::string_view op);
    TxnParts txn_parts();
    std::vector<std::uint64_t> renewed();

protected:
    std::uint64_t limit(std::uint64_t otherwise);
    bool flag(Field field) { return fields_.has(field) && fields_.boolean(field).value_or(false); }
    // A number from 1 and below 2^53.
    std::optional<std::uint64_t> positive(Field field);
    void bad(std::string message) { fields_.fail(ErrorCode::bad_request, std::move(message)); }
    void missing(std::string_view op, std::string_view what);

    std::string_view body_;
    Fields& fields_;
    const Limits& limits_;

private:
    std::optional<Operation> read_step(std::string_view op);
    Set set();
    Operation erase();
    Get get(std::string_view op);
    Get get_with_ttl();
    Scan scan(std::string_view op);
    Txn txn();
    GrantLease grant();
    Renew renew();
    SetQuota quota();
    Configure configure();

    std::string_view key(std::string_view op);
    std::string_view value(std::string_view op);
    KeySpan span(std::string_view op);
    std::uint64_t needed(std::string_view op, Field field);
    std::uint64_t lease_of_set();
    bool previous();
    Condition condition();
    Consistency consistency();

    Fields& request_;
};

// True if a cluster before kKnowsLeases can carry it out.
bool is_plain(const Operation& operation);

}  // namespace raftbus::client
