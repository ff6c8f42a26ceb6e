// SPDX-License-Identifier: MPL-2.0
#include "base/net/certificates.hpp"

#include <arpa/inet.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <memory>

#include "base/net/pem_file.hpp"
#include "base/net/tls_context.hpp"

namespace raftbus::net {
namespace {

template <class T, auto Free>
using Owned = std::unique_ptr<T, std::integral_constant<decltype(Free), Free>>;
using Certificate = Owned<X509, &X509_free>;
using PrivateKey = Owned<EVP_PKEY, &EVP_PKEY_free>;
using Buffer = Owned<BIO, &BIO_free>;

struct Extension {
    int kind;
    std::string value;  // In the syntax of OpenSSL's configuration files.
};

Buffer buffer_of(const std::string& text) {
    return Buffer(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

Certificate certificate_in(const std::string& text) {
    return Certificate(
        PEM_read_bio_X509(buffer_of(text).get(), nullptr, withhold_password, nullptr));
}

std::string text_in(const Buffer& buffer) {
    char* bytes = nullptr;
    const long size = BIO_get_mem_data(buffer.get(), &bytes);
    return {bytes, static_cast<std::size_t>(size)};
}

bool describe(X509* certificate, const std::string& name, std::chrono::seconds lifetime) {
    constexpr long kClockSkewSeconds = 3'600;
    constexpr int kSerialBits = 127;
    const Owned<BIGNUM, &BN_free> serial(BN_new());
    return X509_set_version(certificate, X509_VERSION_3) && serial &&
           BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
           BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate)) &&
           X509_gmtime_adj(X509_getm_notBefore(certificate), -kClockSkewSeconds) &&
           X509_gmtime_adj(X509_getm_notAfter(certificate), lifetime.count()) &&
           X509_NAME_add_entry_by_NID(
               X509_get_subject_name(certificate), NID_commonName, MBSTRING_UTF8,
               reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
}

bool extend(X509* certificate, X509* issuer, std::vector<Extension> extensions) {
    extensions.push_back({NID_subject_key_identifier, "hash"});
    extensions.push_back({NID_authority_key_identifier, "keyid"});
    X509V3_CTX context{};
    X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
    for (const auto& [kind, value] : extensions) {
        const Owned<X509_EXTENSION, &X509_EXTENSION_free> extension(
            X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
        if (!extension || !X509_add_ext(certificate, extension.get(), -1)) return false;
    }
    return true;
}

// Without an issuer, the certificate signs itself.
Result<Identity> make_identity(const std::string& name, std::chrono::seconds lifetime,
                               std::vector<Extension> extensions, X509* issuer, EVP_PKEY* signer) {
    const PrivateKey key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
    const Certificate owned(X509_new());
    X509* const made = owned.get();
    if (!issuer) issuer = made, signer = key.get();
    const Buffer certificate_text(BIO_new(BIO_s_mem())), key_text(BIO_new(BIO_s_mem()));
    if (key && made && describe(made, name, lifetime) && X509_set_pubkey(made, key.get()) &&
        X509_set_issuer_name(made, X509_get_subject_name(issuer)) &&
        extend(made, issuer, std::move(extensions)) && X509_sign(made, signer, EVP_sha256()) &&
        PEM_write_bio_X509(certificate_text.get(), made) &&
        PEM_write_bio_PrivateKey(key_text.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr))
        return Identity{text_in(certificate_text), text_in(key_text)};
    return Error{"the certificate cannot be made: " + tls_error_text()};
}

std::vector<Extension> extensions_of_leaf(const std::vector<std::string>& hosts,
                                          const char* usage) {
    std::vector<Extension> extensions{{NID_basic_constraints, "critical,CA:FALSE"},
                                      {NID_key_usage, "critical,digitalSignature"},
                                      {NID_ext_key_usage, usage}};
    std::string names;
    for (const std::string& host : hosts) {
        in6_addr address{};
        const bool numeric = inet_pton(AF_INET, host.c_str(), &address) == 1 ||
                             inet_pton(AF_INET6, host.c_str(), &address) == 1;
        names.append(names.empty() ? "" : ",").append(numeric ? "IP:" : "DNS:").append(host);
    }
    if (!hosts.empty()) extensions.push_back({NID_subject_alt_name, names});
    return extensions;
}

}  // namespace

Result<Identity> make_authority(std::chrono::seconds lifetime) {
    return make_identity("raftbus authority", lifetime,
                         {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                          {NID_key_usage, "critical,keyCertSign"}},
                         nullptr, nullptr);
}

Result<Identity> make_self_signed(const CertificateRequest& request) {
    return make_identity(request.name, request.lifetime,
                         extensions_of_leaf(request.hosts, "serverAuth,clientAuth"), nullptr,
                         nullptr);
}

bool has_expired(const std::string& certificate) {
    const Certificate parsed = certificate_in(certificate);
    return parsed && X509_cmp_current_time(X509_get0_notAfter(parsed.get())) < 0;
}

bool names_hosts(const std::string& certificate) {
    const Certificate parsed = certificate_in(certificate);
    return parsed && X509_get_ext_by_NID(parsed.get(), NID_subject_alt_name, -1) >= 0;
}

Result<Identity> issue_certificate(const Identity& authority, const CertificateRequest& request) {
    const Certificate issuer = certificate_in(authority.certificate);
    const PrivateKey signer(PEM_read_bio_PrivateKey(buffer_of(authority.key).get(), nullptr,
                                                    withhold_password, nullptr));
    if (!issuer || !signer || !X509_check_private_key(issuer.get(), signer.get()))
        return Error{"the authority's files are not a certificate and its unencrypted key: " +
                     tls_error_text()};
    const char* const usage = request.hosts.empty() ? "clientAuth" : "serverAuth";
    return make_identity(request.name, request.lifetime, extensions_of_leaf(request.hosts, usage),
                         issuer.get(), signer.get());
}

}  // namespace raftbus::net
