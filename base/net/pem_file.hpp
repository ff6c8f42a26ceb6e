// SPDX-License-Identifier: MPL-2.0
// pem_file: loads PEM files into OpenSSL, and skips their blank lines, as Go does.
//
// Unlike Go, it refuses a certificate that is cut off, because the file may still be growing. After
// a failure, OpenSSL's error queue has the cause. An encrypted key is a failure.
#pragma once

#include <openssl/bio.h>
#include <openssl/types.h>

#include <memory>
#include <string>

namespace raftbus::net {

using PemText = std::unique_ptr<BIO, decltype(&BIO_free)>;

// The text is empty if the path is not a readable, regular file of at most 64 MiB.
PemText read_pem_text(const std::string& path);
// OpenSSL would otherwise ask the terminal for the password of an encrypted file.
inline int withhold_password(char*, int, int, void*) {
    return 0;
}

bool load_pem_chain(SSL_CTX* context, const std::string& path);
bool load_pem_key(SSL_CTX* context, const std::string& path);
bool load_pem_authorities(SSL_CTX* context, const std::string& path);
// Trusts the authorities that OpenSSL trusts by default, as far as they can be read.
void load_system_authorities(SSL_CTX* context);

}  // namespace raftbus::net
