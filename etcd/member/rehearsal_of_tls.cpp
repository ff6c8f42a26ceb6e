// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/rehearsal_of_tls.hpp"

#include <algorithm>

#include "base/os/clock.hpp"
#include "etcd/member/trials.hpp"
#include "messages/auth/keyring.hpp"

namespace raftbus::etcd::member {
namespace {

// Returns false if the files cannot be loaded.
bool rehearse_tls_files(net::TlsRole role, const net::TlsFiles& files, Findings& findings) {
    constexpr std::int64_t kMicrosecondsPerSecond = 1'000'000;
    const std::string_view use = role == net::TlsRole::http_server ? "clients" : "peers";
    net::TlsContext context(files, role);
    if (const Result<bool> loaded = context.reload(); !loaded) {
        findings.object({Exit::refused, loaded.error().message});
        return false;
    }
    for (const auto& [file, expires] : {std::pair(files.certificate, context.expires()),
                                        {files.authority, context.authority_expires()}}) {
        if (file.empty()) continue;
        const WallTime end(expires * kMicrosecondsPerSecond);
        findings.print("certificate",
                       fmt::format("{} for {}, valid until {}", file, use, auth::date_text(end)));
        // A bundle of authorities often keeps an expired one.
        if (end < wall_now() && file == files.certificate)
            findings.object(
                {Exit::refused, "the certificate " + file + " has expired", "renew it"});
    }
    for (const std::string& weakness : context.weak_authorities())
        findings.object({Exit::refused, weakness,
                         "reissue what it has signed with a stronger authority, and remove it"});
    return true;
}

// The client of these handshakes has no certificate, and verifies none.
void rehearse_client_handshakes(const net::TlsFiles& files, Findings& findings) {
    constexpr auto kOlder = net::TlsPolicy::Version::v1_2;
    const net::TlsFiles server{
        .certificate = files.certificate, .key = files.key, .policy = files.policy};
    const auto refusal = [&](std::string_view clients, const Status& tried) {
        return Failure(Exit::refused,
                       fmt::format("{} cannot connect with {}: {}", clients, files.certificate,
                                   tried.error().message),
                       "make sure that --cipher-suites suits the key, and that an ECDSA key has "
                       "the key usage digitalSignature");
    };
    if (const Status tried = try_handshake(server, {}, "localhost"); !tried)
        return findings.object(refusal("clients", tried));
    findings.print("handshake", "as a server for clients");
    if (files.policy.oldest != kOlder) return;
    net::TlsFiles older_client;
    older_client.policy.newest = kOlder;
    if (const Status tried = try_handshake(server, older_client, "localhost"); !tried)
        findings.warn(refusal("clients without TLS 1.3", tried));
}

}  // namespace

bool is_automatic_certificate(const EtcdMemberSettings& member, const net::TlsFiles& files) {
    return std::ranges::contains(member.automatic_certificates, files.certificate,
                                 &AutomaticCertificate::certificate);
}

void rehearse_client_tls(const EtcdMemberSettings& member, Findings& findings) {
    if (!member.server.tls) return;
    if (is_automatic_certificate(member, *member.server.tls))
        findings.print("certificate", "an automatic one for clients");
    else if (rehearse_tls_files(net::TlsRole::http_server, *member.server.tls, findings))
        rehearse_client_handshakes(*member.server.tls, findings);
}

bool rehearse_peer_files(const EtcdMemberSettings& member, Findings& findings) {
    if (!member.peer_tls) return true;
    const net::TlsFiles &server = member.peer_tls->server, &client = member.peer_tls->client;
    if (is_automatic_certificate(member, server)) {
        findings.print("certificate", "an automatic one for peers");
        return true;
    }
    const bool serves = rehearse_tls_files(net::TlsRole::relay_server, server, findings);
    if (client.certificate == server.certificate && client.key == server.key) return serves;
    return rehearse_tls_files(net::TlsRole::relay_client, client, findings) && serves;
}

bool rehearse_peer_handshake(const EtcdMemberSettings& member, const etcd::Url& url, bool has_peers,
                             Findings& findings) {
    if (!member.peer_tls || !url.tls || is_automatic_certificate(member, member.peer_tls->server))
        return true;
    PeerTls tls = *member.peer_tls;
    // The allowed names need to list only the other members.
    for (net::TlsPolicy* const policy : {&tls.server.policy, &tls.client.policy}) {
        policy->common_names.clear();
        policy->hosts.clear();
    }
    const Status tried = try_handshake(tls.server, tls.client, url.address.host);
    if (tried) {
        findings.print("handshake", "as a server and as a client for peers");
        return true;
    }
    const Failure failure(
        Exit::refused,
        fmt::format("a handshake of peers fails with {} as the server and {} as the client: {}",
                    tls.server.certificate, tls.client.certificate, tried.error().message),
        fmt::format(
            "have an authority of --peer-trusted-ca-file issue a certificate for {}, with "
            "a SHA-256 signature and the usages digitalSignature, serverAuth and clientAuth",
            url.address.host));
    if (has_peers)
        findings.object(failure);
    else
        findings.warn(failure);
    return false;
}

}  // namespace raftbus::etcd::member
