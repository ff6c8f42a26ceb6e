// SPDX-License-Identifier: MPL-2.0
// listen_url: one address of the etcd port, and what the port serves there.
#pragma once

#include "etcd/api/url.hpp"

namespace raftbus::etcd {

// Pages are the probes, /version and /metrics.
enum class Offer : std::uint8_t {
    everything,
    grpc_and_pages,
    grpc,
    json_and_pages,
    pages,
    metrics,  // The pages, but a certificate counts only from a host that it names.
};

constexpr bool has_grpc(Offer offer) {
    return offer == Offer::everything || offer == Offer::grpc_and_pages || offer == Offer::grpc;
}
constexpr bool has_json(Offer offer) {
    return offer == Offer::everything || offer == Offer::json_and_pages;
}
// Returns the flag of etcd that lists such URLs.
constexpr std::string_view flag_of(Offer offer) {
    if (offer == Offer::metrics) return "--listen-metrics-urls";
    return has_grpc(offer) ? "--listen-client-urls" : "--listen-client-http-urls";
}

struct ListenUrl {
    Url url;
    Offer offer = Offer::everything;
    bool also_plain = false;  // The address of this TLS URL is also listed without TLS.
};

}  // namespace raftbus::etcd
