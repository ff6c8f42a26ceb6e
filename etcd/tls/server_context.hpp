// SPDX-License-Identifier: MPL-2.0
// server_context: the TLS settings of the etcd port, from three PEM files that may change.
//
// Every client must present a certificate that the authority has signed.
#pragma once

#include <openssl/types.h>

#include <memory>
#include <optional>
#include <string>

#include "messages/result.hpp"

namespace raftbus::etcd {

struct TlsFiles {
    std::string certificate, key, authority;
};

class ServerContext {
public:
    explicit ServerContext(TlsFiles files) : files_(std::move(files)) {}

    // Loads the files if their content has changed since the last call, and returns true if it has.
    // After an error, the earlier certificates stay in use.
    Result<bool> reload();
    // Returns null until the files were loaded. A connection keeps the context that it began with.
    SSL_CTX* get() const { return context_.get(); }

private:
    const TlsFiles files_;
    std::optional<std::string> content_;  // What the three files held at the last call.
    std::shared_ptr<SSL_CTX> context_;
};

// Returns the empty string unless the peer's certificate has exactly one common name.
std::string common_name_of_peer(const SSL& connection);
// Returns the reason of this thread's oldest OpenSSL error, and forgets all of them.
std::string tls_error_text();

}  // namespace raftbus::etcd
