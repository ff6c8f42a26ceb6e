// SPDX-License-Identifier: MPL-2.0
// tls_context: the TLS settings of a port, from PEM files that may change.
#pragma once

#include <openssl/types.h>

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "messages/result.hpp"

namespace raftbus::net {

struct TlsFiles {
    std::string certificate, key;
    // If it is set, every client must present a certificate that one of these authorities has
    // signed. An intermediate authority is trusted without its root.
    std::string authority = {};
};

class TlsContext {
public:
    explicit TlsContext(TlsFiles files) : files_(std::move(files)) {}

    // Loads the files if their content has changed since the last call, and returns true if it has.
    // After an error, the earlier certificates stay in use.
    Result<bool> reload();
    // Returns null until the files were loaded. A connection keeps the context that it began with.
    SSL_CTX* get() const { return context_.get(); }
    // These two methods return the Unix time at which the first certificate expires: of the port's
    // own chain, and of the authorities (0 without any). Any thread may call them.
    std::int64_t expires() const { return expires_; }
    std::int64_t authority_expires() const { return authority_expires_; }

private:
    const TlsFiles files_;
    std::optional<std::string> content_;  // What the files held at the last call.
    std::shared_ptr<SSL_CTX> context_;
    std::atomic<std::int64_t> expires_{0}, authority_expires_{0};
};

// While the connection verifies its peer, it stores the subject of the peer's certificate in
// `subject`, in printable ASCII. The string must outlive the connection.
void record_peer_subject(SSL& connection, std::string& subject);
// Returns the empty string unless the peer's certificate has exactly one common name.
std::string common_name_of_peer(const SSL& connection);
// Returns the reason of this thread's oldest OpenSSL error, and forgets all of them.
std::string tls_error_text();

}  // namespace raftbus::net
