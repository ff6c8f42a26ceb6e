// SPDX-License-Identifier: MPL-2.0
#include "base/net/pem_file.hpp"

#include <fnmatch.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <new>
#include <sstream>
#include <vector>

#include "base/os/this_process.hpp"

namespace raftbus::net {
namespace {

constexpr std::uintmax_t kPemFileBytesMax = 64 << 20;

using PemCertificate = std::unique_ptr<X509, decltype(&X509_free)>;

// Returns no certificate at all if one of them is damaged.
std::vector<PemCertificate> read_pem_certificates(const std::string& path) {
    const PemText text = read_pem_text(path);
    std::vector<PemCertificate> all;
    while (X509* const one = PEM_read_bio_X509_AUX(text.get(), nullptr, withhold_password, nullptr))
        all.emplace_back(one, X509_free);
    if (all.empty() || ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) return {};
    ERR_clear_error();
    return all;
}

}  // namespace

PemText read_pem_text(const std::string& path) {
    PemText text(BIO_new(BIO_s_mem()), BIO_free);
    if (!text) throw std::bad_alloc();
    BIO_set_mem_eof_return(text.get(), 0);
    std::error_code error;
    if (std::filesystem::file_size(path, error) > kPemFileBytesMax || error) return text;
    std::ifstream file(path, std::ios::binary);
    for (std::string line; std::getline(file, line);) {
        if (line.find_first_not_of(" \t\r") == std::string::npos) continue;
        line += '\n';
        if (BIO_write(text.get(), line.data(), static_cast<int>(line.size())) <= 0)
            throw std::bad_alloc();
    }
    return text;
}

bool load_pem_chain(SSL_CTX* context, const std::string& path) {
    const std::vector<PemCertificate> chain = read_pem_certificates(path);
    if (chain.empty() || SSL_CTX_use_certificate(context, chain.front().get()) != 1) return false;
    for (std::size_t i = 1; i < chain.size(); ++i)
        if (SSL_CTX_add1_chain_cert(context, chain[i].get()) != 1) return false;
    return true;
}

bool load_pem_key(SSL_CTX* context, const std::string& path) {
    const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
        PEM_read_bio_PrivateKey(read_pem_text(path).get(), nullptr, withhold_password, nullptr),
        EVP_PKEY_free);
    return key && SSL_CTX_use_PrivateKey(context, key.get()) == 1;
}

bool load_pem_authorities(SSL_CTX* context, const std::string& path) {
    const std::vector<PemCertificate> authorities = read_pem_certificates(path);
    for (const PemCertificate& one : authorities)
        if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), one.get()) != 1) return false;
    return !authorities.empty();
}

// OpenSSL would search the directories only during a handshake, for files with these names.
void load_system_authorities(SSL_CTX* context) {
    SSL_CTX_set_default_verify_file(context);
    std::istringstream directories(environment_variable(X509_get_default_cert_dir_env())
                                       .value_or(X509_get_default_cert_dir()));
    for (std::string directory; std::getline(directories, directory, ':');) {
        std::error_code error;
        for (std::filesystem::directory_iterator file(directory, error), end; !error && file != end;
             file.increment(error))
            if (::fnmatch("????????.[0-9]*", file->path().filename().c_str(), 0) == 0)
                load_pem_authorities(context, file->path());
    }
    ERR_clear_error();
}

}  // namespace raftbus::net
