// SPDX-License-Identifier: MPL-2.0
// listen_url: one address of the etcd port, and what the port serves there.
#pragma once

#include "etcd/api/url.hpp"

namespace raftbus::etcd {

// Pages are the probes, /version and /metrics.
enum class Offer : std::uint8_t { everything, grpc_and_pages, pages };

struct ListenUrl {
    Url url;
    Offer offer = Offer::everything;
    bool also_plain = false;  // The address of this TLS URL is also listed without TLS.
};

}  // namespace raftbus::etcd
