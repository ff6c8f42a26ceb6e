// SPDX-License-Identifier: MPL-2.0
#include "net/certificate_chain.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>

#include "messages/result.hpp"
#include "net/certificate_names.hpp"

namespace raftbus::net {
namespace {

// SSL_CTX_set_security_level(3) defines these numbers.
int security_bits_at(int level) {
    constexpr int kBits[] = {0, 80, 112, 128, 192, 256};
    return kBits[std::clamp(level, 0, 5)];
}

bool is_among(int nid, std::initializer_list<int> nids) {
    return std::ranges::count(nids, nid) > 0;
}

bool is_supported_key(const EVP_PKEY* key) {
    if (key == nullptr) return false;
    if (is_among(EVP_PKEY_get_base_id(key), {EVP_PKEY_RSA, EVP_PKEY_ED25519})) return true;
    std::array<char, 64> curve{};
    return EVP_PKEY_get_group_name(key, curve.data(), curve.size(), nullptr) == 1 &&
           is_among(OBJ_sn2nid(curve.data()),
                    {NID_secp224r1, NID_X9_62_prime256v1, NID_secp384r1, NID_secp521r1});
}

bool has_strong_signature(X509* certificate, int bits_min) {
    int digest = NID_undef, algorithm = NID_undef, bits = 0;
    return X509_get_signature_info(certificate, &digest, &algorithm, &bits, nullptr) == 1 &&
           bits >= bits_min &&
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

// Searches depth first for a chain from one certificate to a trusted one.
//
// Invariants: `chain_` begins with that certificate. Each further element is an authority that has
// signed the preceding one, and that permits all preceding ones.
class ChainSearch {
public:
    ChainSearch(X509_STORE_CTX* check, Purpose purpose)
        : check_(check),
          purpose_(purpose),
          bits_min_(security_bits_at(
              X509_VERIFY_PARAM_get_auth_level(X509_STORE_CTX_get0_param(check)))) {}

    int run() {
        X509* const leaf = X509_STORE_CTX_get0_cert(check_);
        if (const int fault = fault_of(leaf); fault != X509_V_OK) return fault;
        chain_.push_back(leaf);
        const Stack namesakes = trusted_with_name(X509_get_subject_name(leaf));
        for (int i = 0; i < sk_X509_num(namesakes.get()); ++i)
            if (is_in_chain(sk_X509_value(namesakes.get(), i))) return X509_V_OK;
        return complete_chain() ? X509_V_OK : fault_;
    }

private:
    using Stack = std::unique_ptr<STACK_OF(X509), void (*)(STACK_OF(X509)*)>;

    Stack trusted_with_name(const X509_NAME* name) const {
        return {X509_STORE_CTX_get1_certs(check_, name),
                [](STACK_OF(X509) * all) { sk_X509_pop_free(all, X509_free); }};
    }

    bool is_in_chain(const X509* certificate) const {
        return std::ranges::any_of(
            chain_, [&](const X509* link) { return X509_cmp(link, certificate) == 0; });
    }

    bool complete_chain() {
        CHECK(!chain_.empty());
        const Stack trusted = trusted_with_name(X509_get_issuer_name(chain_.back()));
        for (int i = 0; i < sk_X509_num(trusted.get()); ++i)
            if (can_follow(sk_X509_value(trusted.get(), i), true)) return true;
        const STACK_OF(X509)* const presented = X509_STORE_CTX_get0_untrusted(check_);
        for (int i = 0; i < sk_X509_num(presented); ++i) {
            X509* const issuer = sk_X509_value(presented, i);
            if (!can_follow(issuer, false)) continue;
            chain_.push_back(issuer);
            if (complete_chain()) return true;
            chain_.pop_back();
        }
        return false;
    }

    bool can_follow(X509* issuer, bool is_trusted) {
        X509* const last = chain_.back();
        if (signatures_left_ == 0 || is_in_chain(issuer) ||
            X509_NAME_cmp(X509_get_subject_name(issuer), X509_get_issuer_name(last)) != 0)
            return false;
        --signatures_left_;
        EVP_PKEY* const key = X509_get0_pubkey(issuer);
        if (!is_supported_key(key) || X509_verify(last, key) != 1) return false;
        const int fault = fault_of_issuer(issuer, is_trusted);
        if (fault != X509_V_OK) fault_ = fault;
        return fault == X509_V_OK;
    }

    // These rules apply to every certificate of a chain.
    int fault_of(X509* certificate) const {
        if ((X509_get_extension_flags(certificate) & EXFLAG_INVALID) != 0)
            return X509_V_ERR_INVALID_EXTENSION;
        if (has_unknown_critical_extension(certificate))
            return X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION;
        if (X509_cmp_current_time(X509_get0_notBefore(certificate)) >= 0)
            return X509_V_ERR_CERT_NOT_YET_VALID;
        if (X509_cmp_current_time(X509_get0_notAfter(certificate)) <= 0)
            return X509_V_ERR_CERT_HAS_EXPIRED;
        const EVP_PKEY* const key = X509_get0_pubkey(certificate);
        if (!is_supported_key(key)) return X509_V_ERR_UNSUPPORTED_SIGNATURE_ALGORITHM;
        if (EVP_PKEY_get_security_bits(key) < bits_min_)
            return chain_.empty() ? X509_V_ERR_EE_KEY_TOO_SMALL : X509_V_ERR_CA_KEY_TOO_SMALL;
        return allows_purpose(certificate, purpose_) ? X509_V_OK : X509_V_ERR_INVALID_PURPOSE;
    }

    int fault_of_issuer(X509* issuer, bool is_trusted) const {
        if (const int fault = fault_of(issuer); fault != X509_V_OK) return fault;
        if (!has_strong_signature(chain_.back(), bits_min_)) return X509_V_ERR_CA_MD_TOO_WEAK;
        // A certificate of version 1 has no extension that could mark it as an authority.
        const std::uint32_t marks = is_trusted ? EXFLAG_CA | EXFLAG_V1 : EXFLAG_CA;
        if ((X509_get_extension_flags(issuer) & marks) == 0) return X509_V_ERR_INVALID_CA;
        if ((X509_get_key_usage(issuer) & KU_KEY_CERT_SIGN) == 0)
            return X509_V_ERR_KEYUSAGE_NO_CERTSIGN;
        const int use = purpose_ == Purpose::server ? X509_TRUST_SSL_SERVER : X509_TRUST_SSL_CLIENT;
        if (X509_check_trust(issuer, use, 0) == X509_TRUST_REJECTED)
            return X509_V_ERR_CERT_REJECTED;
        const long intermediates_max = X509_get_pathlen(issuer);
        if (intermediates_max >= 0 && std::ssize(chain_) - 1 > intermediates_max)
            return X509_V_ERR_PATH_LENGTH_EXCEEDED;
        return violation_of_name_constraints(issuer);
    }

    int violation_of_name_constraints(const X509* issuer) const {
        const std::unique_ptr<NAME_CONSTRAINTS, decltype(&NAME_CONSTRAINTS_free)> constraints(
            static_cast<NAME_CONSTRAINTS*>(
                X509_get_ext_d2i(issuer, NID_name_constraints, nullptr, nullptr)),
            NAME_CONSTRAINTS_free);
        if (!constraints) return X509_V_OK;
        for (X509* const link : chain_)
            if (const int fault = NAME_CONSTRAINTS_check(link, constraints.get());
                fault != X509_V_OK)
                return fault;
        return X509_V_OK;
    }

    X509_STORE_CTX* const check_;
    const Purpose purpose_;
    const int bits_min_;
    std::vector<X509*> chain_;
    int signatures_left_ = 32;  // This budget bounds the time and the depth of the search.
    int fault_ = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;  // Why the last issuer was unfit.
};

}  // namespace

// Without the extension, OpenSSL reports all usages.
bool allows_purpose(X509* certificate, Purpose purpose) {
    const std::uint32_t wanted = purpose == Purpose::server ? XKU_SSL_SERVER : XKU_SSL_CLIENT;
    return (X509_get_extended_key_usage(certificate) & (wanted | XKU_ANYEKU)) != 0;
}

int verify_chain(X509_STORE_CTX* check, Purpose purpose) {
    return ChainSearch(check, purpose).run();
}

std::vector<std::string> weak_keys_in(const std::string& path, int security_level) {
    pem_password_cb* const refuse_password = [](char*, int, int, void*) { return 0; };
    const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(path.c_str(), "r"), BIO_free);
    std::vector<std::string> weak;
    while (file) {
        const std::unique_ptr<X509, decltype(&X509_free)> certificate(
            PEM_read_bio_X509(file.get(), nullptr, refuse_password, nullptr), X509_free);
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
