// SPDX-License-Identifier: MPL-2.0
// certificate_chain: adapts OpenSSL's verification to the rules of Go's crypto/x509, which etcd
// applies.
//
// Only the extended key usage restricts a purpose. An issuer is found by its name and signature,
// whatever its key id or serial number. OpenSSL's security level stays in force. Must not know:
// hosts, or revocations.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <string>
#include <vector>

namespace raftbus::net {

enum class Purpose : std::uint8_t { server, client };

bool allows_purpose(X509* certificate, Purpose purpose);

// Call it for the store of every check.
void find_issuers_by_signature(X509_STORE* store);

struct ChainVerdict {
    int fault = 0;  // OpenSSL's code for the reason to refuse the certificate, or X509_V_OK.
    bool only_go_objects = false;  // The chain is trusted, and allows the purpose.
};
ChainVerdict verify_chain(X509_STORE_CTX* check, Purpose purpose);

// Describes each current certificate of the PEM file whose key is too weak for the security level.
std::vector<std::string> weak_keys_in(const std::string& path, int security_level);

}  // namespace raftbus::net
