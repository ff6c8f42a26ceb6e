// SPDX-License-Identifier: MPL-2.0
// certificate_chain: verifies a certificate by the rules of Go's crypto/x509, which etcd applies.
//
// They differ from OpenSSL's rules in two ways. Only the extended key usage restricts a purpose.
// Every authority with the issuer's name is tried, whatever its key id or serial number. Unlike Go,
// this module also enforces OpenSSL's security level. Must not know: hosts, or revocations.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <string>
#include <vector>

namespace raftbus::net {

enum class Purpose : std::uint8_t { server, client };

bool allows_purpose(X509* certificate, Purpose purpose);

// Returns X509_V_OK if a chain leads from the certificate of `check` to one that its store trusts,
// and otherwise OpenSSL's code for the reason.
int verify_chain(X509_STORE_CTX* check, Purpose purpose);

// Describes each current certificate of the PEM file whose key is too weak for the security level.
std::vector<std::string> weak_keys_in(const std::string& path, int security_level);

}  // namespace raftbus::net
