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
    // If it is set, every client must present a certificate that this authority has signed.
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
    // Returns when the certificate in use expires, as Unix time. Any thread may call it.
    std::int64_t expires() const { return expires_; }

private:
    const TlsFiles files_;
    std::optional<std::string> content_;  // What the files held at the last call.
    std::shared_ptr<SSL_CTX> context_;
    std::atomic<std::int64_t> expires_{0};
};

// Returns the empty string unless the peer's certificate has exactly one common name.
std::string common_name_of_peer(const SSL& connection);
// Returns the reason of this thread's oldest OpenSSL error, and forgets all of them.
std::string tls_error_text();

}  // namespace raftbus::net
