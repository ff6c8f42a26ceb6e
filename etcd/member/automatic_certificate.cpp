// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/automatic_certificate.hpp"

#include <filesystem>

#include "base/program/failure.hpp"
#include "base/program/files.hpp"

namespace raftbus::etcd::member {
namespace {

// A crash can leave an empty file, which counts as missing.
bool has_content(const std::string& path) {
    std::error_code missing;
    return std::filesystem::file_size(path, missing) > 0 && !missing;
}

bool is_usable_certificate(const AutomaticCertificate& wanted) {
    constexpr std::size_t kCertificateBytesMax = 1 << 20;
    return has_content(wanted.certificate) && has_content(wanted.key) &&
           !net::has_expired(read_file(wanted.certificate, "a certificate", kCertificateBytesMax));
}

void write_pem_file(const std::string& path, const std::string& text) {
    std::ofstream file = private_file(path);
    if (!(file << text << std::flush))
        throw Failure(Exit::refused, with_reason("cannot write " + path),
                      "free some space in the data directory");
}

}  // namespace

void provide_certificate(const AutomaticCertificate& wanted, spdlog::logger& log) {
    if (is_usable_certificate(wanted)) return;
    const net::Identity identity = or_refuse(net::make_self_signed(wanted.request));
    std::error_code reported_below;
    std::filesystem::create_directories(std::filesystem::path(wanted.key).parent_path(),
                                        reported_below);
    // The old certificate must not remain beside the new key if the process ends in between.
    std::filesystem::remove(wanted.certificate, reported_below);
    write_pem_file(wanted.key, identity.key);
    write_pem_file(wanted.certificate, identity.certificate);
    log.info("created the self-signed certificate {}", wanted.certificate);
}

}  // namespace raftbus::etcd::member
