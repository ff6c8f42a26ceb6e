// SPDX-License-Identifier: MPL-2.0
#include "base/net/certificate_chain.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>

#include "base/net/certificate_names.hpp"
#include "base/net/pem_file.hpp"

namespace raftbus::net {
namespace {

// SSL_CTX_set_security_level(3) defines these numbers.
int security_bits_at(int level) {
    constexpr int kBits[] = {0, 80, 112, 128, 192, 256};
    return kBits[std::clamp(level, 0, 5)];
}

bool is_among(int nid, std::initializer_list<int> nids) {
    return std::ranges::contains(nids, nid);
}

bool is_supported_key(const EVP_PKEY* key) {
    if (key == nullptr) return false;
    if (is_among(EVP_PKEY_get_base_id(key), {EVP_PKEY_RSA, EVP_PKEY_ED25519})) return true;
    std::array<char, 64> curve{};
    return EVP_PKEY_get_group_name(key, curve.data(), curve.size(), nullptr) == 1 &&
           is_among(OBJ_sn2nid(curve.data()),
                    {NID_secp224r1, NID_X9_62_prime256v1, NID_secp384r1, NID_secp521r1});
}

bool has_supported_signature(X509* certificate) {
    int digest = NID_undef, algorithm = NID_undef;
    return X509_get_signature_info(certificate, &digest, &algorithm, nullptr, nullptr) == 1 &&
           (algorithm == NID_ED25519 || is_among(digest, {NID_sha256, NID_sha384, NID_sha512}));
}

bool has_unknown_critical_extension(const X509* certificate) {
    for (int i = 0; i < X509_get_ext_count(certificate); ++i) {
        X509_EXTENSION* const extension = X509_get_ext(certificate, i);
        if (X509_EXTENSION_get_critical(extension) == 1 &&
            !is_among(
                OBJ_obj2nid(X509_EXTENSION_get_object(extension)),
                {NID_basic_constraints, NID_key_usage, NID_ext_key_usage, NID_subject_alt_name,
                 NID_name_constraints, NID_crl_distribution_points, NID_certificate_policies,
                 NID_policy_constraints, NID_policy_mappings, NID_inhibit_any_policy}))
            return true;
    }
    return false;
}

// OpenSSL compares a wildcard with the excluded names as text, although *.example.com covers
// db.example.com.
bool has_wildcard_for_excluded_name(const X509* leaf, const X509* authority) {
    const std::unique_ptr<NAME_CONSTRAINTS, decltype(&NAME_CONSTRAINTS_free)> constraints(
        static_cast<NAME_CONSTRAINTS*>(
            X509_get_ext_d2i(authority, NID_name_constraints, nullptr, nullptr)),
        NAME_CONSTRAINTS_free);
    if (!constraints) return false;
    const std::vector<std::string> domains = alternative_names_in(leaf).domains;
    for (int i = 0; i < sk_GENERAL_SUBTREE_num(constraints->excludedSubtrees); ++i) {
        const GENERAL_NAME& name =
            *sk_GENERAL_SUBTREE_value(constraints->excludedSubtrees, i)->base;
        if (name.type != GEN_DNS) continue;
        const std::string excluded = domain_in(name);
        const std::size_t dot = excluded.find('.');
        if (dot != std::string::npos && std::ranges::contains(domains, "*" + excluded.substr(dot)))
            return true;
    }
    return false;
}

// Applies the rules that Go has beyond those of OpenSSL. The chain ends with its trusted link.
ChainVerdict judge_as_go(const std::vector<X509*>& chain, Purpose purpose) {
    for (X509* const link : chain)
        if (!allows_purpose(link, purpose)) return {X509_V_ERR_INVALID_PURPOSE};
    for (X509* const link : chain) {
        if (has_unknown_critical_extension(link))
            return {X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION, true};
        if (!is_supported_key(X509_get0_pubkey(link)) ||
            (link != chain.back() && !has_supported_signature(link)))
            return {X509_V_ERR_UNSUPPORTED_SIGNATURE_ALGORITHM, true};
        if (link != chain.front() &&
            (X509_get_extension_flags(link) & (EXFLAG_CA | EXFLAG_V1)) == 0)
            return {X509_V_ERR_INVALID_CA, true};
        if (link != chain.front() && has_wildcard_for_excluded_name(chain.front(), link))
            return {X509_V_ERR_EXCLUDED_VIOLATION};
    }
    return {X509_V_OK};
}

// OpenSSL takes a certificate for self-signed if it has its authority's subject and no key id.
// Returns true if a trusted authority without name constraints has in fact signed it.
bool is_signed_by_trusted_namesake(X509_STORE_CTX* check, Purpose purpose) {
    X509* const leaf = X509_STORE_CTX_get0_cert(check);
    X509* found = nullptr;
    if (X509_STORE_CTX_get1_issuer(&found, check, leaf) != 1) return false;
    const std::unique_ptr<X509, decltype(&X509_free)> issuer(found, X509_free);
    const X509_VERIFY_PARAM* const rules = X509_STORE_CTX_get0_param(check);
    const auto is_current_and_strong = [&](const X509* link) {
        // The result is 0 for a time that cannot be compared.
        return X509_cmp_current_time(X509_get0_notBefore(link)) < 0 &&
               X509_cmp_current_time(X509_get0_notAfter(link)) > 0 &&
               EVP_PKEY_get_security_bits(X509_get0_pubkey(link)) >=
                   security_bits_at(X509_VERIFY_PARAM_get_auth_level(rules));
    };
    return X509_verify(leaf, X509_get0_pubkey(found)) == 1 && X509_check_ca(found) != 0 &&
           X509_get_ext_by_NID(found, NID_name_constraints, -1) < 0 &&
           is_current_and_strong(leaf) && is_current_and_strong(found) &&
           judge_as_go({leaf, found}, purpose).fault == X509_V_OK;
}

}  // namespace

// Without the extension, OpenSSL reports all usages.
bool allows_purpose(X509* certificate, Purpose purpose) {
    const std::uint32_t wanted = purpose == Purpose::server ? XKU_SSL_SERVER : XKU_SSL_CLIENT;
    return (X509_get_extended_key_usage(certificate) & (wanted | XKU_ANYEKU)) != 0;
}

void find_issuers_by_signature(X509_STORE* store) {
    X509_STORE_set_check_issued(store, [](X509_STORE_CTX*, X509* subject, X509* issuer) -> int {
        return X509_NAME_cmp(X509_get_issuer_name(subject), X509_get_subject_name(issuer)) == 0 &&
               X509_verify(subject, X509_get0_pubkey(issuer)) == 1;
    });
}

ChainVerdict verify_chain(X509_STORE_CTX* check, Purpose purpose) {
    constexpr int kPresentedMax = 16;  // It bounds the signatures that a stranger can have checked.
    if (sk_X509_num(X509_STORE_CTX_get0_untrusted(check)) > kPresentedMax)
        return {X509_V_ERR_CERT_CHAIN_TOO_LONG};
    X509_VERIFY_PARAM* const rules = X509_STORE_CTX_get0_param(check);
    X509_VERIFY_PARAM_set_purpose(rules, X509_PURPOSE_ANY);
    // Name constraints then ignore the common name.
    X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    // An authority may require that the certificates below it have some policy.
    X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_POLICY_CHECK);
    if (X509_VERIFY_PARAM_add0_policy(rules, OBJ_nid2obj(NID_any_policy)) != 1)
        return {X509_V_ERR_OUT_OF_MEM};
    if (X509_verify_cert(check) != 1) {
        const int fault = X509_STORE_CTX_get_error(check);
        if (fault == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT &&
            is_signed_by_trusted_namesake(check, purpose))
            return {X509_V_OK};
        return {fault == X509_V_OK ? X509_V_ERR_UNSPECIFIED : fault};
    }
    const STACK_OF(X509)* const verified = X509_STORE_CTX_get0_chain(check);
    std::vector<X509*> chain;
    for (int i = 0; i < sk_X509_num(verified); ++i) chain.push_back(sk_X509_value(verified, i));
    return judge_as_go(chain, purpose);
}

std::vector<std::string> weak_keys_in(const std::string& path, int security_level) {
    const PemText file = read_pem_text(path);
    std::vector<std::string> weak;
    for (;;) {
        const std::unique_ptr<X509, decltype(&X509_free)> certificate(
            PEM_read_bio_X509(file.get(), nullptr, withhold_password, nullptr), X509_free);
        if (!certificate) break;
        const EVP_PKEY* const key = X509_get0_pubkey(certificate.get());
        if (key == nullptr || EVP_PKEY_get_security_bits(key) >= security_bits_at(security_level) ||
            X509_cmp_current_time(X509_get0_notAfter(certificate.get())) < 0)
            continue;
        weak.push_back("the certificate " + subject_of(certificate.get()) + " in " + path +
                       " has a weak key (" + EVP_PKEY_get0_type_name(key) + " with " +
                       std::to_string(EVP_PKEY_get_bits(key)) + " bits)");
    }
    ERR_clear_error();
    return weak;
}

}  // namespace raftbus::net
