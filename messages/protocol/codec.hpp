// SPDX-License-Identifier: MPL-2.0
// codec: decodes a client's frame into a request.
//
// Owns: which fields each op has, their types and limits, and the words that tell a client what is
// wrong. A valid request costs no allocation, an invalid one a bounded amount of memory. Must not
// know: what becomes of the request.
#pragma once

#include <cstdint>
#include <string_view>
#include <variant>

#include "messages/protocol/client_name.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::client {

struct Limits {
    std::uint64_t key_bytes_max = 4 << 10;
    std::uint64_t value_bytes_max = 1 << 20;
    bool leases = false;        // the cluster runs with leader leases
    bool key_versions = false;  // The cluster's setting key-versions is on.
    std::uint64_t txn_parts_max = kTxnPartsMax;
    bool machine = false;  // The program has a user's machine.
};

struct Decoded {
    std::string_view id;  // the msgpack bytes of the request's `id`; empty: there is none
    std::variant<Request, Failure> outcome;
    ClientName sender = {};  // Even an invalid request can name its client.
};

// Safe for any bytes. The result points into `body`.
Decoded decode_request(std::string_view body, const Limits& limits);

// The parts of a request that was decoded under these limits; they point into it.
std::vector<std::string_view> read_keys(const Get& get);
std::vector<std::uint64_t> read_renewal(const Renew& renew);
auth::KeyChange read_change(const ChangeKey& change, const Limits& limits);

// What to tell a client whose message had no empty frame, or no body after it.
Failure not_whole(ClientFault fault);

}  // namespace raftbus::client
