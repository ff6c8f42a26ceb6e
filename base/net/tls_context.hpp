// SPDX-License-Identifier: MPL-2.0
// tls_context: the TLS settings of a port, from PEM files that may change.
#pragma once

#include <openssl/types.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/net/revocation_list.hpp"
#include "base/result.hpp"

namespace raftbus::net {

// Restrictions on connections. An empty field restricts nothing.
struct TlsPolicy {
    enum class Version : std::uint8_t { v1_2, v1_3 };

    Version oldest = Version::v1_2, newest = Version::v1_3;
    std::vector<std::string> cipher_suites = {};  // IANA names; they apply only to TLS 1.2.
    // The other side's certificate must have one of these common names, and must be valid for one
    // of these hosts.
    std::vector<std::string> common_names = {}, hosts = {};
};

enum class TlsRole : std::uint8_t { http_server, relay_server, relay_client };

struct TlsFiles {
    std::string certificate, key;  // Only a client may have none.
    // If it is set, every client must present a certificate that one of these authorities has
    // signed. An intermediate authority is trusted without its root.
    std::string authority = {};
    TlsPolicy policy = {};
    // The next step for an operator whose certificate is not a server's.
    std::string advice_on_purpose = "create one with raftbus keys certificate --host";
    // Without an `authority`, the system's authorities verify the other side.
    bool trusts_system = false;
    // The other side must present no certificate that this revocation list names.
    std::string revocations = {};
    // A certificate that OpenSSL's rules accept is refused if those of Go, and so etcd, refuse it.
    bool follows_go = false;
    // An HTTP server selects HTTP/2 for a client that also offers HTTP/1.1.
    bool prefers_http2 = false;

    // Returns false if the other side may present any certificate, and a client none.
    bool verifies() const { return !authority.empty() || trusts_system; }
};

class TlsContext {
public:
    explicit TlsContext(TlsFiles files, TlsRole role = TlsRole::http_server)
        : files_(std::move(files)), role_(role), revoked_(files_.revocations) {}

    // Loads the files if their content has changed since the last call, and returns true if it has.
    // After an error, the earlier certificates stay in use. Only this method reads files, so a
    // handshake never does. One thread at a time may call it, beside all other methods.
    Result<bool> reload();
    // Returns null until the files were loaded. A connection keeps the context that it began with.
    std::shared_ptr<SSL_CTX> current() const { return context_.load(); }
    bool has_revocations() const { return !files_.revocations.empty(); }
    // These two methods return the Unix time at which the first certificate expires: of the port's
    // own chain, and of the authorities (0 without any). Any thread may call them.
    std::int64_t expires() const { return expires_; }
    std::int64_t authority_expires() const { return authority_expires_; }
    // Returns why peers will refuse the loaded certificate in this role, or the empty string.
    std::string fault_of_purpose() const { return fault_of_purpose(current().get()); }
    // Describes each loaded authority whose key is too weak to be trusted.
    std::vector<std::string> weak_authorities() const;

private:
    static int check_peer(X509_STORE_CTX* check, void* self);
    int fault_of_peer(X509_STORE_CTX* check) const;
    int objection_to_peer(X509_STORE_CTX* check) const;
    std::string fault_of_purpose(const SSL_CTX* context) const;
    Status load_files(SSL_CTX* context) const;
    Status load_authorities(SSL_CTX* context);
    Status configure(SSL_CTX* context) const;

    const TlsFiles files_;
    const TlsRole role_;
    RevocationList revoked_;              // It is used only if the files name one.
    std::optional<std::string> content_;  // What the files held at the last call.
    std::atomic<std::shared_ptr<SSL_CTX>> context_;
    std::atomic<std::int64_t> expires_{0}, authority_expires_{0};
};

// While the connection verifies its peer, it stores the subject of the peer's certificate in
// `subject`, in printable ASCII. The string must outlive the connection.
void record_peer_subject(SSL& connection, std::string& subject);
// Returns none if the peer has no certificate.
std::vector<std::string> common_names_of_peer(const SSL& connection);
// `host` is a name or a numeric address, as in an endpoint.
bool peer_is_valid_for(const SSL& connection, const std::string& host);
// Returns false for a cipher suite without authenticated encryption, which RFC 9113 prohibits.
bool suits_http2(const SSL& connection);
// Makes the handshake of a client fail unless the server's certificate is valid for `host`.
void expect_host(SSL& connection, const std::string& host);
// Returns the reason of this thread's oldest OpenSSL error, and forgets all of them.
std::string tls_error_text();

}  // namespace raftbus::net
