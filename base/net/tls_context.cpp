// SPDX-License-Identifier: MPL-2.0
#include "base/net/tls_context.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <tuple>
#include <utility>

#include "base/net/certificate_chain.hpp"
#include "base/net/certificate_names.hpp"
#include "base/net/pem_file.hpp"

namespace raftbus::net {
namespace {

// Returns the beginning of a regular file, which is enough to notice a change.
std::string beginning_of(const std::string& path) {
    std::error_code error;
    if (!std::filesystem::is_regular_file(path, error)) return {};
    std::string bytes(std::min<std::uintmax_t>(std::filesystem::file_size(path, error), 1 << 20),
                      '\0');
    std::ifstream file(path, std::ios::binary);
    bytes.resize(static_cast<std::size_t>(file.read(bytes.data(), std::ssize(bytes)).gcount()));
    return bytes;
}

// A proxy offers both protocols, and can pass gRPC on only by HTTP/2. That protocol prohibits
// cipher suites without authenticated encryption.
template <bool PrefersHttp2>
int select_protocol(SSL* connection, const unsigned char** chosen, unsigned char* size,
                    const unsigned char* offered, unsigned offered_size, void*) {
    static constexpr unsigned char kHttp1First[] = "\x08http/1.1\x02h2",
                                   kHttp2First[] = "\x02h2\x08http/1.1";
    const SSL_CIPHER* const cipher = SSL_get_pending_cipher(connection);
    const bool http2_first = PrefersHttp2 && cipher != nullptr && SSL_CIPHER_is_aead(cipher) == 1;
    const int result = SSL_select_next_proto(const_cast<unsigned char**>(chosen), size,
                                             http2_first ? kHttp2First : kHttp1First,
                                             sizeof kHttp1First - 1, offered, offered_size);
    return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

// The relay decides after the handshake whether it serves the protocol.
int select_first_protocol(SSL*, const unsigned char** chosen, unsigned char* size,
                          const unsigned char* offered, unsigned offered_size, void*) {
    if (offered_size == 0 || offered[0] >= offered_size) return SSL_TLSEXT_ERR_NOACK;
    *size = offered[0];
    *chosen = offered + 1;
    return SSL_TLSEXT_ERR_OK;
}

// Compares a server's certificate with the host that expect_host() has stored.
int mismatch_of_host(X509_STORE_CTX* check) {
    X509* const certificate = X509_STORE_CTX_get0_cert(check);
    X509_VERIFY_PARAM* const expected = X509_STORE_CTX_get0_param(check);
    if (const char* const name = X509_VERIFY_PARAM_get0_host(expected, 0))
        return is_valid_for(certificate, name) ? X509_V_OK : X509_V_ERR_HOSTNAME_MISMATCH;
    char* const address = X509_VERIFY_PARAM_get1_ip_asc(expected);
    const bool matches = address != nullptr && is_valid_for(certificate, address);
    OPENSSL_free(address);
    return matches ? X509_V_OK : X509_V_ERR_IP_ADDRESS_MISMATCH;
}

bool is_allowed(X509* certificate, const TlsPolicy& policy) {
    const auto names_it = [&](const std::string& host) { return is_valid_for(certificate, host); };
    const std::vector<std::string> names = common_names_in(certificate);
    return (policy.common_names.empty() ||
            (!names.empty() && std::ranges::contains(policy.common_names, names.back()))) &&
           (policy.hosts.empty() || std::ranges::any_of(policy.hosts, names_it));
}

// Names of TLS 1.3 are accepted and have no effect, as in etcd.
Status restrict_ciphers(SSL_CTX* context, const TlsPolicy& policy) {
    std::string list;
    for (std::string name : policy.cipher_suites) {
        if (name.ends_with("_POLY1305")) name += "_SHA256";  // Go also has these shorter names.
        const std::string_view own_name = OPENSSL_cipher_name(name.c_str());
        if (own_name == "(NONE)")
            return Error{"the cipher suite " + name + " is unknown: remove it from the list"};
        if (!own_name.starts_with("TLS_")) list.append(own_name) += ':';
    }
    if (policy.cipher_suites.empty()) return Done{};
    if (list.empty() && policy.newest == TlsPolicy::Version::v1_3)
        SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
    else if (list.empty() || SSL_CTX_set_cipher_list(context, list.c_str()) != 1)
        return Error{"OpenSSL offers none of the listed cipher suites for TLS 1.2: add another"};
    return Done{};
}

int protocol_number(TlsPolicy::Version version) {
    return version == TlsPolicy::Version::v1_2 ? TLS1_2_VERSION : TLS1_3_VERSION;
}

std::int64_t expiry_of(const X509* certificate) {
    std::tm end{};
    ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end);
    return ::timegm(&end);
}

std::int64_t expiry_of_chain(SSL_CTX* context) {
    std::int64_t earliest = expiry_of(SSL_CTX_get0_certificate(context));
    STACK_OF(X509)* chain = nullptr;
    SSL_CTX_get0_chain_certs(context, &chain);
    for (int i = 0; i < sk_X509_num(chain); ++i)
        earliest = std::min(earliest, expiry_of(sk_X509_value(chain, i)));
    return earliest;
}

std::int64_t expiry_of_authorities(SSL_CTX* context) {
    std::int64_t earliest = 0;
    const STACK_OF(X509_OBJECT)* all = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
    for (int i = 0; i < sk_X509_OBJECT_num(all); ++i) {
        const X509* certificate = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, i));
        if (certificate != nullptr && (earliest == 0 || expiry_of(certificate) < earliest))
            earliest = expiry_of(certificate);
    }
    return earliest;
}

// OpenSSL discards a certificate that it refuses, so the subject is noted during the check.
void note_subject(X509_STORE_CTX* check) {
    const auto* connection = static_cast<const SSL*>(
        X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
    if (auto* subject = static_cast<std::string*>(SSL_get_app_data(connection)))
        *subject = subject_of(X509_STORE_CTX_get0_cert(check));
}

Error unusable(const std::string& path, const std::string& expected) {
    return {path + " cannot be used (" + tls_error_text() + "): it must hold " + expected};
}

// Explains why OpenSSL has just refused to load the node's own certificate.
Error unusable_certificate(const std::string& path, const SSL_CTX* context) {
    if (ERR_GET_REASON(ERR_peek_error()) == SSL_R_CA_MD_TOO_WEAK)
        return {path + " has a weak signature, such as SHA-1: have it signed with SHA-256"};
    Error error = unusable(path, "this node's certificate in PEM format");
    const std::vector<std::string> weak = weak_keys_in(path, SSL_CTX_get_security_level(context));
    if (weak.empty()) return error;
    return {weak.front() + ": reissue it with a stronger key, such as RSA with 3072 bits"};
}

}  // namespace

// OpenSSL calls this function once for the certificates that a peer presents.
int TlsContext::check_peer(X509_STORE_CTX* check, void* self) {
    auto* const context = static_cast<TlsContext*>(self);
    note_subject(check);
    ERR_set_mark();  // The errors of the chains that were tried must not reach the handshake.
    int fault = context->fault_of_peer(check);
    ERR_pop_to_mark();
    if (fault == X509_V_OK) fault = context->objection_to_peer(check);
    X509_STORE_CTX_set_error(check, fault);
    return fault == X509_V_OK ? 1 : 0;
}

// Returns OpenSSL's code for the reason why the peer has not proved its identity, or X509_V_OK.
int TlsContext::fault_of_peer(X509_STORE_CTX* check) const {
    const bool is_server = role_ == TlsRole::relay_client;
    if (is_server) {
        if (const int mismatch = mismatch_of_host(check); mismatch != X509_V_OK) return mismatch;
        // OpenSSL would repeat that check, and refuse a short wildcard such as *.etcd.
        X509_VERIFY_PARAM_set1_host(X509_STORE_CTX_get0_param(check), nullptr, 0);
    }
    const auto [fault, only_go_objects] =
        verify_chain(check, is_server ? Purpose::server : Purpose::client);
    return only_go_objects && !files_.follows_go ? X509_V_OK : fault;
}

// Returns OpenSSL's code for the reason to refuse a verified peer, or X509_V_OK.
int TlsContext::objection_to_peer(X509_STORE_CTX* check) const {
    X509* const certificate = X509_STORE_CTX_get0_cert(check);
    if (!is_allowed(certificate, files_.policy)) return X509_V_ERR_CERT_REJECTED;
    if (files_.revocations.empty()) return X509_V_OK;
    const std::shared_ptr<const RevokedSerials> serials = revoked_.serials();
    if (!serials) return X509_V_ERR_UNABLE_TO_GET_CRL;
    bool revoked = serials->revokes(certificate);
    const STACK_OF(X509)* presented = X509_STORE_CTX_get0_untrusted(check);
    for (int i = 0; i < sk_X509_num(presented); ++i)
        revoked = revoked || serials->revokes(sk_X509_value(presented, i));
    return revoked ? X509_V_ERR_CERT_REVOKED : X509_V_OK;
}

Result<bool> TlsContext::reload() {
    // After the start, a faulty list refuses handshakes, but does not hold back new certificates.
    if (current() && has_revocations()) std::ignore = revoked_.refresh();
    std::string content, missing;
    for (const std::string* path : {&files_.certificate, &files_.key, &files_.authority}) {
        if (path->empty()) continue;
        const std::string bytes = beginning_of(*path);
        if (bytes.empty()) missing = *path;
        content += bytes;
    }
    if (std::exchange(content_, content) == content) return false;
    if (!missing.empty())
        return Error{missing + " is missing, empty or unreadable: it must be a PEM file"};
    ERR_clear_error();
    const SSL_METHOD* method =
        role_ == TlsRole::relay_client ? TLS_client_method() : TLS_server_method();
    const std::shared_ptr<SSL_CTX> fresh(SSL_CTX_new(method), SSL_CTX_free);
    if (!fresh) return Error{"TLS cannot be initialized: " + tls_error_text()};
    if (const Status loaded = load_files(fresh.get()); !loaded) return loaded.error();
    if (const Status loaded = load_authorities(fresh.get()); !loaded) return loaded.error();
    if (const Status configured = configure(fresh.get()); !configured) return configured.error();
    context_ = fresh;
    expires_ = files_.certificate.empty() ? 0 : expiry_of_chain(fresh.get());
    authority_expires_ = files_.authority.empty() ? 0 : expiry_of_authorities(fresh.get());
    return true;
}

std::vector<std::string> TlsContext::weak_authorities() const {
    return weak_keys_in(files_.authority, SSL_CTX_get_security_level(current().get()));
}

std::string TlsContext::fault_of_purpose(const SSL_CTX* context) const {
    X509* const own = SSL_CTX_get0_certificate(context);
    if (role_ != TlsRole::relay_client && !allows_purpose(own, Purpose::server))
        return files_.certificate + " is not a server's certificate: " + files_.advice_on_purpose;
    if (role_ == TlsRole::relay_client && !files_.authority.empty() &&
        !allows_purpose(own, Purpose::client))
        return files_.certificate +
               " cannot authenticate this node to its peers: issue it with the extended key usage "
               "clientAuth";
    return {};
}

Status TlsContext::load_files(SSL_CTX* context) const {
    if (role_ == TlsRole::relay_client && files_.certificate.empty()) return Done{};
    if (!load_pem_chain(context, files_.certificate))
        return unusable_certificate(files_.certificate, context);
    // A relay may have no peers, so it only refuses to replace a fit certificate by an unfit one.
    if (role_ == TlsRole::http_server || (current() && fault_of_purpose().empty()))
        if (const std::string fault = fault_of_purpose(context); !fault.empty())
            return Error{fault};
    const X509* const own = SSL_CTX_get0_certificate(context);
    // At the start there is no better certificate, and the node's other ports must still open.
    if (current() && X509_cmp_current_time(X509_get0_notAfter(own)) < 0)
        return Error{files_.certificate + " has expired"};
    if (!load_pem_key(context, files_.key) || SSL_CTX_check_private_key(context) != 1)
        return unusable(files_.key, "the unencrypted private key of " + files_.certificate);
    return Done{};
}

Status TlsContext::load_authorities(SSL_CTX* context) {
    CHECK(files_.verifies() || files_.revocations.empty());
    if (!files_.verifies()) {
        // A client would otherwise report its ignored verdict as the cause of other failures.
        SSL_CTX_set_cert_verify_callback(
            context, [](X509_STORE_CTX*, void*) { return 1; }, nullptr);
        return Done{};
    }
    if (files_.authority.empty())
        load_system_authorities(context);
    else if (!load_pem_authorities(context, files_.authority))
        return unusable(files_.authority, "the authorities of client certificates in PEM format");
    if (!current() && has_revocations())
        if (Status read = revoked_.refresh(); !read) return read;
    find_issuers_by_signature(SSL_CTX_get_cert_store(context));
    SSL_CTX_set_cert_verify_callback(context, check_peer, this);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    return Done{};
}

Status TlsContext::configure(SSL_CTX* context) const {
    SSL_CTX_set_min_proto_version(context, protocol_number(files_.policy.oldest));
    SSL_CTX_set_max_proto_version(context, protocol_number(files_.policy.newest));
    SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE);
    SSL_CTX_set_read_ahead(context, 1);
    // A resumed session would skip the check of the certificate.
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_options(context,
                        SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
    if (role_ == TlsRole::http_server) {
        SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
        SSL_CTX_set_alpn_select_cb(
            context, files_.prefers_http2 ? select_protocol<true> : select_protocol<false>,
            nullptr);
    } else {
        // A relay has few busy connections, so each can have a buffer for several long records.
        constexpr std::size_t kReadAheadBytes = 64 << 10;
        SSL_CTX_set_default_read_buffer_len(context, kReadAheadBytes);
        SSL_CTX_set_alpn_select_cb(context, select_first_protocol, nullptr);
    }
    return restrict_ciphers(context, files_.policy);
}

void record_peer_subject(SSL& connection, std::string& subject) {
    SSL_set_app_data(&connection, &subject);
}

std::vector<std::string> common_names_of_peer(const SSL& connection) {
    const X509* certificate = SSL_get0_peer_certificate(&connection);
    return certificate ? common_names_in(certificate) : std::vector<std::string>();
}

bool peer_is_valid_for(const SSL& connection, const std::string& host) {
    X509* const certificate = SSL_get0_peer_certificate(&connection);
    return certificate != nullptr && is_valid_for(certificate, host);
}

bool suits_http2(const SSL& connection) {
    return SSL_CIPHER_is_aead(SSL_get_current_cipher(&connection)) == 1;
}

void expect_host(SSL& connection, const std::string& host) {
    const std::string address = numeric_address_of(host);
    X509_VERIFY_PARAM* const check = SSL_get0_param(&connection);
    const int stored = address.empty() ? X509_VERIFY_PARAM_set1_host(check, host.c_str(), 0)
                                       : X509_VERIFY_PARAM_set1_ip_asc(check, address.c_str());
    if (stored != 1) throw std::bad_alloc();
    if (address.empty()) SSL_set_tlsext_host_name(&connection, host.c_str());
}

std::string tls_error_text() {
    const unsigned long error = ERR_get_error();
    ERR_clear_error();
    const char* reason = ERR_reason_error_string(error);
    return reason ? reason : "unknown reason";
}

}  // namespace raftbus::net
