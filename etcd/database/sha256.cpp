// SPDX-License-Identifier: MPL-2.0
#include "etcd/database/sha256.hpp"

#include <openssl/evp.h>

#include "base/check.hpp"

namespace raftbus::etcd::database {

Sha256::Sha256() : context_(EVP_MD_CTX_new(), EVP_MD_CTX_free) {
    const bool begun = context_ && EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1;
    CHECK(begun, "every build of OpenSSL has SHA-256");
}

void Sha256::add(std::string_view bytes) {
    const bool added = EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1;
    CHECK(added, "the hash is not finished yet");
}

std::string Sha256::finish() {
    std::string hash(kBytes, '\0');
    auto* const place = reinterpret_cast<unsigned char*>(hash.data());
    const bool finished = EVP_DigestFinal_ex(context_.get(), place, nullptr) == 1;
    CHECK(finished, "the hash is not finished yet");
    return hash;
}

}  // namespace raftbus::etcd::database
