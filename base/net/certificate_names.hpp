// SPDX-License-Identifier: MPL-2.0
// certificate_names: the names in a certificate, and the hosts that they match.
//
// As in Go, only the alternative names count for a host, and a wildcard must be a whole label.
#pragma once

#include <openssl/x509v3.h>

#include <string>
#include <string_view>
#include <vector>

namespace raftbus::net {

struct AlternativeNames {
    std::vector<std::string> domains;  // They are in lower case, and may begin with "*.".
    bool has_addresses = false;
};

// Returns a name of the type GEN_DNS in lower case.
std::string domain_in(const GENERAL_NAME& name);
AlternativeNames alternative_names_in(const X509* certificate);
// Returns them in the order of the subject. Go uses the last one.
std::vector<std::string> common_names_in(const X509* certificate);
// Returns the subject in printable ASCII.
std::string subject_of(const X509* certificate);

// `host` is a name or a numeric address, which may have brackets.
bool is_valid_for(X509* certificate, const std::string& host);
// Returns the address without its brackets and zone, or the empty string if the host is a name.
std::string numeric_address_of(const std::string& host);
// Returns the name in lower case, and without a final dot.
std::string canonical_domain(std::string_view name);

}  // namespace raftbus::net
