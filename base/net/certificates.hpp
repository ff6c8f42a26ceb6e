// SPDX-License-Identifier: MPL-2.0
// certificates: issues TLS certificates, with keys on the curve P-256.
//
// Must not know: files.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "base/result.hpp"

namespace raftbus::net {

// A certificate and its private key, both in PEM format.
struct Identity {
    std::string certificate, key;
};

struct CertificateRequest {
    std::string name;  // The common name.
    // The names and IP addresses of a server. Without any, the certificate is for a client.
    std::vector<std::string> hosts;
    std::chrono::seconds lifetime;
};

Result<Identity> make_authority(std::chrono::seconds lifetime);
Result<Identity> issue_certificate(const Identity& authority, const CertificateRequest& request);
// Returns a certificate for both servers and clients that has signed itself.
Result<Identity> make_self_signed(const CertificateRequest& request);
// Returns false unless the text is a certificate whose validity has ended.
bool has_expired(const std::string& certificate);
// True if the text is a certificate that lists the hosts of a server.
bool names_hosts(const std::string& certificate);

}  // namespace raftbus::net
