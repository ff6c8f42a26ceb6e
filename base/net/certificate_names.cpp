// SPDX-License-Identifier: MPL-2.0
#include "base/net/certificate_names.hpp"

#include <arpa/inet.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>

namespace raftbus::net {

namespace {

std::string lower_case_of(std::string_view name) {
    std::string lower(name);
    for (char& letter : lower)
        if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
    return lower;
}

}  // namespace

// A final dot stays. Such a name escapes name constraints, so it must not match a host either.
std::string domain_in(const GENERAL_NAME& name) {
    return lower_case_of({reinterpret_cast<const char*>(ASN1_STRING_get0_data(name.d.dNSName)),
                          static_cast<std::size_t>(ASN1_STRING_length(name.d.dNSName))});
}

AlternativeNames alternative_names_in(const X509* certificate) {
    const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> all(
        static_cast<GENERAL_NAMES*>(
            X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
        GENERAL_NAMES_free);
    AlternativeNames names;
    for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
        const GENERAL_NAME* const name = sk_GENERAL_NAME_value(all.get(), i);
        if (name->type == GEN_IPADD) names.has_addresses = true;
        if (name->type != GEN_DNS) continue;
        names.domains.push_back(domain_in(*name));
    }
    return names;
}

std::vector<std::string> common_names_in(const X509* certificate) {
    const X509_NAME* const subject = X509_get_subject_name(certificate);
    std::vector<std::string> names;
    for (int position = X509_NAME_get_index_by_NID(subject, NID_commonName, -1); position >= 0;
         position = X509_NAME_get_index_by_NID(subject, NID_commonName, position)) {
        unsigned char* text = nullptr;
        const int size = ASN1_STRING_to_UTF8(
            &text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, position)));
        names.emplace_back(text, text + std::max(size, 0));
        OPENSSL_free(text);
    }
    return names;
}

std::string subject_of(const X509* certificate) {
    std::array<char, 256> text{};
    X509_NAME_oneline(X509_get_subject_name(certificate), text.data(), text.size());
    return text.data();
}

bool is_valid_for(X509* certificate, const std::string& host) {
    if (const std::string address = numeric_address_of(host); !address.empty())
        return X509_check_ip_asc(certificate, address.c_str(), 0) == 1;
    const std::string name = canonical_domain(host);
    if (name.empty() || name.starts_with('.')) return false;
    const std::size_t dot = name.find('.');
    const AlternativeNames names = alternative_names_in(certificate);
    return std::ranges::any_of(names.domains, [&](const std::string& domain) {
        return domain == name || (dot != std::string::npos && domain == "*" + name.substr(dot));
    });
}

std::string numeric_address_of(const std::string& host) {
    const std::size_t begin = host.starts_with('[') ? 1 : 0;
    const std::string text = host.substr(begin, host.find_first_of("%]") - begin);
    in6_addr parsed{};
    const bool is_numeric = ::inet_pton(AF_INET, text.c_str(), &parsed) == 1 ||
                            ::inet_pton(AF_INET6, text.c_str(), &parsed) == 1;
    return is_numeric ? text : std::string();
}

std::string canonical_domain(std::string_view name) {
    if (name.ends_with('.')) name.remove_suffix(1);
    return lower_case_of(name);
}

}  // namespace raftbus::net
