// SPDX-License-Identifier: MPL-2.0
// certificate: `raftbus keys certificate`, which issues TLS certificates for the etcd port.
#include <sys/stat.h>

#include <filesystem>

#include "base/endpoint.hpp"
#include "base/net/certificates.hpp"
#include "base/program/files.hpp"
#include "cli/auth/actions.hpp"
#include "cli/runner.hpp"
#include "clients/cpp/blocking/key_files.hpp"

namespace raftbus::cli::keys {
namespace {

constexpr std::chrono::days kCertificateLifetime{365}, kAuthorityLifetime{3'650};
constexpr std::size_t kPemBytesMax = 1 << 20;

struct IdentityFiles {
    std::string certificate, key;

    IdentityFiles(const std::filesystem::path& directory, const std::string& name)
        : certificate(directory / (name + ".pem")), key(directory / (name + "-key.pem")) {}

    net::Identity load() const {
        return {read_file(certificate, "the authority's certificate", kPemBytesMax),
                read_file(key, "the authority's key", kPemBytesMax)};
    }
    void store(const net::Identity& identity, SecretFile::Existing existing) const {
        SecretFile(key, identity.key, existing).keep();
        SecretFile(certificate, identity.certificate, existing).keep();
    }
};

std::string certificate_name_in(const Options& options) {
    constexpr std::size_t kCommonNameBytesMax = 64;
    const std::string& name = options.words[1];
    if (name.empty() || name.size() > kCommonNameBytesMax || name.find('/') != name.npos)
        refuse("keys certificate", name, "is not a name of 1 to 64 bytes without a slash",
               "use the name of a user, or of a node such as n1");
    if (name == "ca" || name.ends_with("-key"))
        refuse("keys certificate", name, "would overwrite another file of the directory",
               "use a name other than ca that does not end with -key");
    return name;
}

std::vector<std::string> hosts_in(const Options& options) {
    const auto given = options.lists.find("host");
    std::vector<std::string> hosts;
    if (given != options.lists.end()) hosts = given->second;
    for (std::string& host : hosts) {
        if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
        const auto kind = host_kind(host.find(':') == host.npos ? host : "[" + host + "]");
        if (!kind || *kind == HostKind::any)
            refuse("--host", host, "is neither a host name nor the IP address of one host",
                   "use what clients connect to, without a port, such as db1.example or 10.0.0.1");
    }
    return hosts;
}

std::chrono::seconds certificate_lifetime_in(const Options& options) {
    if (!options.given("expires")) return kCertificateLifetime;
    const std::string text = options.text("expires");
    const std::chrono::seconds second(1);
    const auto lifetime = number_from(text) ? std::nullopt : duration_from(text, second);
    if (!lifetime || *lifetime < second || *lifetime > kAuthorityLifetime)
        refuse("--expires", text, "is not a time from 1s to 3650d", "use a value such as 90d");
    return std::chrono::ceil<std::chrono::seconds>(*lifetime);
}

}  // namespace

void certificate(Session& session) {
    const Options& options = session.options;
    const net::CertificateRequest request{certificate_name_in(options), hosts_in(options),
                                          certificate_lifetime_in(options)};
    const std::string directory = options.text("out", "tls");
    if (::mkdir(directory.c_str(), S_IRWXU) != 0 && errno != EEXIST)
        throw Failure(Exit::refused, with_reason("cannot create " + directory));
    const IdentityFiles authority(directory, "ca"), issued(directory, request.name);
    if (std::error_code error;
        request.hosts.empty() && std::filesystem::exists(issued.certificate, error) &&
        net::names_hosts(read_file(issued.certificate, "the earlier certificate", kPemBytesMax)))
        throw Failure(Exit::refused, issued.certificate + " is the certificate of a node",
                      "repeat its hosts with --host, or remove the file");
    if (std::error_code error; !std::filesystem::exists(authority.certificate, error)) {
        authority.store(or_refuse(net::make_authority(kAuthorityLifetime)),
                        SecretFile::Existing::refused);
        session.output.note("created a certificate authority; keep " + authority.key +
                            " secret, because it can issue a certificate for any user");
    }
    issued.store(or_refuse(net::issue_certificate(authority.load(), request)),
                 SecretFile::Existing::replaced);
    session.runner.note_change();
    const bool of_node = !request.hosts.empty();
    print_list(session.output,
               {{"file", "use"},
                {{issued.certificate,
                  of_node ? "raftbus node --etcd-cert or --http-cert" : "etcdctl --cert"},
                 {issued.key, of_node ? "raftbus node --etcd-key or --http-key" : "etcdctl --key"},
                 {authority.certificate,
                  of_node ? "raftbus node --etcd-ca, or a browser" : "etcdctl --cacert"}}});
}

}  // namespace raftbus::cli::keys
